// Package sharedlog simulates the consensus for tests. Members have real state machines and share a
// log without raft. A test can disconnect members from the log.
package sharedlog

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/lease"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// Log is the log that all members share.
type Log struct {
	mu      sync.Mutex
	entries []*raft.Log
	members []*Member
	grants  lease.Grants
}

// New makes an empty log.
func New() *Log { return &Log{} }

// Member is a member's view of the log. Its methods are those of [consensus.Consensus].
type Member struct {
	records.State // nil; tests use only the methods below

	// Barriers counts the calls of Barrier.
	Barriers atomic.Int64

	log         *Log
	machine     *pinset.Machine
	applied     int
	cut         bool
	id          peer.ID
	lease       *lease.Lease
	clockOffset atomic.Int64 // added to the lease's clock
}

// Join adds a member, until the test ends.
func (l *Log) Join(t testing.TB) *Member {
	t.Helper()
	done := make(chan struct{})
	machine, err := pinset.Open(pinset.Options{
		FS: vfs.NewMem(), Dir: "state", Scratch: "restore", CacheBytes: 1 << 20,
		Logger: slog.New(slog.DiscardHandler), Fatal: func(err error) { t.Errorf("fatal: %v", err) },
		Done: done,
	})
	if err != nil {
		t.Fatalf("open state: %v", err)
	}
	t.Cleanup(func() {
		close(done)
		if err := machine.Close(); err != nil {
			t.Errorf("close state: %v", err)
		}
	})
	m := &Member{log: l, machine: machine}
	l.mu.Lock()
	defer l.mu.Unlock()
	m.id = peer.ID(fmt.Sprint(len(l.members)))
	m.openLease(t)
	l.members = append(l.members, m)
	m.catchUp()
	return m
}

// Cut disconnects the member from the log, or connects it again.
func (m *Member) Cut(cut bool) {
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	m.cut = cut
	m.catchUp()
}

// IsCut reports whether the member is disconnected.
func (m *Member) IsCut() bool {
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	return m.cut
}

// catchUp applies all further entries. The caller holds the lock of the log.
func (m *Member) catchUp() []any {
	if m.cut || m.applied == len(m.log.entries) {
		return nil
	}
	replies := m.machine.ApplyBatch(m.log.entries[m.applied:])
	m.applied = len(m.log.entries)
	return replies
}

// Barrier is consensus.Consensus.Barrier.
func (m *Member) Barrier(context.Context) error {
	m.Barriers.Add(1)
	if m.IsCut() {
		return fmt.Errorf("%w: cut off", consensus.ErrNoLeader)
	}
	m.log.grants.Record(1, m.id)
	return nil // connected members have applied all entries
}

// Value is consensus.Consensus.Value.
func (m *Member) Value(ctx context.Context, key string) (pinset.Value, error) {
	return m.machine.Value(ctx, key)
}

// Values is consensus.Consensus.Values.
func (m *Member) Values(ctx context.Context, prefix string) ([]pinset.Value, error) {
	return m.machine.Values(ctx, prefix)
}

// NextValues is consensus.Consensus.NextValues.
func (m *Member) NextValues(ctx context.Context, space string, seen uint64) (uint64, error) {
	return m.machine.NextValues(ctx, space, seen)
}

// UsageWithInterim is consensus.Consensus.UsageWithInterim.
func (m *Member) UsageWithInterim(_ context.Context, account string) (pinset.Account, error) {
	return m.machine.Account(account)
}

// Commit is consensus.Consensus.Commit, but always atomic.
func (m *Member) Commit(ctx context.Context, _ consensus.CommitOptions,
	ops ...pinset.Op) (consensus.Commit, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return consensus.Commit{}, err
	}
	done, err := m.commit(ops)
	if err != nil || done.Err() != nil {
		return done, err
	}
	return done, m.lease.AwaitMembers(ctx, done.Index, ops)
}

// commit appends an entry, and applies it on all connected members.
func (m *Member) commit(ops []pinset.Op) (consensus.Commit, error) {
	body, err := pinset.EncodeCall(true, ops...)
	if err != nil {
		return consensus.Commit{}, err
	}
	m.log.mu.Lock()
	defer m.log.mu.Unlock()
	if m.cut {
		return consensus.Commit{}, fmt.Errorf("%w: cut off", consensus.ErrNoLeader)
	}
	index := uint64(len(m.log.entries) + 1)
	m.log.entries = append(m.log.entries, &raft.Log{
		Index: index, Type: raft.LogCommand, Data: pinset.EncodeEntry(pinset.ClientID{1}, index, body),
	})
	replies := m.catchUp()
	for _, other := range m.log.members {
		other.catchUp()
	}
	reply, ok := replies[len(replies)-1].(pinset.Reply)
	if !ok || reply.Err != nil {
		return consensus.Commit{}, fmt.Errorf("apply entry %d: %v", index, reply.Err)
	}
	errs, err := pinset.UnpackResults(reply.Packed, len(ops))
	return consensus.Commit{Index: index, Errs: errs}, err
}
