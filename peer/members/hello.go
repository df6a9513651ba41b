package members

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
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

// known reports whether h is a received hello, and not the zero value.
func (h receivedHello) known() bool { return !h.received.IsZero() }

// expiry returns when the facts in the hello become invalid.
func (h receivedHello) expiry() time.Time { return h.received.Add(helloTTL) }

// storedFacts are the parts of a hello that come from the disks.
type storedFacts struct {
	capacity Capacity
	pins     uint64
	vacant   bool
}

func (m *Membership) readStoredFacts() (facts storedFacts) {
	ctx := authz.AsOperator(context.Background())
	facts.capacity = m.o.Capacity(ctx)
	facts.pins, facts.vacant = countPins(ctx, m.o.Consensus)
	return facts
}

// ownHello describes this peer's current state. It does not wait long for a disk.
func (m *Membership) ownHello(ctx context.Context) Hello {
	// Outside a cluster Peers fails, and the hello lists no members.
	members, _ := m.o.Consensus.RaftConfig.Peers(ctx)
	stored := m.stored.Get()
	return Hello{
		Name: m.o.Name, Version: m.o.Version, Process: m.process.Process, Node: m.o.Node.Identity,
		NodeAddrs: ipfs.Addrs(m.o.Node), UnannouncedAddrs: ipfs.UnannouncedAddrs(m.o.Node),
		HasState: m.o.Consensus.HasState(), HasLeader: m.o.Consensus.HasLeader(),
		Members: members, Genesis: m.o.Ballot.Vote(), Capacity: m.offeredCapacity(stored.capacity),
		Time: time.Now(), Pins: stored.pins, Vacant: stored.vacant,
		OnlyJoins: m.o.Expect == NeverFound, Capability: capability.Current,
		Links: m.ownLinks(members), UnfitReason: m.unfitReason(),
		Sick: m.o.Disks.Sick(), SyncTime: m.o.Consensus.Leadership.SyncTime(), Private: m.o.Private,
	}
}

// helloFor returns this peer's hello, with the addresses that its receiver needs.
func (m *Membership) helloFor(ctx context.Context, receiver peer.ID) Hello {
	hello := m.ownHello(ctx)
	hello.Addrs = m.Contacts.knownAddrs(m.Book.ownAddrs(), receiver)
	hello.Observed = m.discoverer.observe(receiver)
	return hello
}

// sendHello sends this peer's hello, and accepts the one in the reply. The error is ErrClone if the
// other peer refuses this one as a clone.
func (m *Membership) sendHello(ctx context.Context, id peer.ID) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	own, c := m.helloFor(ctx, id), m.Contacts.get(id)
	own.Clone = c.clone.notice()
	rejected := c.rejection.reason != nil
	if rejected {
		// Report no free space, so that the rejected peer assigns no pins to this peer.
		own.Capacity.FreeSpace = 0
	}
	sent := time.Now()
	reply, err := m.service.hello.Call(ctx, id, own)
	if err == nil {
		m.Contacts.update(id, func(c *contact) { c.roundTrips.add(roundTrip{sent, time.Now()}) })
		err = m.clones.checkReplyForClones(ctx, id, reply)
	} else if m.speaksOnlyLegacyProtocol(id) {
		book, _ := m.Book.readLocal(ctx) // without a name, the error has the peer's ID
		return m.checkHello(ctx, id, Hello{Name: book[id].Name})
	}
	if err != nil {
		return fmt.Errorf("greet peer %s: %w", id, err)
	}
	if err := m.acceptHello(ctx, id, reply); err != nil {
		return err
	}
	if rejected { // it has been upgraded, and would refuse writes until it learns the real free space
		m.Contacts.sendHelloSoon([]peer.ID{id})
	}
	return nil
}

// onHello accepts another peer's hello, and returns this peer's own.
func (m *Membership) onHello(ctx context.Context, from peer.ID, hello Hello) (Hello, error) {
	clone := m.clones.earlierClone(from, hello.Process)
	if clone == nil {
		if err := m.acceptHello(ctx, from, hello); err != nil {
			return Hello{}, err
		}
		clone = m.Contacts.get(from).clone.notice()
	}
	reply := m.helloFor(ctx, from)
	reply.Clone = clone
	return reply, nil
}

// acceptHello stores a hello, and records the addresses, the node and the vote for the first
// members that it carries. It fails if the sender's release is incompatible.
func (m *Membership) acceptHello(ctx context.Context, from peer.ID, hello Hello) error {
	if err := m.checkHello(ctx, from, hello); err != nil {
		return err
	}
	logging.NameMember(m.o.Logger, from.String(), hello.Name)
	m.clones.noteOwnClone(hello.Clone)
	m.links.noteProcess(from, hello)
	storeAddrs(m.o.Host, hello)
	m.Contacts.storeHello(from, hello)
	// Wake the sender's follow loop. It postpones this peer's own hello, and connects the nodes if the
	// sender is a new process.
	m.Contacts.wake(from)
	if m.o.Consensus.HasState() {
		return nil
	}
	if err := m.o.Ballot.Receive(from, genesis.NewSet(hello.Genesis)); err != nil {
		m.o.Logger.Error("cannot agree on the first members of the cluster", "error", err)
	}
	return nil
}

// sortedMembers lists the members. Outside a cluster it lists only this peer.
func (m *Membership) sortedMembers(ctx context.Context) []peer.ID {
	members, err := m.o.Consensus.RaftConfig.Peers(ctx)
	if err != nil {
		return []peer.ID{m.o.Host.ID()}
	}
	slices.Sort(members)
	return members
}

// memberHellos returns the latest hellos of the members, this peer included, sorted by ID. It omits
// members without a hello.
func (m *Membership) memberHellos(ctx context.Context) (ids []peer.ID, hellos []receivedHello) {
	for _, id := range m.sortedMembers(ctx) {
		g := m.Contacts.get(id).receivedHello
		if id == m.o.Host.ID() {
			g = receivedHello{Hello: m.ownHello(ctx), received: time.Now()}
		}
		if g.known() {
			ids = append(ids, id)
			hellos = append(hellos, g)
		}
	}
	return ids, hellos
}
