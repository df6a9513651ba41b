package sharedlog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/lease"
)

// openLease gives the member a real lease, and serves it until the test ends.
func (m *Member) openLease(t testing.TB) {
	m.lease = lease.New(leaseCluster{m},
		func() time.Time { return time.Now().Add(time.Duration(m.clockOffset.Load())) })
	var serving sync.WaitGroup
	ctx := t.Context() // a fuzz test forbids this call once its target runs
	serving.Go(func() { m.lease.Serve(ctx) })
	t.Cleanup(serving.Wait)
}

// Lease is consensus.Consensus.Lease.
func (m *Member) Lease() *lease.Lease { return m.lease }

// AgeLease advances the clock of the member's lease.
func (m *Member) AgeLease(by time.Duration) { m.clockOffset.Add(int64(by)) }

// leaseCluster implements lease.Cluster.
type leaseCluster struct{ *Member }

func (c leaseCluster) WaitApplied(ctx context.Context, index uint64) error {
	return c.machine.WaitApplied(ctx, index)
}

func (c leaseCluster) LastLeased() uint64 { return c.machine.LastLeased() }

func (c leaseCluster) HasLeader() bool { return !c.IsCut() }

func (c leaseCluster) members() []*Member {
	c.log.mu.Lock()
	defer c.log.mu.Unlock()
	return slices.Clone(c.log.members)
}

func (c leaseCluster) Others() (ids []peer.ID) {
	for _, other := range c.members() {
		if other != c.Member {
			ids = append(ids, other.id)
		}
	}
	return ids
}

func (c leaseCluster) Connected(member peer.ID) bool {
	return slices.ContainsFunc(c.members(),
		func(other *Member) bool { return other.id == member && !other.IsCut() })
}

func (c leaseCluster) Remaining(_ context.Context, members []peer.ID) ([]time.Duration, error) {
	return c.log.grants.Remaining(1, members), nil
}

func (c leaseCluster) Confirm(ctx context.Context, member peer.ID, index uint64) error {
	for _, other := range c.members() {
		if other.id == member && !other.IsCut() {
			return other.lease.Confirm(ctx, index)
		}
	}
	return errors.New("no route to the member")
}

// Expect does nothing, because connected members apply an entry together.
func (leaseCluster) Expect(context.Context, peer.ID) {}
