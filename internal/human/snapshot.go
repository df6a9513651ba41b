package human

import (
	"fmt"

	wire "github.com/underlay/underlay/api"
)

// Snapshot returns the state of a snapshot, such as "complete".
func Snapshot(s wire.Snapshot) string {
	switch {
	case s.Error != "":
		return "damaged"
	case !s.Complete:
		return "incomplete"
	case s.Lacking > 0:
		return fmt.Sprintf("complete, except %s that no peer had", Plural(s.Lacking, "root"))
	}
	return "complete"
}
