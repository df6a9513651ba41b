package reconcile

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
)

// A backlog has a pin as on no member once all were asked, and until the block arrives.
func TestBacklogSaysWhatNoMemberHad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		var members atomic.Pointer[[]peer.ID]
		g.members = func(context.Context) ([]peer.ID, error) { return *members.Load(), nil }
		oneIsDown := &[]peer.ID{self, other, "down"}
		members.Store(oneIsDown)
		g.addMember(nil)
		g.stopSearches()
		g.startWithPins(nil)
		tr := makeTree(t, "unavailable")
		pin := tr.pin(clusterapi.PinModeRecursive)
		expect := func(stage string, want int) {
			t.Helper()
			g.feed.set(pin)
			var backlog Backlog
			g.eventually(stage, func() bool {
				op, _ := g.operation(pin.Cid.Cid)
				var err error
				backlog, err = g.Backlog(t.Context(), BacklogQuery{})
				testkit.Must(t, err)
				return backlog.Known && op.absence != nil && op.absence.revision == g.feed.index()
			})
			if len(backlog.OnNoMember) != want {
				t.Fatalf("%s: got %+v, want %d pins on no member", stage, backlog, want)
			}
		}
		expect("a member was never asked", 0)
		members.Store(&[]peer.ID{self, other})
		expect("all were asked", 1)
		members.Store(oneIsDown)
		g.finishAttempt(pin.Cid.Cid, errOthersWait)
		expect("a search has failed, and a member is down", 1)
		g.add(tr.root)
		expect("the block has arrived, and others are missing", 0)
	})
}
