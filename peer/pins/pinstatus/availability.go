package pinstatus

import (
	"fmt"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// Availability says which peers are down, and whether all content can be read. c is nil if the
// copies have not been counted yet. damaged names the peers with damaged blocks, if some content
// may have no other copy.
func Availability(peers []api.PeerOverview, pins uint64, c *api.Copies,
	damaged ...string) string {
	begin, back := describeAbsent(peers)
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

// describeAbsent returns the sentence about the peers that do not reply, and the subject and verb
// that refer to them.
func describeAbsent(peers []api.PeerOverview) (sentence, subject string) {
	var names []string
	state := "down. "
	for _, p := range peers {
		if !p.Answers() {
			names = append(names, p.Label())
		}
		if len(p.ReachedBy) > 0 {
			state = "unreachable. "
		}
		if len(p.Sick) > 0 {
			state = "out of service. "
		}
	}
	switch n := len(names); n {
	case 0:
		return "", "the holders are"
	case 1:
		return names[0] + " is " + state, "it is"
	case 2, 3:
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1] + " are " + state, "they are"
	default:
		return fmt.Sprintf("%d peers are %s", n, state), "they are"
	}
}
