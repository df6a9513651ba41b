package members

import (
	"context"
	"crypto/rand"
	"log/slog"
	"time"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members/genesis"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Options describe this peer and its cluster.
type Options struct {
	Name, Version string
	// Private says that the node stays out of the public IPFS network. PublicByDefault says that it
	// joins that network although no setting asks for it; see ErrPrivateCluster.
	Private, PublicByDefault bool
	// Slot is the setting cluster.slot. Of the members with the same slot, only one votes.
	Slot string
	// Machines identifies the peers' machines, and tells whether one is gone. It may be nil.
	Machines Machines
	Tags     map[string]string
	// Copies is the number of copies in this peer's settings.
	Copies replication.Copies
	// MaxVoters is the maximum number of voters in this peer's settings. 0 means that all members
	// vote.
	MaxVoters int
	Edge      bool // this peer neither votes nor holds pins

	// Discovery finds the other peers' addresses. If it is nil, this peer founds a cluster alone.
	Discovery Discovery
	// Expect is the number of first members of a new cluster. 0 means one for each discovered address.
	Expect int
	// KeepEmptyCluster keeps this peer in its own empty cluster when it finds another cluster, see
	// ErrJoinsOther.
	KeepEmptyCluster bool
	// HasAnnounceAddrs says that the addresses of Host are those of cluster.announce.
	HasAnnounceAddrs bool

	// Host is the libp2p host of the private network. Even refused clones can use its connections, so
	// it carries only the calls of service.go, such as hellos.
	Host host.Host
	// AdmittedHost wraps Host, and uses only the connections that [Membership.Admits] accepts.
	AdmittedHost host.Host
	Key          crypto.PrivKey
	Secrets      *link.Secrets
	Node         *core.IpfsNode
	Consensus    *consensus.Consensus
	Dir          string // the directory of the consensus data

	Ballot *genesis.Ballot // this peer's vote for the first members
	// Record is external storage that decides the first members. If it is nil, the peers vote instead.
	Record *genesis.Record
	// DamagedDirs lists the directories in which this peer has set aside unusable consensus data.
	DamagedDirs func() ([]string, error)
	// FoundingReached, unless nil, is called before this peer founds a cluster.
	FoundingReached func(context.Context) error
	// RepairOldData must succeed before this peer finishes an upgrade.
	RepairOldData func(context.Context) error

	Capacity func(context.Context) Capacity // returns this peer's current capacity
	Disks    *disk.Watch                    // may be nil
	// Exclusion receives the reason why this peer is not in a cluster.
	Exclusion *Exclusion
	Logger    *slog.Logger
}

// Membership finds the other peers and keeps track of them. Its methods may be called from any
// goroutine.
type Membership struct {
	Contacts *Contacts
	Book     *AddressBook
	Joiner   *Joiner

	o          *Options
	process    ProcessInfo
	service    *service
	links      *nodeLinks
	clones     *cloneGuard
	discoverer *discoverer
	stored     *syncs.Sampler[storedFacts]
	measuring  syncs.Gate // owns the goroutine of stored
}

// New returns a membership that knows no peers yet.
func New(o Options) (*Membership, error) {
	links, err := newNodeLinks(o.Node, o.AdmittedHost)
	if err != nil {
		return nil, err
	}
	m := &Membership{
		o: &o, links: links,
		Contacts: &Contacts{host: o.Host, newPeers: make(chan struct{}, 1), disks: o.Disks,
			isMember: o.Consensus.RaftConfig.IsMember, edge: o.Edge},
		process: ProcessInfo{Process: rand.Text(), Started: time.Now(), Capability: capability.Current},
	}
	m.stored = syncs.NewSampler(&m.measuring, disk.ReportTimeout, m.readStoredFacts)
	logging.NameMember(o.Logger, o.Host.ID().String(), o.Name)
	m.clones = &cloneGuard{o: m.o, process: m.process, contacts: m.Contacts}
	m.discoverer = &discoverer{o: m.o, contacts: m.Contacts, clones: m.clones}
	m.Book = &AddressBook{o: m.o, contacts: m.Contacts, now: m.Now,
		machine: machine{machines: o.Machines, logger: o.Logger}}
	m.service = newService(o.Host, handlers{m.onHello, m.process.report, m.onJoin, m.onRetire})
	m.Joiner = &Joiner{o: m.o, contacts: m.Contacts, discoverer: m.discoverer, book: m.Book,
		service: m.service}
	m.Joiner.split.Store(&clusterSplit{})
	return m, nil
}

// Listen starts serving the other peers' calls. end stops serving, and waits for running calls.
func (m *Membership) Listen() (end func() error) {
	m.service.endpoint.Listen()
	return func() error {
		m.service.endpoint.Close()
		m.measuring.Close()
		return nil
	}
}

// Serve finds the other peers and founds or rejoins the cluster. It stays connected to all members
// until ctx ends. An error means that this peer must stop.
func (m *Membership) Serve(ctx context.Context) error {
	notifiee := &network.NotifyBundle{
		ConnectedF: func(_ network.Network, conn network.Conn) { m.Contacts.wake(conn.RemotePeer()) },
		DisconnectedF: func(_ network.Network, conn network.Conn) {
			m.Contacts.wake(conn.RemotePeer())
			m.discoverer.disconnected.Wake()
		},
	}
	m.o.Host.Network().Notify(notifiee)
	defer m.o.Host.Network().StopNotify(notifiee)

	g, ctx := errgroup.WithContext(ctx)
	for _, serve := range []func(context.Context) error{
		m.discoverer.discover, m.followAll, m.Joiner.foundOrWait, m.Joiner.stayMember, m.announce,
	} {
		g.Go(func() error { return serve(ctx) })
	}
	return g.Wait()
}

// Blocks returns a block exchange that fetches only from the members' nodes.
func (m *Membership) Blocks() exchange.SessionExchange { return m.links.blocks.MembersOnly() }
