package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/lease"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file connects package lease to the leader and the other members.

// Lease returns this peer's lease. Every commit of a leased value waits for the leases of all
// members.
func (c *Consensus) Lease() *lease.Lease { return c.lease }

// settle waits until a commit is in force under every lease.
func (c *Consensus) settle(ctx context.Context, done Commit, ops []pinset.Op) error {
	if !slices.Contains(done.Errs, nil) { // nothing has changed
		return nil
	}
	if err := c.lease.Settle(ctx, done.Index, ops); err != nil {
		return fmt.Errorf("wait until all peers have the change: %w: %w", ErrUnknownOutcome, err)
	}
	return nil
}

// leadingTerm returns the term in which this peer leads, if it does.
func (c *Consensus) leadingTerm() (term uint64, leads bool) {
	term = c.raft.CurrentTerm()
	return term, c.raft.State() == raft.Leader && c.raft.CurrentTerm() == term
}

// Leases returns how long the lease of each member may still last. Only the leader knows.
func (s *service) Leases(_ context.Context, members []peer.ID, out *[]time.Duration) error {
	term, leads := s.c.leadingTerm()
	if !leads {
		return codeError(codeNotLeader)
	}
	*out = s.c.grants.Remaining(term, members)
	return nil
}

// Confirm returns when a log entry is in force on this peer.
func (s *service) Confirm(ctx context.Context, index uint64, _ *struct{}) error {
	if !s.c.gate.Enter() {
		return ErrClosed
	}
	defer s.c.gate.Leave()
	return s.c.lease.Confirm(ctx, index)
}

// Expect prepares this peer for the change of a name.
func (s *service) Expect(context.Context, struct{}, *struct{}) error {
	s.c.lease.Expect()
	return nil
}

// leasing implements lease.Cluster.
type leasing struct{ *Consensus }

// Barrier asks the leader whatever the context allows, because a lease must not start otherwise.
func (c leasing) Barrier(ctx context.Context) error { return c.barrier(ctx) }

func (c leasing) LastLeased() uint64 { return c.machine.LastLeased() }

func (c leasing) HasLeader() bool {
	leader, _ := c.leaders.refresh()
	return leader != ""
}

func (c leasing) Others() []peer.ID {
	return slices.DeleteFunc(append(c.Voters(), c.nonVoters()...),
		func(id peer.ID) bool { return id == c.id })
}

func (c leasing) Connected(member peer.ID) bool {
	return c.host.Network().Connectedness(member) == network.Connected
}

func (c leasing) Remaining(ctx context.Context, members []peer.ID) ([]time.Duration, error) {
	times := new([]time.Duration)
	var err error
	switch leader, changed := c.leaders.refresh(); leader {
	case "":
		err = errors.New("no leader is known")
	case c.id:
		err = (&service{c.Consensus}).Leases(ctx, members, times)
	default:
		_, err = c.forward.call(ctx, leader, changed, "Leases", members, times)
	}
	if err != nil {
		return nil, err
	}
	return *times, nil
}

func (c leasing) Confirm(ctx context.Context, member peer.ID, index uint64) error {
	_, err := c.forward.call(ctx, member, c.closing, "Confirm", index, new(struct{}))
	return err
}

func (c leasing) Expect(ctx context.Context, member peer.ID) {
	_, _ = c.forward.call(ctx, member, c.closing, "Expect", struct{}{}, new(struct{})) // best effort
}
