package lease

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// Peers apply a new version of a website at slightly different times. A browser behind a balancer
// could get its page from one peer, and then miss its script on another. The members therefore
// learn of such a change in advance, and call the leader for each request until they have it.
//
// This is best effort: it misses a member that does not reply in time, and concurrent changes.

// announceTimeout bounds the delay that a connected, silent member causes.
const announceTimeout = 250 * time.Millisecond

// announcement is an announced change.
type announcement struct {
	revision uint64 // LastLeased before the change
	since    time.Time
}

// Announce calls Expect on the connected members if ops change a published name. Call it before
// their commit.
func (l *Lease) Announce(ctx context.Context, ops []pinset.Op) {
	if !slices.ContainsFunc(ops, changesSpace(space.Name)) {
		return
	}
	l.Expect()
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, member := range l.cluster.Others() {
		if l.cluster.Connected(member) {
			calls.Go(func() { l.cluster.Expect(ctx, member) })
		}
	}
	calls.Wait()
}

// Expect makes EnsureUnlessLeaderless call the leader until a leased value changes, for one
// Duration at most.
func (l *Lease) Expect() { l.expected.Store(&announcement{l.cluster.LastLeased(), l.now()}) }

// expects reports whether an announced change is still missing at a revision.
func (l *Lease) expects(revision uint64) bool {
	e := l.expected.Load()
	return e != nil && e.revision == revision && within(e.since, l.now(), Duration)
}
