package members

import (
	"fmt"
	"strings"
	"testing"

	"github.com/underlay/underlay/peer/pins/placement"
)

func TestRemainingMembers(t *testing.T) {
	type other struct {
		record   member
		votes    bool
		presence placement.Presence
	}
	voter := other{votes: true, presence: placement.Alive}
	down := other{votes: true, presence: placement.Away}
	spare := other{presence: placement.Alive}
	edge := other{record: member{Edge: true}, presence: placement.Alive}
	for _, c := range []struct {
		name    string
		others  []other
		refusal string
		waits   bool
	}{
		{"one voter", []other{voter, edge}, "<nil>", false},
		{"a majority", []other{voter, voter, down}, "<nil>", false},
		{"no majority", []other{voter, down}, "only 1 of the other 2", false},
		{"no majority yet", []other{voter, down, spare}, "only 1 of the other 2", true},
		{"a late voter", []other{voter, {member{}, true, placement.Silent}}, "only 1 of", true},
		{"edges", []other{edge, edge}, "last voter", false},
		{"an edge that still votes", []other{{edge.record, true, placement.Alive}}, "last voter", false},
		{"a leaving voter", []other{{member{Removed: true}, true, placement.Alive}}, "last voter", false},
		{"a spare", []other{spare}, "last voter", true},
		{"a spare that is down", []other{{presence: placement.Away}}, "last voter", false},
	} {
		var rest remainingMembers
		for _, o := range c.others {
			rest.add(o.record, o.votes, o.presence)
		}
		if err := rest.check(); !strings.Contains(fmt.Sprint(err), c.refusal) ||
			rest.mayImprove != c.waits {
			t.Errorf("%s: %v, waits: %v; want %q, %v", c.name, err, rest.mayImprove, c.refusal, c.waits)
		}
	}
}
