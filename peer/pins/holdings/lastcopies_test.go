package holdings

import (
	"log/slog"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// A holder that is still checking its copy may have the last one.
func TestUnfinishedHolderMayHaveACopy(t *testing.T) {
	for _, c := range []struct {
		name string
		says reconcile.AwaitReply
		has  bool
	}{
		{"it checks its copy", reconcile.AwaitReply{Unchecked: true}, true},
		{"it has just finished", reconcile.AwaitReply{Held: true}, true},
		{"it has missed a block", reconcile.AwaitReply{Missing: true}, false},
		{"it is fetching", reconcile.AwaitReply{Blocks: 1}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			here, there := connectedHosts(t)
			log := slog.New(slog.DiscardHandler)
			holder := Open(Options{Host: there, Local: fixedReply{reply: c.says}, Logger: log})
			defer holder.Close()
			h := open(t, here, settled{}, slog.DiscardHandler)
			for _, shown := range []clusterapi.TrackerStatus{clusterapi.TrackerStatusPinQueued,
				clusterapi.TrackerStatusPinning, clusterapi.TrackerStatusUnexpectedlyUnpinned} {
				var s pinstatus.Status
				s.Cid = someCID(t)
				s.PeerMap = map[string]clusterapi.PinInfoShort{there.ID().String(): {Status: shown}}
				if has, err := h.mayHave(t.Context(), there.ID(), s); err != nil || has != c.has {
					t.Errorf("with the status %s it may have a copy: %t, %v", shown, has, err)
				}
			}
			if missing := h.IsMissing(t.Context(), there.ID(), someCID(t)); missing == c.has {
				t.Errorf("it lacks the pin: %t", missing)
			}
		})
	}
}
