package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/lease"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file connects package lease to the leader and the other members.

// Lease returns this peer's lease. Every commit of a leased value waits for the leases of all
// members.
func (c *Consensus) Lease() *lease.Lease { return c.lease }

// LastLeased returns the last applied log entry that may have changed a leased value. It covers all
// entries that a finished Barrier or WaitApplied has waited for. Reads may see a later entry a
// moment before LastLeased reports it.
func (c *Consensus) LastLeased() uint64 { return c.machine.LastLeased() }

// awaitLeases waits until no member can read, under its lease, a value that the commit has
// replaced.
func (c *Consensus) awaitLeases(ctx context.Context, done Commit, ops []pinset.Op) error {
	if !slices.Contains(done.Errs, nil) { // every operation has failed, so no value has changed
		return nil
	}
	if err := c.lease.AwaitMembers(ctx, done.Index, ops); err != nil {
		return fmt.Errorf("wait until all peers have the change: %w: %w", ErrUnknownOutcome, err)
	}
	return nil
}

// leasesAsLeader returns how long the lease of each member may still last. Only the leader knows.
func (b *readBarriers) leasesAsLeader(_ context.Context, _ peer.ID,
	members []peer.ID) ([]time.Duration, error) {
	term, leads := b.leaders.leadingTerm()
	if !leads {
		return nil, errNotLeader
	}
	return b.grants.Remaining(term, members), nil
}

// confirmEntry waits until this peer's local reads of leased values reflect the log entry at index.
func (c *Consensus) confirmEntry(ctx context.Context, index uint64) error {
	if !c.life.gate.Enter() {
		return errStopping
	}
	defer c.life.gate.Leave()
	return c.lease.Confirm(ctx, index)
}

// leaseCluster implements lease.Cluster.
type leaseCluster struct{ *Consensus }

// Barrier calls the leader even if ctx allows stale reads, because only the leader can grant a
// lease.
func (c leaseCluster) Barrier(ctx context.Context) error { return c.reads.barrier(ctx) }

func (c leaseCluster) Others() []peer.ID {
	return slices.DeleteFunc(c.RaftConfig.LastMembers(), func(id peer.ID) bool { return id == c.id })
}

func (c leaseCluster) Connected(member peer.ID) bool {
	return c.host.Network().Connectedness(member) == network.Connected
}

func (c leaseCluster) Remaining(ctx context.Context, members []peer.ID) ([]time.Duration, error) {
	leader, changed := c.leaders.refresh()
	if leader == "" {
		return nil, errors.New("no leader is known")
	}
	return callMember(ctx, c.id, c.methods.leases, leader, changed, members)
}

func (c leaseCluster) Confirm(ctx context.Context, member peer.ID, index uint64) error {
	_, err := callMember(ctx, c.id, c.methods.confirm, member, c.life.closing, index)
	return err
}

// Expect tells a member that a published name is about to change. It ignores failures, because the
// call only helps the member to see that change sooner.
func (c leaseCluster) Expect(ctx context.Context, member peer.ID) {
	_, _ = callMember(ctx, c.id, c.methods.expect, member, c.life.closing, struct{}{})
}
