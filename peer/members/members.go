package members

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members/genesis"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Options describe this peer and its cluster.
type Options struct {
	Name, Version string
	Slot          string   // the place in the cluster that this peer fills; empty: none in particular
	Machines      Machines // may be nil
	Tags          map[string]string
	Copies        replication.Copies // in this peer's settings
	MaxVoters     int                // in this peer's settings; 0: all members vote
	Edge          bool               // this peer neither votes nor holds pins

	Discovery Discovery // nil: this peer is a cluster of one
	Expect    int       // how many first members a new cluster has; 0: one at each address
	Stays     bool      // this peer never leaves an empty cluster, see ErrJoinsOther

	Host      host.Host // of the private network; for greetings, which reach copies too
	Admitted  host.Host // the same behind [Membership.Admits]; for all other streams
	Key       crypto.PrivKey
	Secrets   *link.Secrets
	Node      *core.IpfsNode
	Consensus *consensus.Consensus
	Dir       string // of the consensus data

	Ballot  *genesis.Ballot          // this peer's vote for the first members
	Record  *genesis.Record          // decides the first members; if nil, the votes do
	Damaged func() ([]string, error) // lists damaged consensus data
	// FoundingReached, unless nil, is called before this peer founds a cluster.
	FoundingReached func(context.Context) error

	Capacity func(context.Context) Capacity // of this peer
	// Waiting receives the reason why this peer is in no cluster yet, nil when there is none.
	Waiting func(why error)
	Logger  *slog.Logger
}

// Membership finds the other peers and keeps track of them. Its methods may be called from any
// goroutine.
type Membership struct {
	o       Options
	life    Life
	service *service
	links   *links
	roster  roster
	machine machine
	apart   atomic.Pointer[apart]
	refusal atomic.Pointer[error] // why this peer is left out, if it is; see stayMember
	// proposed is set while this peer may have founded a new cluster, see finishNewCluster.
	proposed atomic.Bool
	recorded atomic.Bool // caches the success of Recorded

	mu    sync.Mutex
	asked bool               // o.Discovery has returned addresses
	addrs []string           // its latest result
	peers map[string]contact // by address, or by the ID of a member
}

// New returns a membership that knows no peers yet.
func New(o Options) (*Membership, error) {
	links, err := newLinks(o.Node, o.Admitted)
	if err != nil {
		return nil, err
	}
	p := &Membership{
		o: o, links: links,
		life:    Life{Process: rand.Text(), Started: time.Now(), Capability: capability.Current},
		machine: machine{of: o.Machines, logger: o.Logger}, peers: make(map[string]contact),
	}
	logging.NameMember(o.Logger, o.Host.ID().String(), o.Name)
	p.apart.Store(&apart{})
	p.service = &service{link.NewGate(), p.life, p.onHello, p.onJoin, p.onRetire}
	return p, nil
}

// Listen starts serving the other peers' calls. end stops serving, and waits for running calls.
func (p *Membership) Listen() (end func() error, err error) {
	return func() error {
		p.o.Host.RemoveStreamHandler(serviceProtocol)
		p.service.gate.Close()
		return nil
	}, p.service.register(p.o.Host)
}

// Serve finds the other peers and founds or rejoins the cluster. It stays connected to all members
// until ctx ends. An error means that this peer must stop.
func (p *Membership) Serve(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, serve := range []func(context.Context) error{
		p.discover, p.redialMembers, p.foundOrWait, p.stayMember, p.announce, p.pulse,
	} {
		g.Go(func() error { return serve(ctx) })
	}
	return g.Wait()
}

// Connected reports whether a member is connected, or is this peer.
func (p *Membership) Connected(id peer.ID) bool {
	return id == p.o.Host.ID() || p.o.Host.Network().Connectedness(id) == network.Connected
}

// Blocks fetches blocks from the members' nodes only.
func (p *Membership) Blocks() exchange.SessionExchange { return p.links.blocks.MembersOnly() }

// onHello answers a greeting.
func (p *Membership) onHello(ctx context.Context, from peer.ID, other Hello) (Hello, error) {
	twin := p.findTwin(ctx, from, other.Process)
	if twin == nil {
		if err := p.checkGreeting(ctx, from, other); err != nil {
			return p.replyToRejected(from, err)
		}
		p.noteTwin(other.Twin)
		p.links.noteProcess(from, other)
		p.noteGreeting(from, other)
		twin = p.roster.refused(from)
	}
	hello := p.hello(ctx)
	hello.Twin = twin
	return hello, nil
}

func (p *Membership) hello(ctx context.Context) Hello {
	members, _ := p.o.Consensus.Peers(ctx) // none outside a cluster
	pins, vacant := p.contents(ctx)
	return Hello{
		Name: p.o.Name, Version: p.o.Version, Process: p.life.Process, Node: p.o.Node.Identity,
		NodeAddrs: ipfs.Addrs(p.o.Node),
		HasState:  p.o.Consensus.HasState(), HasLeader: p.o.Consensus.Status().Leader != "",
		Members: members, Genesis: p.o.Ballot.Vote(), Capacity: p.offered(ctx), Time: time.Now(),
		Pins: pins, Vacant: vacant, Addrs: p.roster.knownAddrs(p.o.Host),
		OnlyJoins: p.o.Expect == NeverFound, Capability: capability.Current, Privacy: true,
	}
}
