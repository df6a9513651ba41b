package lease

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
)

// AwaitMembers waits until no peer trusts a state without the committed entry index, which has ops.
// It returns immediately unless they change a leased value. The only error is ctx's.
func (l *Lease) AwaitMembers(ctx context.Context, index uint64, ops []pinset.Op) error {
	if !slices.ContainsFunc(ops, pinset.Op.Leased) {
		return nil
	}
	all, cancel := context.WithTimeout(ctx, expiry) // every earlier lease has expired by then
	defer cancel()
	// This peer comes first, because it may not know all members before it has the entry.
	for l.Confirm(all, index) != nil && syncs.Sleep(all, retryPause) {
	}
	members, credentials := l.cluster.Others(), slices.ContainsFunc(ops, changesSpace(space.Access))
	var waiting sync.WaitGroup
	for i, remaining := range l.remaining(all, members) {
		waiting.Go(func() { l.awaitMember(all, members[i], index, remaining, credentials) })
	}
	waiting.Wait()
	return ctx.Err()
}

// awaitMember waits until a member has confirmed an entry, or its lease has expired, or ctx ends.
func (l *Lease) awaitMember(ctx context.Context, member peer.ID, index uint64,
	remaining time.Duration, credentials bool) {
	leased, cancel := context.WithTimeout(ctx, remaining)
	defer cancel()
	// Running requests renew no lease, but must be aborted when their credential is revoked.
	if !credentials || !l.cluster.Connected(member) {
		ctx = leased
	}
	for ctx.Err() == nil && l.cluster.Confirm(ctx, member, index) != nil {
		syncs.Sleep(ctx, retryPause)
	}
}

// changesSpace selects the operations on the values of a space.
func changesSpace(name string) func(pinset.Op) bool {
	prefix := name + "/"
	return func(op pinset.Op) bool {
		return op.Value.Key == name || strings.HasPrefix(op.Value.Key, prefix)
	}
}

// remaining returns how long the lease of each member may still last.
func (l *Lease) remaining(ctx context.Context, members []peer.ID) []time.Duration {
	if len(members) == 0 {
		return nil
	}
	times, err := l.cluster.Remaining(ctx, members)
	if err != nil || len(times) != len(members) { // the leader is gone
		return slices.Repeat([]time.Duration{expiry}, len(members))
	}
	return times
}

// Confirm returns nil once this peer has applied an entry, and updated the caches.
func (l *Lease) Confirm(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, expiry)
	defer cancel()
	if err := l.cluster.WaitApplied(ctx, index); err != nil {
		return err
	}
	return l.updateCaches()
}

// Grants is the leader's record of the leases. Its zero value is ready to use.
type Grants struct {
	mu          sync.Mutex
	term        uint64
	began       time.Time // no lease of an earlier term has started later
	lastBarrier map[peer.ID]time.Time
}

// Record notes a member's barrier, which may start a lease. The leader of term must call it before
// it reads its applied index.
func (g *Grants) Record(term uint64, member peer.ID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.startTerm(term)
	g.lastBarrier[member] = time.Now()
}

// Remaining returns how long the lease of each member may still last. It is not positive for a
// member without one. Only the leader of term may call it.
func (g *Grants) Remaining(term uint64, members []peer.ID) []time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.startTerm(term)
	times := make([]time.Duration, len(members))
	for i, id := range members {
		since, ok := g.lastBarrier[id]
		if !ok {
			since = g.began
		}
		times[i] = expiry - time.Since(since)
	}
	return times
}

// startTerm forgets the recorded barriers in a new term, because any member may have a lease from
// another leader.
func (g *Grants) startTerm(term uint64) {
	if term > g.term || g.lastBarrier == nil {
		g.term, g.began, g.lastBarrier = term, time.Now(), make(map[peer.ID]time.Time)
	}
}
