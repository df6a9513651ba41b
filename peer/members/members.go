package members

import (
	"context"
	"crypto/rand"
	"log/slog"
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
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members/genesis"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Options describe this peer and its cluster.
type Options struct {
	Name, Version string
	Slot          string   // the setting cluster.slot: a place in the cluster that has one vote
	Machines      Machines // may be nil
	Tags          map[string]string
	Copies        replication.Copies // in this peer's settings
	MaxVoters     int                // in this peer's settings; 0: all members vote
	Edge          bool               // this peer neither votes nor holds pins

	Discovery Discovery // nil: this peer is a cluster of one
	Expect    int       // the number of first members of a new cluster; 0 means one per address
	Stays     bool      // this peer never leaves an empty cluster, see ErrJoinsOther

	Host      host.Host // of the private network; only for greetings, as twins can use it
	Admitted  host.Host // Host, limited by [Membership.Admits], for all other streams
	Key       crypto.PrivKey
	Secrets   *link.Secrets
	Node      *core.IpfsNode
	Consensus *consensus.Consensus
	Dir       string // the directory of the consensus data

	Ballot  *genesis.Ballot          // this peer's vote for the first members
	Record  *genesis.Record          // decides the first members; if nil, the votes do
	Damaged func() ([]string, error) // lists damaged consensus data
	// FoundingReached, unless nil, is called before this peer founds a cluster.
	FoundingReached func(context.Context) error

	Capacity func(context.Context) Capacity // returns this peer's current capacity
	// Waiting receives the reason why this peer is not in a cluster, and nil once it is in one.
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
	machine machine

	contacts  contacts
	addresses addresses
	newPeers  chan struct{} // wakes followAll

	split     atomic.Pointer[split]
	exclusion atomic.Pointer[error] // why a cluster does not admit this peer; see stayMember
	// proposed is set while this peer may have founded a new cluster, see finishNewCluster.
	proposed atomic.Bool
	recorded atomic.Bool // caches the success of Recorded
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
		machine: machine{of: o.Machines, logger: o.Logger}, newPeers: make(chan struct{}, 1),
	}
	logging.NameMember(o.Logger, o.Host.ID().String(), o.Name)
	p.split.Store(&split{})
	p.exclusion.Store(new(error))
	p.service = newService(o.Host, handlers{p.onHello, p.life.report, p.onJoin, p.onRetire})
	return p, nil
}

// Listen starts serving the other peers' calls. end stops serving, and waits for running calls.
func (p *Membership) Listen() (end func() error, err error) {
	stop, err := p.service.listen()
	return func() error {
		stop()
		return nil
	}, err
}

// Serve finds the other peers and founds or rejoins the cluster. It stays connected to all members
// until ctx ends. An error means that this peer must stop.
func (p *Membership) Serve(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, serve := range []func(context.Context) error{
		p.discover, p.followAll, p.foundOrWait, p.stayMember, p.announce,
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
