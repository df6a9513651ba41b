package members

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

// contact is everything that this peer knows about another one, apart from its record. The zero
// value describes an unknown peer.
type contact struct {
	greeting // the latest accepted greeting, whichever peer began the exchange

	awaitedSince time.Time // when this peer began to wait for the next greeting; zero if it does not
	attempted    time.Time // when this peer's latest own attempt to greet ended
	failure      error     // the result of that attempt
	urgent       bool      // this peer must greet at once, because founding waits for the reply

	rejection rejection   // set while the peer's latest greeting is of an incompatible release
	twin      refusedTwin // the latest refused process with the peer's ID
}

// contacts has the contact for each peer ID. Any goroutine may call its methods.
type contacts struct {
	mu   sync.Mutex
	byID map[peer.ID]contact
	// followed has the peers that have a loop. A send on the channel wakes the loop.
	followed map[peer.ID]chan struct{}
}

// get returns a snapshot of a contact.
func (t *contacts) get(id peer.ID) contact {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byID[id]
}

// all returns snapshots of all contacts.
func (t *contacts) all() map[peer.ID]contact {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.byID)
}

// update changes a contact atomically. change must not block.
func (t *contacts) update(id peer.ID, change func(*contact)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID == nil {
		t.byID = make(map[peer.ID]contact)
	}
	c := t.byID[id]
	change(&c)
	t.byID[id] = c
}

// storeGreeting stores an accepted greeting, and reports whether it is the first of its process.
func (t *contacts) storeGreeting(id peer.ID, hello Hello) (newProcess bool) {
	t.update(id, func(c *contact) {
		newProcess = c.Process != hello.Process
		c.greeting = greeting{Hello: hello, received: time.Now()}
		c.awaitedSince = time.Time{}
		c.rejection = rejection{}
	})
	return newProcess
}

// setFollowed replaces the set of peers that have a loop.
func (t *contacts) setFollowed(ids []peer.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	followed := make(map[peer.ID]chan struct{}, len(ids))
	for _, id := range ids {
		followed[id] = t.followed[id]
		if followed[id] == nil {
			followed[id] = make(chan struct{}, 1)
		}
	}
	t.followed = followed
}

// followedIDs lists the peers that have a loop, sorted.
func (t *contacts) followedIDs() []peer.ID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Sorted(maps.Keys(t.followed))
}

// wakeups returns the channel that wakes the loop of a peer, or nil if the peer has no loop.
func (t *contacts) wakeups(id peer.ID) chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.followed[id]
}

// wake makes the loop of a peer check its state now. It does nothing if the peer has no loop.
func (t *contacts) wake(id peer.ID) { syncs.Notify(t.wakeups(id)) }
