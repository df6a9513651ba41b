package pinstatus

import (
	"fmt"
	"strings"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// Availability says which peers are down, and whether all content can be read. c is nil if the
// copies have not been counted yet. damaged names the peers with damaged blocks, if some content
// may have no other copy.
func Availability(down []string, pins uint64, c *wire.Copies, damaged ...string) string {
	begin := ""
	back := "they are"
	switch n := len(down); n {
	case 0:
		back = "the holders are"
	case 1:
		begin = down[0] + " is down. "
		back = "it is"
	case 2, 3:
		begin = strings.Join(down[:n-1], ", ") + " and " + down[n-1] + " are down. "
	default:
		begin = fmt.Sprintf("%d peers are down. ", n)
	}
	end := "."
	if len(damaged) > 0 {
		end = ", unless it needs a damaged block of " + strings.Join(damaged, " or ") + "."
	}
	switch {
	case pins == 0:
		return begin + "Nothing is pinned."
	case c == nil:
		return begin + "Counting the copies of all content ..."
	case c.Away > 0:
		return begin + human.Plural(c.Away, "pin") + " cannot be read until " + back + " back."
	case c.Incomplete > 0:
		return begin + "All content is available, except " + human.Plural(c.Incomplete, "pin") +
			" without a complete copy yet."
	case begin != "":
		return begin + "All content is still available" + end
	}
	return "All content is available" + end
}
