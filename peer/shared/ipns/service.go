package ipns

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/namesys/republisher"
	"github.com/ipfs/boxo/path"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/shared/keys"
)

// Options configure the Service. All are required.
type Options struct {
	Node   *core.IpfsNode      // of this peer; New does not change it
	Values records.LeasedState // contains the records
	Keys   *keys.Keys          // the leader republishes with them
	Now    func() time.Time    // by the clocks of all members
	Logger *slog.Logger
	// Nodes lists the IDs of the members' nodes.
	Nodes func(context.Context) []peer.ID
	// Leads reports whether this peer is the leader.
	Leads func() bool
	// Public is set if the node joins the public network.
	Public bool

	// Sites is the domain whose subdomains are labels of published names; empty: there is none.
	Sites string
	// CommitRecord commits the operations that store a new record, together with the version that it
	// adds to its name. If nil, they are committed alone.
	CommitRecord func(ctx context.Context, name ipns.Name, to path.Path, ops []pinset.Op) error
	// OnError receives every cluster error during a request, with the request's context, and returns
	// it.
	OnError func(context.Context, error) error
}

// Service has the IPNS names of a cluster, on one peer.
type Service struct {
	o         Options
	node      *core.IpfsNode     // see Node
	upstream  namesys.NameSystem // for names of other publishers
	searches  searches           // for those with a record that a client has stored
	period    time.Duration      // pause between two publications of a record
	lifetime  time.Duration      // of a republished record
	siteCache *lru.Cache[string, records.Record[keys.Site]]
	direct    *lru.Cache[string, directTarget] // by address

	deliveries deliveries
	links      dnsLinks

	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
	background syncs.Gate
}

// New opens the names. Records expire unless RepublishTask runs. The caller must call Close
// before the node closes.
func New(o Options) (*Service, error) {
	conf, err := o.Node.Repo.Config()
	if err != nil {
		return nil, fmt.Errorf("read the settings of names: %w", err)
	}
	s := &Service{o: o, node: ipfs.CopyNode(o.Node), period: republisher.DefaultRebroadcastInterval,
		lifetime: republisher.DefaultRecordLifetime}
	s.siteCache, err = lru.New[string, records.Record[keys.Site]](siteCacheSize)
	if err != nil {
		return nil, err
	}
	s.direct, err = lru.New[string, directTarget](directCacheSize)
	if err != nil {
		return nil, err
	}
	s.links.running = make(map[string]*dnsLookup)
	s.links.results, err = lru.New[string, dnsResult](dnsCacheSize)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(override(&s.period, "Ipns.RepublishPeriod", conf.Ipns.RepublishPeriod),
		override(&s.lifetime, "Ipns.RecordLifetime", conf.Ipns.RecordLifetime)); err != nil {
		return nil, err
	}
	s.node.Routing = &router{ProvideManyRouter: o.Node.Routing, service: s}
	s.node.Repo = namedRepo{o.Node.Repo, s}
	upstream, err := upstreamNames(conf, s.node, cacheSize(conf))
	if err != nil {
		return nil, err
	}
	s.upstream = upstream
	if s.searches, err = newSearches(conf, s.node); err != nil {
		return nil, err
	}
	s.node.Namesys = &nameSystem{Service: s, upstream: upstream}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// override replaces a duration with one of kubo's settings, unless that is empty or not positive.
func override(d *time.Duration, setting, text string) error {
	set, err := time.ParseDuration(cmp.Or(text, "0"))
	if err != nil {
		return fmt.Errorf("read %s: %w", setting, err)
	}
	if set > 0 {
		*d = set
	}
	return nil
}

// Close cancels the running announcements and lookups.
func (s *Service) Close() error {
	s.cancel()
	s.background.Close()
	return nil
}

// Node returns a copy of the node for commands, which resolves and publishes with the
// cluster. It shares everything else with the node.
func (s *Service) Node() *core.IpfsNode { return s.node }

// PublicNode is Node for gateway clients. It resolves the cluster's names under the lease, and
// without a leader as this peer last knew them. While DNS fails, it resolves DNSLinks as this peer
// last knew them. Records that gateway clients store with its routing go only to the network.
func (s *Service) PublicNode() *core.IpfsNode {
	public := ipfs.CopyNode(s.node)
	public.Routing = s.publicRouter()
	public.Namesys = &nameSystem{Service: s, upstream: s.upstream, public: true}
	return public
}

// PublicNameSystem returns the name system of PublicNode for a gateway that must not search the
// network. upstream resolves the names for which the cluster has no record.
func (s *Service) PublicNameSystem(upstream namesys.NameSystem) namesys.NameSystem {
	return &nameSystem{Service: s, upstream: upstream, public: true, stored: trustRecord}
}

// Uncached returns the node's name system without its cache of other publishers' names.
func (s *Service) Uncached() (namesys.NameSystem, error) {
	upstream, err := kubonode.Namesys(0, 0)(s.node.Routing, s.node.DNSResolver, s.node.Repo)
	return &nameSystem{Service: s, upstream: upstream, stored: searchAlways}, err
}

// upstreamNames is kubo's name system with its cache, for names of other publishers.
func upstreamNames(conf *kuboconfig.Config, node *core.IpfsNode,
	size int) (namesys.NameSystem, error) {
	cached := kubonode.Namesys(size,
		conf.Ipns.MaxCacheTTL.WithDefault(kuboconfig.DefaultIpnsMaxCacheTTL))
	system, err := cached(node.Routing, node.DNSResolver, node.Repo)
	if err != nil {
		return nil, fmt.Errorf("make the name system: %w", err)
	}
	return system, nil
}

// cacheSize returns the number of names that kubo caches. A negative number turns the cache off.
func cacheSize(conf *kuboconfig.Config) int {
	return cmp.Or(conf.Ipns.ResolveCacheSize, kubonode.DefaultIpnsCacheSize)
}
