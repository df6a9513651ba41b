package members

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

// This file runs one loop for each other peer. The loop connects to the peer, sends it hellos, and
// connects the two nodes. No other code sends hellos. peer/members/DESIGN.md draws the states.

const (
	// helloInterval is how long the peer with the lower ID waits after the latest hello before it
	// sends the next. It thus begins most exchanges, and keeps using one stream. The peer with the
	// higher ID sends a hello only if that hello is late by helloGrace.
	helloInterval = 2 * time.Second
	helloGrace    = 500 * time.Millisecond
	// refreshInterval is the longest pause before this peer sends a hello to a peer, even one that
	// always sends first. This peer must send hellos of its own, because only a reply can tell it that
	// it is a refused clone. It is also the pause between dials to a node that is connected or has
	// long been unreachable.
	refreshInterval = 15 * time.Second
	// retryInterval is the pause after a failed dial, handshake or hello.
	retryInterval = 500 * time.Millisecond
	// attemptTimeout bounds one dial or hello.
	attemptTimeout = 5 * time.Second
	// bookInterval is how often the address book is checked for new and removed peers.
	bookInterval = time.Second
)

// followAll runs a loop for each peer that peersToFollow lists, until ctx ends. An error means that
// this peer must stop.
func (m *Membership) followAll(ctx context.Context) error {
	followers, ctx := newLoopSet(ctx, m.follow)
	var book map[peer.ID]member
	var readAt uint64 // the applied index before book was read
	ctx, loop := loops.Start(ctx, "follow the list of members", loops.Quick)
	defer loop.Stop()
	for loop.Begin(); ; {
		if applied := m.o.Consensus.Applied(); book == nil || applied != readAt {
			var err error
			if book, err = m.Book.readLocal(ctx); err != nil && ctx.Err() == nil {
				return errors.Join(err, followers.stop())
			}
			readAt = applied
			for id, record := range book {
				logging.NameMember(m.o.Logger, id.String(), record.Name)
			}
		}
		m.admitNodes(book)
		ids := m.peersToFollow(ctx, book)
		m.Contacts.setFollowed(ids)
		followers.runFor(ids)
		if !loop.Sleep(ctx, syncs.UntilTick(bookInterval), m.Contacts.newPeers) {
			return followers.stop()
		}
	}
}

// peersToFollow lists the other members, the peers in the address book that are not removed, and
// the neighbours. Before founding, it includes the proposed first members.
func (m *Membership) peersToFollow(ctx context.Context, book map[peer.ID]member) []peer.ID {
	// If this peer is in no cluster, Peers fails, and there are no members to follow.
	ids, _ := m.o.Consensus.RaftConfig.Peers(ctx)
	if !m.o.Consensus.HasState() {
		ids = append(ids, m.o.Ballot.Vote()...)
	}
	for id, record := range book {
		if !record.Removed {
			ids = append(ids, id)
		}
	}
	ids = append(ids, m.reportedMembers()...)
	all, _ := m.discoverer.neighbours()
	for _, n := range all {
		ids = append(ids, n.id)
	}
	return slices.DeleteFunc(ids, func(id peer.ID) bool { return id == "" || id == m.o.Host.ID() })
}

// follow is the loop for one other peer. It runs until ctx ends, or until that peer refuses this
// one as a clone.
func (m *Membership) follow(ctx context.Context, id peer.ID) error {
	peerDials, nodeDials := newDialer(), newDialer()
	defer peerDials.wait()
	defer nodeDials.wait()
	var watching sync.WaitGroup
	defer watching.Wait()
	following, cancel := context.WithCancel(ctx)
	defer cancel()
	watch := connWatch{o: m.o, contacts: m.Contacts, id: id, nodeNetwork: m.o.Node.PeerHost.Network(),
		addrs: m.Book.recordedAddrs}
	watching.Go(func() { watch.run(following) })
	ctx, loop := loops.Start(following, "greet the members", loops.Quick)
	defer loop.Stop()
	for loop.Begin(); ; {
		pause := retryInterval
		if m.Contacts.Connected(id) {
			if err := m.sendHelloIfDue(ctx, id); errors.Is(err, ErrClone) {
				return err
			}
			c := m.Contacts.get(id)
			pause = min(c.untilNextHello(m.Contacts.sendsHelloFirst(id)),
				m.dialNodeIfDue(ctx, id, c, nodeDials))
		} else {
			peerDials.start("", retryInterval, func() { m.dialRecorded(ctx, id) })
		}
		if !loop.Sleep(ctx, pause, m.Contacts.wakeups(id)) {
			return nil
		}
	}
}

// sendsHelloFirst reports whether this peer begins the regular exchanges with another one.
func (cs *Contacts) sendsHelloFirst(id peer.ID) bool { return cs.host.ID() < id }

// untilNextHello returns the time until this peer must send a hello to the contact. It is negative
// if the hello is overdue. first is the result of sendsHelloFirst.
func (c contact) untilNextHello(first bool) time.Duration {
	switch {
	case c.helloDue:
		return 0
	case c.failure != nil:
		return time.Until(c.lastAttempt.Add(retryInterval))
	}
	due := c.received.Add(helloInterval + helloGrace)
	if first {
		due = syncs.NearestTick(c.received.Add(helloInterval))
	}
	return min(time.Until(due), time.Until(syncs.NearestTick(c.lastAttempt.Add(refreshInterval))))
}

// sendHelloIfDue sends a hello to a peer if that is due, and stores the result in its contact.
func (m *Membership) sendHelloIfDue(ctx context.Context, id peer.ID) error {
	before := m.Contacts.get(id)
	if before.untilNextHello(m.Contacts.sendsHelloFirst(id)) > 0 {
		return nil
	}
	m.Contacts.update(id, func(c *contact) {
		c.helloDue = false
		if c.awaitedSince.IsZero() {
			c.awaitedSince = time.Now()
		}
	})
	err := m.sendHello(ctx, id)
	if ctx.Err() != nil {
		return nil
	}
	m.Contacts.update(id, func(c *contact) { c.lastAttempt, c.failure = time.Now(), err })
	if err != nil && before.failure == nil {
		m.o.Logger.Info("cannot greet peer; retrying", "peer", id, "error", err)
	}
	return err
}

// sendHelloSoon makes this peer send a hello to the given peers at once, without waiting for
// helloInterval.
func (cs *Contacts) sendHelloSoon(ids []peer.ID) {
	for _, id := range ids {
		cs.update(id, func(c *contact) { c.helloDue = true })
		cs.wake(id)
	}
	syncs.Notify(cs.newPeers)
}

// dialRecorded dials a peer at the addresses from its record and from hellos. It ignores a failure,
// because follow calls it again as long as there is no connection.
func (m *Membership) dialRecorded(ctx context.Context, id peer.ID) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	_ = ipfs.ConnectNow(ctx, m.o.Host, m.Book.recordedAddrs(ctx, id))
}

// recordedAddrs returns the addresses in a peer's record.
func (b *AddressBook) recordedAddrs(ctx context.Context, id peer.ID) peer.AddrInfo {
	// If the address book is unreadable, only addresses from hellos are dialled. The error can be
	// ignored here, because followAll reads the book too and returns it.
	book, _ := b.readLocal(ctx)
	return peer.AddrInfo{ID: id, Addrs: book[id].Addrs}
}

// dialNodeIfDue connects this peer's node to the contact's node, unless it has tried recently. It
// returns the time within which it must be called again. A failed dial is only logged.
func (m *Membership) dialNodeIfDue(ctx context.Context, id peer.ID, c contact,
	dials *dialer) time.Duration {
	if !c.known() {
		return refreshInterval
	}
	interval := retryInterval
	if m.links.connected(c.Hello) || m.links.unreachable(c.Hello) {
		interval = refreshInterval
	}
	if !dials.start(c.Process, interval, func() {
		if err := m.links.connect(ctx, id, c.Hello); err != nil {
			m.o.Logger.Debug("cannot connect to the other peer's IPFS node yet", "error", err)
		}
	}) {
		return interval
	}
	return retryInterval
}

// dialer runs one dial at a time in the background. A dial to a dead address takes seconds, which
// must not delay a hello.
type dialer struct {
	running errgroup.Group
	// target identifies the destination of the latest dial.
	target string
	// started is when the latest dial began.
	started time.Time
}

func newDialer() *dialer {
	d := new(dialer)
	d.running.SetLimit(1)
	return d
}

// start runs the function dial in the background, and reports whether it did. It skips the dial
// while another one is running, or if the same target was dialled within the interval.
func (d *dialer) start(target string, interval time.Duration, dial func()) bool {
	if target == d.target && time.Since(d.started) < interval {
		return false
	}
	if !d.running.TryGo(func() error { dial(); return nil }) {
		return false
	}
	d.target, d.started = target, time.Now()
	return true
}

// wait blocks until the running dial has ended. Wait's error is always nil.
func (d *dialer) wait() { _ = d.running.Wait() }
