package ipfs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"time"

	"github.com/ipfs/go-cid"
	kubo "github.com/ipfs/kubo"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/peer/ipfs/bitswapserver"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Options configure the embedded node.
type Options struct {
	Dir          string        // the IPFS repository; created if absent
	Public       bool          // join the public IPFS network
	CloseTimeout time.Duration // bound on the node's Close
	Space        blocks.Limits // for the blocks
	Logger       *slog.Logger  // may be nil
	Disks        *disk.Watch   // gets a volume for the local pins and one for the packs; may be nil
	// Cold names the place of the cold packs. May be nil.
	Cold *packs.ColdOptions
	// Traffic paces and counts the Bitswap replies to other nodes than the members'. May be nil.
	Traffic *traffic.Meter
	// Denies names the blocks that only members get over Bitswap. Others get no block at all while
	// State says that the peer may not know the rules. Both may be nil together.
	Denies func(cid.Cid) bool
	State  *peerstate.Tracker
	// OnPutError receives the error from a failed block write or cold read, with the request's
	// context, because kubo returns only its text. May be nil.
	OnPutError func(context.Context, error) error

	// BuildConfig returns the content of kubo's configuration file, made from the default
	// configuration.
	BuildConfig func(*kuboconfig.Config) (map[string]any, error)
}

func (o Options) logger() *slog.Logger {
	if o.Logger == nil {
		return slog.New(slog.DiscardHandler)
	}
	return o.Logger
}

// Open starts a node on its repository, which it creates if absent. The caller must pass the node
// to Close. ctx must outlive all requests: if a signal cancelled it, the node would stop during the
// drain.
func Open(ctx context.Context, o Options) (*core.IpfsNode, error) {
	if err := errors.Join(CheckOwnRepo(o.Dir), loadPlugins()); err != nil {
		return nil, err
	}
	r, err := openRepo(o)
	if err != nil {
		return nil, err
	}
	node, err := startNode(ctx, r, o)
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return node, nil
}

// Close stops the node, and the goroutines that kubo leaves behind.
func Close(node *core.IpfsNode) error {
	var err error
	if node.Bootstrapper != nil {
		err = node.Bootstrapper.Close()
	}
	return errors.Join(err, node.Close())
}

// startNode starts a node on the repository. A started node owns it.
func startNode(ctx context.Context, r repo.Repo, o Options) (*core.IpfsNode, error) {
	r = r.(nodeRepo).withColdReads(o.OnPutError)
	conf, err := r.Config()
	if err != nil {
		return nil, fmt.Errorf("read IPFS configuration: %w", err)
	}
	// Kubo has one suffix for the process. Its routers and its host read it when they are made.
	if suffix := conf.Version.AgentSuffix.WithDefault(""); suffix != "" {
		kubo.SetUserAgentSuffix(suffix)
	}
	warnOfTakenPorts(o.logger(), conf.Addresses.Swarm)
	gater := nodeGater{refusesPublic: !o.Public}
	*r.(nodeRepo).addresses = conf.Addresses
	routing, err := routingOption(conf, func(dht libp2p.RoutingOption) libp2p.RoutingOption {
		return skipDownMembers(recordAnnouncements(dht, gater.isMember), gater.isDown)
	})
	if err != nil {
		return nil, err
	}
	build := &core.BuildCfg{
		Repo:      r,
		Online:    true,
		Permanent: true,
		Routing:   routing,
		Host:      withCoalescedTLS(gater.install(r.(nodeRepo).gateway.host)),
		ExtraOpts: map[string]bool{
			"pubsub": conf.Pubsub.Enabled.WithDefault(false),
			"ipnsps": conf.Ipns.UsePubsub.WithDefault(false),
		},
		ShutdownTimeout: o.CloseTimeout,
	}
	if !o.Public {
		build.Host = withCoalescedTLS(gater.install(libp2p.DefaultHostOption))
		if err := forgetPublicPeers(ctx, r.Datastore()); err != nil {
			return nil, fmt.Errorf("forget the peers of the public IPFS network: %w", err)
		}
	}
	limit := bitswapserver.Limit{Meter: o.Traffic, IsMember: gater.isMember, Cold: r.(nodeRepo).cold,
		Denies: r.(nodeRepo).denylists.extend(o.Denies), State: o.State}
	*r.(nodeRepo).bitswap = newBitswapServing(conf.Bitswap, limit)
	r.(nodeRepo).starting.Store(true)
	// The node serves other peers with this context. The blocks that they read are only cached.
	node, err := core.NewNode(blocks.ForVisitor(ctx), build)
	if err != nil {
		return nil, fmt.Errorf("start IPFS node: %w", err)
	}
	r.(nodeRepo).hideBootstrap.Store(false)
	r.(nodeRepo).starting.Store(false)
	r.(nodeRepo).denylists.install(node)
	gater.node.Store(node)
	node.IsDaemon = true
	return node, nil
}

// Join adds another node to the peering and connects immediately. Kubo's peering alone would wait
// for seconds.
func Join(ctx context.Context, node *core.IpfsNode, other peer.AddrInfo) error {
	node.Peering.AddPeer(other)
	if err := connectByTCP(ctx, node.PeerHost, other); err != nil {
		return fmt.Errorf("connect to node %s: %w", other.ID, err)
	}
	return nil
}

// routingOption maps kubo's Routing.Type as kubo's daemon command does. See Routing.Type in kubo's
// config.md.
func routingOption(conf *kuboconfig.Config,
	adapt func(dht libp2p.RoutingOption) libp2p.RoutingOption) (libp2p.RoutingOption, error) {
	switch kind := conf.Routing.Type.WithDefault(kuboconfig.DefaultRoutingType); kind {
	case "auto", "default", "":
		return libp2p.ConstructDefaultRouting(conf, adapt(libp2p.DHTOption)), nil
	case "autoclient":
		return libp2p.ConstructDefaultRouting(conf, adapt(libp2p.DHTClientOption)), nil
	case "dhtclient":
		return adapt(libp2p.DHTClientOption), nil
	case "dht":
		return adapt(libp2p.DHTOption), nil
	case "dhtserver":
		return adapt(libp2p.DHTServerOption), nil
	case "none":
		return libp2p.NilRouterOption, nil
	case "delegated":
		return libp2p.ConstructDelegatedOnlyRouting(conf), nil
	case "custom":
		return libp2p.ConstructDelegatedRouting(conf.Routing.Routers, conf.Routing.Methods,
			conf.Identity.PeerID,
			conf.Addresses, conf.Identity.PrivKey,
			conf.HTTPRetrieval.Enabled.WithDefault(kuboconfig.DefaultHTTPRetrievalEnabled)), nil
	default:
		return nil, fmt.Errorf("ipfs.Routing.Type: %q is not a kind of routing that kubo knows", kind)
	}
}

// CopyNode returns a shallow copy of a node, in which a request can replace parts. Unexported
// fields stay with the original: a lock, and the context of work that outlives the request.
func CopyNode(node *core.IpfsNode) *core.IpfsNode {
	var made core.IpfsNode
	from, to := reflect.ValueOf(node).Elem(), reflect.ValueOf(&made).Elem()
	for i := range from.NumField() {
		if field := to.Field(i); field.CanSet() {
			field.Set(from.Field(i))
		}
	}
	made.Context() // the first call sets it, which would be a race between requests
	return &made
}
