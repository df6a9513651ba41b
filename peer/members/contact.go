package members

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
)

// contact is everything that this peer knows about another one, apart from its record. The zero
// value describes an unknown peer.
type contact struct {
	receivedHello // the latest accepted hello, whichever peer began the exchange

	// awaitedSince is when this peer sent its oldest pending hello, or zero if there is none.
	awaitedSince time.Time
	// lastAttempt is when this peer's latest attempt to send a hello to the other peer ended.
	lastAttempt time.Time
	// failure is the error of this peer's latest attempt to send a hello to the other peer, or nil.
	failure error
	// helloDue makes this peer send a hello at once, because founding needs the other peer's vote for
	// the first members.
	helloDue bool

	roundTrips roundTrips

	// rejection is set while the other peer's latest hello shows an incompatible release.
	rejection rejection
	// clone is the latest process that was refused because it has the other peer's ID.
	clone refusedClone
}

// Contacts has the contact for each peer ID, and alone decides whether a peer is alive. No method
// waits for another peer. Any goroutine may use it.
type Contacts struct {
	host     host.Host
	newPeers chan struct{} // wakes followAll when a peer has been found
	disks    *disk.Watch   // of this peer
	edge     bool          // this peer is an edge
	isMember func(peer.ID) bool

	mu   sync.Mutex
	byID map[peer.ID]contact
	// followed has an entry for each peer for which Membership.follow runs a loop. A send on the
	// entry's channel wakes that loop.
	followed map[peer.ID]chan struct{}
}

// get returns a snapshot of a contact.
func (cs *Contacts) get(id peer.ID) contact {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.byID[id]
}

// all returns snapshots of all contacts.
func (cs *Contacts) all() map[peer.ID]contact {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return maps.Clone(cs.byID)
}

// update applies a function to a peer's contact while it holds the lock. The function must not
// block.
func (cs *Contacts) update(id peer.ID, change func(*contact)) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byID == nil {
		cs.byID = make(map[peer.ID]contact)
	}
	c := cs.byID[id]
	change(&c)
	cs.byID[id] = c
}

func (cs *Contacts) storeHello(id peer.ID, hello Hello) {
	cs.update(id, func(c *contact) {
		c.receivedHello = receivedHello{Hello: hello, received: time.Now()}
		c.awaitedSince = time.Time{}
		c.rejection = rejection{}
	})
}

// setFollowed records for which peers Membership.follow runs a loop.
func (cs *Contacts) setFollowed(ids []peer.ID) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	followed := make(map[peer.ID]chan struct{}, len(ids))
	for _, id := range ids {
		followed[id] = cs.followed[id]
		if followed[id] == nil {
			followed[id] = make(chan struct{}, 1)
		}
	}
	cs.followed = followed
}

// followedIDs lists the peers for which Membership.follow runs a loop, sorted by ID.
func (cs *Contacts) followedIDs() []peer.ID {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return slices.Sorted(maps.Keys(cs.followed))
}

// wakeups returns the channel that wakes a peer's Membership.follow loop, or nil if none runs.
func (cs *Contacts) wakeups(id peer.ID) chan struct{} {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.followed[id]
}

// wake makes a peer's Membership.follow loop check its connection and hello now, if a loop runs.
func (cs *Contacts) wake(id peer.ID) { syncs.Notify(cs.wakeups(id)) }
