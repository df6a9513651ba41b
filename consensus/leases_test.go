package consensus

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
)

// A follower's commit of a leased value is in force on all members when it returns. The leader
// knows that a stopped member's lease has expired.
func TestLeasesOfMembers(t *testing.T) {
	tc := startCluster(t, 3, func(o *Options) { o.Heartbeat = steadyHeartbeat })
	ctx := limit(t)
	_, followers := tc.leader()
	writer, other := leaseCluster{followers[0].Consensus}, followers[1]
	var derived atomic.Uint64
	other.Lease().AddCache(func(context.Context) error {
		derived.Store(other.machine.LastLeased())
		return nil
	})
	remaining := func() time.Duration {
		times, err := writer.Remaining(ctx, []peer.ID{other.id})
		if err != nil {
			t.Fatal(err)
		}
		return times[0]
	}
	if err := other.Lease().Renew(ctx); err != nil || remaining() <= 0 {
		t.Fatalf("the leader does not know the lease: %v", err)
	}
	done := mustCommit(t, followers[0], pinset.SetValueOp("name/a", nil))
	if derived.Load() != done.Index {
		t.Errorf("the other follower has entry %d in force, want %d", derived.Load(), done.Index)
	}
	if err := writer.Confirm(ctx, other.id, done.Index); err != nil {
		t.Errorf("the other follower does not confirm the entry: %v", err)
	}
	writer.Expect(ctx, other.id)
	if _, usable := other.Lease().Revision(); usable {
		t.Error("the other follower does not expect the announced change")
	}
	if writer.Confirm(ctx, other.id, done.Index+1000) == nil {
		t.Error("the other follower confirms an entry that it lacks")
	}
	other.stop()
	eventually(t, func() bool { return remaining() <= 0 })
}
