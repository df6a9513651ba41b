package members

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/members/genesis"
)

// helloTTL is how long the facts in a hello are valid.
const helloTTL = 35 * time.Second

// receivedHello is a Hello that this peer has accepted.
type receivedHello struct {
	Hello
	received time.Time
	// reservedBytes is the size in bytes of the pins that this peer has assigned to the sender since
	// the hello arrived.
	reservedBytes uint64
}

// known reports whether g is a received hello, and not the zero value.
func (g receivedHello) known() bool { return !g.received.IsZero() }

// expiry returns when the facts in the hello become invalid.
func (g receivedHello) expiry() time.Time { return g.received.Add(helloTTL) }

// storedFacts are the parts of a hello that come from the disks.
type storedFacts struct {
	capacity Capacity
	pins     uint64
	vacant   bool
}

func (p *Membership) readStoredFacts() (facts storedFacts) {
	ctx := consensus.AsOperator(context.Background())
	facts.capacity = p.o.Capacity(ctx)
	facts.pins, facts.vacant = countPins(ctx, p.o.Consensus)
	return facts
}

// ownHello describes this peer's current state. It does not wait long for a disk.
func (p *Membership) ownHello(ctx context.Context) Hello {
	// Outside a cluster Peers fails, and the hello lists no members.
	members, _ := p.o.Consensus.RaftConfig.Peers(ctx)
	stored := p.stored.Get()
	return Hello{
		Name: p.o.Name, Version: p.o.Version, Process: p.process.Process, Node: p.o.Node.Identity,
		NodeAddrs: ipfs.Addrs(p.o.Node), UnannouncedAddrs: ipfs.UnannouncedAddrs(p.o.Node),
		HasState: p.o.Consensus.HasState(), HasLeader: p.o.Consensus.HasLeader(),
		Members: members, Genesis: p.o.Ballot.Vote(), Capacity: p.offeredCapacity(stored.capacity),
		Time: time.Now(), Pins: stored.pins, Vacant: stored.vacant,
		OnlyJoins: p.o.Expect == NeverFound, Capability: capability.Current,
		Links: p.ownLinks(members), UnfitReason: p.unfitReason(),
		Sick: p.o.Disks.Sick(), SyncTime: p.o.Consensus.Leadership.SyncTime(),
	}
}

// helloFor returns this peer's hello, with the addresses that its receiver needs.
func (p *Membership) helloFor(ctx context.Context, receiver peer.ID) Hello {
	hello := p.ownHello(ctx)
	hello.Addrs = p.Contacts.knownAddrs(p.Book.ownAddrs(), receiver)
	hello.Observed = p.discoverer.observe(receiver)
	if len(hello.Sick) > 0 && p.Contacts.get(receiver).Capability < capability.DiskHealth {
		hello.Capacity.FreeSpace = 0 // the receiver ignores Sick, but assigns no pins to a full peer
	}
	return hello
}

// sendHello sends this peer's hello, and accepts the one in the reply. The error is ErrClone if the
// other peer refuses this one as a clone.
func (p *Membership) sendHello(ctx context.Context, id peer.ID) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	own, c := p.helloFor(ctx, id), p.Contacts.get(id)
	own.Clone = c.clone.notice()
	rejected := c.rejection.reason != nil
	if rejected {
		// Report no free space, so that the rejected peer assigns no pins to this peer.
		own.Capacity.FreeSpace = 0
	}
	sent := time.Now()
	reply, err := p.service.hello.Call(ctx, id, own)
	if err == nil {
		p.Contacts.update(id, func(c *contact) { c.roundTrips.add(roundTrip{sent, time.Now()}) })
		err = p.clones.checkReplyForClones(ctx, id, reply)
	} else if p.speaksOnlyLegacyProtocol(id) {
		book, _ := p.Book.readLocal(ctx) // without a name, the error has the peer's ID
		return p.checkHello(ctx, id, Hello{Name: book[id].Name})
	}
	if err != nil {
		return fmt.Errorf("greet peer %s: %w", id, err)
	}
	if err := p.acceptHello(ctx, id, reply); err != nil {
		return err
	}
	if rejected { // it has been upgraded, and would refuse writes until it learns the real free space
		p.Contacts.sendHelloSoon([]peer.ID{id})
	}
	return nil
}

// onHello accepts another peer's hello, and returns this peer's own.
func (p *Membership) onHello(ctx context.Context, from peer.ID, hello Hello) (Hello, error) {
	clone := p.clones.earlierClone(from, hello.Process)
	if clone == nil {
		if err := p.acceptHello(ctx, from, hello); err != nil {
			return Hello{}, err
		}
		clone = p.Contacts.get(from).clone.notice()
	}
	reply := p.helloFor(ctx, from)
	reply.Clone = clone
	return reply, nil
}

// acceptHello stores a hello, and records the addresses, the node and the vote for the first
// members that it carries. It fails if the sender's release is incompatible.
func (p *Membership) acceptHello(ctx context.Context, from peer.ID, hello Hello) error {
	if err := p.checkHello(ctx, from, hello); err != nil {
		return err
	}
	logging.NameMember(p.o.Logger, from.String(), hello.Name)
	p.clones.noteOwnClone(hello.Clone)
	p.links.noteProcess(from, hello)
	storeAddrs(p.o.Host, hello)
	p.Contacts.storeHello(from, hello)
	// Wake the sender's follow loop. It postpones this peer's own hello, and connects the nodes if the
	// sender is a new process.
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

// memberHellos returns the latest hellos of the members, this peer included, sorted by ID. It omits
// members without a hello.
func (p *Membership) memberHellos(ctx context.Context) (ids []peer.ID, hellos []receivedHello) {
	for _, id := range p.sortedMembers(ctx) {
		g := p.Contacts.get(id).receivedHello
		if id == p.o.Host.ID() {
			g = receivedHello{Hello: p.ownHello(ctx), received: time.Now()}
		}
		if g.known() {
			ids = append(ids, id)
			hellos = append(hellos, g)
		}
	}
	return ids, hellos
}
