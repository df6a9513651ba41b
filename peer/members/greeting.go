package members

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/members/genesis"
)

// greetingTTL is how long the facts in a greeting are valid.
const greetingTTL = 35 * time.Second

// greeting is a Hello that this peer has accepted.
type greeting struct {
	Hello
	received time.Time
	// promised is the size in bytes of the pins that this peer has assigned to the sender since the
	// greeting arrived.
	promised uint64
}

// known reports whether g is a received greeting, and not the zero value.
func (g greeting) known() bool { return !g.received.IsZero() }

// expiry returns when the facts in the greeting become invalid.
func (g greeting) expiry() time.Time { return g.received.Add(greetingTTL) }

// ownHello describes this peer's current state.
func (p *Membership) ownHello(ctx context.Context) Hello {
	// Outside a cluster Peers fails, and the greeting lists no members.
	members, _ := p.o.Consensus.RaftConfig.Peers(ctx)
	pins, vacant := contents(ctx, p.o.Consensus)
	return Hello{
		Name: p.o.Name, Version: p.o.Version, Process: p.life.Process, Node: p.o.Node.Identity,
		NodeAddrs: ipfs.Addrs(p.o.Node), UnannouncedAddrs: ipfs.UnannouncedAddrs(p.o.Node),
		HasState: p.o.Consensus.HasState(), HasLeader: p.o.Consensus.HasLeader(),
		Members: members, Genesis: p.o.Ballot.Vote(), Capacity: p.offeredCapacity(ctx), Time: time.Now(),
		Pins: pins, Vacant: vacant,
		OnlyJoins: p.o.Expect == NeverFound, Capability: capability.Current,
		Links: p.ownLinks(members), Unfit: p.unfit(),
	}
}

// helloFor returns this peer's greeting, with the addresses that its receiver needs.
func (p *Membership) helloFor(ctx context.Context, receiver peer.ID) Hello {
	hello := p.ownHello(ctx)
	hello.Addrs = p.Contacts.knownAddrs(p.Book.ownAddrs(), receiver)
	hello.Observed = p.discoverer.observe(receiver)
	return hello
}

// greet sends this peer's greeting, and accepts the one in the reply. The error is ErrTwin if the
// other peer refuses this one as a twin.
func (p *Membership) greet(ctx context.Context, id peer.ID) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	own, c := p.helloFor(ctx, id), p.Contacts.get(id)
	own.Twin = c.twin.notice()
	if c.rejection.reason != nil {
		// Report no free space, so that the rejected peer assigns no pins to this peer.
		own.Capacity.Room = 0
	}
	sent := time.Now()
	reply, err := p.service.hello.Call(ctx, id, own)
	if err == nil {
		p.Contacts.update(id, func(c *contact) { c.roundTrips.add(roundTrip{sent, time.Now()}) })
		err = p.clones.checkReplyForTwins(ctx, id, reply)
	} else if p.speaksOnlyLegacyProtocol(id) {
		book, _ := p.Book.readLocal(ctx) // without a name, the error has the peer's ID
		return p.checkGreeting(ctx, id, Hello{Name: book[id].Name})
	}
	if err != nil {
		return fmt.Errorf("greet peer %s: %w", id, err)
	}
	return p.acceptGreeting(ctx, id, reply)
}

// onHello accepts another peer's greeting, and returns this peer's own.
func (p *Membership) onHello(ctx context.Context, from peer.ID, hello Hello) (Hello, error) {
	twin := p.clones.earlierTwin(from, hello.Process)
	if twin == nil {
		if err := p.acceptGreeting(ctx, from, hello); err != nil {
			return Hello{}, err
		}
		twin = p.Contacts.get(from).twin.notice()
	}
	reply := p.helloFor(ctx, from)
	reply.Twin = twin
	return reply, nil
}

// acceptGreeting stores a greeting, and records the addresses, the node and the vote for the first
// members that it carries. It fails if the sender's release is incompatible.
func (p *Membership) acceptGreeting(ctx context.Context, from peer.ID, hello Hello) error {
	if err := p.checkGreeting(ctx, from, hello); err != nil {
		return err
	}
	logging.NameMember(p.o.Logger, from.String(), hello.Name)
	p.clones.noteOwnTwin(hello.Twin)
	p.links.noteProcess(from, hello)
	storeAddrs(p.o.Host, hello)
	p.Contacts.storeGreeting(from, hello)
	// Wake the sender's follow loop. It postpones this peer's own greeting, and connects the nodes if
	// the sender is a new process.
	p.Contacts.wake(from)
	if p.o.Consensus.HasState() {
		return nil
	}
	if err := p.o.Ballot.Receive(from, genesis.NewSet(hello.Genesis)); err != nil {
		p.o.Logger.Error("cannot agree on the first members of the cluster", "error", err)
	}
	return nil
}

// sortedMembers lists the members. Outside a cluster it lists only this peer.
func (p *Membership) sortedMembers(ctx context.Context) []peer.ID {
	members, err := p.o.Consensus.RaftConfig.Peers(ctx)
	if err != nil {
		return []peer.ID{p.o.Host.ID()}
	}
	slices.Sort(members)
	return members
}

// memberGreetings returns the latest greetings of the members, this peer included, sorted by ID. It
// omits members without a greeting.
func (p *Membership) memberGreetings(ctx context.Context) (ids []peer.ID, greetings []greeting) {
	for _, id := range p.sortedMembers(ctx) {
		g := p.Contacts.get(id).greeting
		if id == p.o.Host.ID() {
			g = greeting{Hello: p.ownHello(ctx), received: time.Now()}
		}
		if g.known() {
			ids = append(ids, id)
			greetings = append(greetings, g)
		}
	}
	return ids, greetings
}
