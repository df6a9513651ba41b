package ipfs

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/ipfs/boxo/blockstore"
	boxoexchange "github.com/ipfs/boxo/exchange"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/mount"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/host"
	"go.uber.org/fx"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/ipfs/importconf"
)

// nodeRepo is a repository with this package's block store and the table of local pins.
type nodeRepo struct {
	repo.Repo
	pins     datastore.Batching
	volume   *disk.Volume // of pins, and of kubo's datastore
	blocks   blockStore
	all      repo.Datastore // the blocks, and kubo's own datastore
	calls    *syncs.Gate    // of kubo's datastore, see gatedStore
	removals *removalSlot
	cold     *coldread.Reads
	members  *atomic.Pointer[exchange.Exchange] // set while the node starts

	noKeyCache bool // see Config
	copiesData bool // the store keeps no reference to the data of a block

	announce      *announceState
	gateway       *gatewayAddr
	denylists     *Denylists            // set while the node starts
	hideBootstrap *atomic.Bool          // hides the bootstrappers, see Config
	addresses     *kuboconfig.Addresses // as of the start of the node
	bitswap       *bitswapServing       // likewise

	starting *atomic.Bool // see Config
}

// newNodeRepo returns a repository whose blocks are in kubo's datastore.
func newNodeRepo(r repo.Repo, pins datastore.Batching, volume *disk.Volume) nodeRepo {
	calls := new(syncs.Gate)
	counted := countedKuboStore{countedStore{DatastoreWrapper{r.Datastore()}, volume}}
	return nodeRepo{Repo: r, pins: pins, volume: volume, blocks: new(customStore), calls: calls,
		removals: new(removalSlot), members: new(atomic.Pointer[exchange.Exchange]),
		all: gatedStore{DatastoreWrapper{counted}, calls}, announce: newAnnounceState(),
		gateway: new(gatewayAddr), starting: new(atomic.Bool),
		hideBootstrap: new(atomic.Bool), addresses: new(kuboconfig.Addresses), denylists: new(Denylists),
		bitswap: new(bitswapServing)}
}

// withPacks returns the repository with its blocks in store.
func (r nodeRepo) withPacks(store *blocks.Store) nodeRepo {
	r.blocks = packStore{store}
	r.noKeyCache, r.copiesData = true, true
	r.all = mount.New([]mount.Mount{
		{Prefix: blockstore.BlockPrefix, Datastore: store},
		{Prefix: datastore.NewKey("/"), Datastore: r.all},
	})
	return r
}

// Config implements repo.Repo. It hides the bootstrappers during the last phase of startup.
// Otherwise the node waits up to 10 s for them if they are gone. It also turns off kubo's caches of
// keys above the packs. One would hide the uses of a block, and would report it after its removal.
// The Bloom filter would hide the blocks of an adopted repository. During startup it turns off
// kubo's Bitswap server, and hides the settings of package importconf.
func (r nodeRepo) Config() (*kuboconfig.Config, error) {
	conf, err := r.Repo.Config()
	if err != nil {
		return nil, err
	}
	cached := r.noKeyCache && (conf.Datastore.BlockKeyCacheSize.WithDefault(1) != 0 ||
		conf.Datastore.BloomFilterSize != 0 || conf.Datastore.WriteThrough == kuboconfig.False)
	hidden := r.hideBootstrap.Load()
	starting := r.starting.Load()
	if !cached && !hidden && !starting {
		return conf, nil
	}
	without := *conf
	if hidden {
		without.Bootstrap = nil
	}
	if starting {
		without.Bitswap.ServerEnabled = kuboconfig.False
		importconf.Remove(&without)
	}
	if cached {
		without.Datastore.BlockKeyCacheSize = *kuboconfig.NewOptionalInteger(0)
		without.Datastore.BloomFilterSize = 0
		without.Datastore.WriteThrough = kuboconfig.True // a skipped put repairs no damage
	}
	return &without, nil
}

// StoredConfig returns the configuration in a node's file, with the values that the node ignores.
func StoredConfig(n *core.IpfsNode) (*kuboconfig.Config, error) {
	return n.Repo.(nodeRepo).Repo.Config()
}

// Close implements repo.Repo.
func (r nodeRepo) Close() error {
	r.announce.set(nil)
	r.calls.Close()
	kuboStore := r.Repo.Datastore()
	err := errors.Join(r.Repo.Close(), r.pins.Close())
	if err != nil || isUnsaved(kuboStore) {
		r.volume.NoteUnsaved()
	}
	// The blocks close last, because they record the fingerprint of the other stores.
	err = errors.Join(err, r.blocks.Close())
	createSpareFiles(r.Path())
	return err
}

// GetStorageUsage implements repo.Repo.
func (r nodeRepo) GetStorageUsage(ctx context.Context) (uint64, error) {
	return datastore.DiskUsage(ctx, r.all)
}

// Datastore implements repo.Repo.
func (r nodeRepo) Datastore() repo.Datastore {
	conf, err := r.Config()
	if err != nil || conf.Experimental.FilestoreEnabled || conf.Experimental.UrlstoreEnabled {
		return r.all
	}
	return withoutFilestore{DatastoreWrapper{r.all}}
}

// syncBlocks returns when all stored blocks are on the disk.
func (r nodeRepo) syncBlocks(ctx context.Context) error {
	return r.all.Sync(ctx, blockstore.BlockPrefix)
}

// replaceParts is registered with kubo and changes every node that kubo builds; only Open builds
// any. The node gets localPinner instead of kubo's pinner, and an exchange that asks members' nodes
// before the wider network.
func replaceParts(info core.FXNodeInfo) ([]fx.Option, error) {
	return append(info.FXOptions,
		fx.Provide(func(r repo.Repo) nodeRepo { return r.(nodeRepo) }, dialOptions, newBitswapServer),
		fx.Decorate(replaceDiscovery, replaceBitswap), fx.Invoke(keepDenylists),
		fx.Decorate(replacePinner, replaceBlocks, replaceLocks, replaceExchange, replaceAnnounced)), nil
}

func replacePinner(_ pin.Pinner, life fx.Lifecycle, own nodeRepo, dag ipld.DAGService) pin.Pinner {
	p := newLocalPinner(newPinTable(own.pins), dag, own.syncBlocks)
	// Stop hooks run in reverse order, so this one runs before the repository closes.
	life.Append(fx.StartStopHook(func() { own.hideBootstrap.Store(true) }, p.Close))
	return p
}

// replaceBlocks refuses blocks that are too large to copy, whichever way they come.
func replaceBlocks(base node.BaseBlocks, own nodeRepo, conf *kuboconfig.Config,
	provider node.DHTProvider) node.BaseBlocks {
	if packed, ok := own.blocks.(packStore); ok {
		base = withKuboLayers(packed.Blockstore(base), conf, provider)
	}
	store := blocks.WithLimit(watchedStore{base, own.removals})
	return own.cold.Store(store, own.fromMembers)
}

func replaceExchange(wider boxoexchange.Interface, life fx.Lifecycle, h host.Host,
	store blockstore.Blockstore, own nodeRepo) boxoexchange.Interface {
	x := exchange.New(h, store, wider,
		exchange.Options{SyncBlocks: own.syncBlocks, ReuseBuffers: own.copiesData, Cold: own.cold})
	own.members.Store(x)
	life.Append(fx.StopHook(x.Close))
	return x
}

// Members returns the node's exchange with the nodes of other members.
func Members(n *core.IpfsNode) (*exchange.Exchange, error) {
	x, ok := n.Exchange.(*exchange.Exchange)
	if !ok {
		return nil, fmt.Errorf("the node's exchange is a %T, which knows no members", n.Exchange)
	}
	return x, nil
}
