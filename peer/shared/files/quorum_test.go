package files

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestHoldersBeside(t *testing.T) {
	for _, c := range []struct {
		voters       []peer.ID
		others, need int
	}{
		{nil, 0, 0},
		{[]peer.ID{"self"}, 0, 0},
		{[]peer.ID{"a", "self", "b"}, 2, 1},
		{[]peer.ID{"a", "self", "b", "c"}, 3, 2},
		{[]peer.ID{"a"}, 1, 1},
		{[]peer.ID{"a", "b", "c"}, 3, 2},
	} {
		if others, need := otherVoters("self", c.voters); len(others) != c.others || need != c.need {
			t.Errorf("voters %q: %d of %d, want %d of %d", c.voters, need, len(others), c.need, c.others)
		}
	}
}

// The members that never received a block are too few to declare it absent. If all members vote, a
// majority is enough.
func TestOverlapping(t *testing.T) {
	for members := 1; members <= 12; members++ {
		for voters := 1; voters <= members; voters++ {
			quorum, holders := overlapQuorum(members, voters), voters/2+1
			if quorum <= members-holders || quorum > members || voters == members && quorum != holders {
				t.Errorf("%d members with %d voters have a quorum of %d", members, voters, quorum)
			}
		}
	}
}
