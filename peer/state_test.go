package peer

import (
	"testing"

	"github.com/underlay/underlay/internal/peerstate"
)

// These are the changes of phase that a cluster test cannot hold still.
func TestPhaseAfter(t *testing.T) {
	for name, c := range map[string]struct {
		facts        phaseFacts
		before, want peerstate.Phase
	}{
		"a new disk gets the log": {phaseFacts{leader: true}, peerstate.Joining, peerstate.CatchingUp},
		"it loses the leader": {phaseFacts{leaderless: true},
			peerstate.CatchingUp, peerstate.Joining},
		"a copy of such a disk": {phaseFacts{restored: true}, peerstate.Starting, peerstate.Joining},
		"an old disk gets the log": {phaseFacts{everCaughtUp: true, leader: true},
			peerstate.CatchingUp, peerstate.CatchingUp},
		"it has served without a majority": {phaseFacts{everCaughtUp: true, leader: true},
			peerstate.NoMajority, peerstate.NoMajority},
		"it is removed": {phaseFacts{removed: true, everCaughtUp: true, caughtUp: true, leaderless: true},
			peerstate.NoMajority, peerstate.Removed},
		"an election begins": {phaseFacts{everCaughtUp: true, caughtUp: true},
			peerstate.Ready, peerstate.Electing},
	} {
		if got := c.facts.nextPhase(c.before); got != c.want {
			t.Errorf("%s: phase %d, want %d", name, got, c.want)
		}
	}
}
