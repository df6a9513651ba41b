package rpc

import (
	"cmp"
	"context"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange/offline"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/filestore"
	"github.com/ipfs/boxo/ipld/merkledag/dagutils"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cidutil"
	"github.com/ipfs/go-datastore"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/core/coreunix"

	"github.com/underlay/underlay/proxy/upload/prehash"
)

// importingUnixfs runs kubo's adder with an addDAG, and with a root and a builder that follow the
// settings. Kubo's API has no option for any of them.
type importingUnixfs struct {
	coreiface.UnixfsAPI
	importing
}

// Add implements coreiface.UnixfsAPI.
func (u importingUnixfs) Add(ctx context.Context, content files.Node,
	opts ...options.UnixfsAddOption) (none path.ImmutablePath, _ error) {
	o, prefix, err := options.UnixfsAddOptions(opts...)
	if err != nil {
		return none, err
	}
	if on := u.conf.Experimental; o.NoCopy && !on.FilestoreEnabled && !on.UrlstoreEnabled {
		return u.UnixfsAPI.Add(ctx, content, opts...) // kubo refuses it
	}
	own := newAddDAG(ctx, u.blocksFor(o))
	var dag ipld.DAGService = syncingDAG{u.settings.DAG(own), func() error {
		return u.finishBlocks(ctx, own, o)
	}}
	adder, err := coreunix.NewAdder(ctx, u.node.Pinning, u.node.Blockstore, dag)
	if err != nil {
		return none, err
	}
	configure(adder, o)
	ahead := prehash.New(ctx, prehash.Options{Prefix: prefix, Chunker: o.Chunker,
		RawLeaves: o.RawLeaves, Trickle: adder.Trickle, AfterRead: paceAdd(ctx)})
	defer ahead.Close()
	content = ahead.Wrap(content)
	builder := ahead.Builder()
	if o.Inline {
		builder = cidutil.InlineBuilder{Builder: builder, Limit: o.InlineLimit}
	}
	adder.CidBuilder = u.settings.Builder(builder)
	if o.OnlyHash { // the adder reads its folders back
		dag = u.settings.DAG(dagutils.NewMemoryDagService())
	}
	root, err := mfs.NewEmptyRoot(ctx, dag, nil, nil, u.rootOptions(adder, o.OnlyHash, content)...)
	if err != nil {
		return none, err
	}
	adder.SetMfsRoot(root)
	if dir, ok := content.(files.Directory); ok {
		content = topFolder{dir, func() { adder.SetMfsRoot(root) }, own.endOfFolder}
	}
	var endOutput func() error
	adder.Out, endOutput = own.queue.relay(o.Events, func() { interruptBody(ctx) })
	node, err := adder.AddAllAndPin(ctx, content)
	if err := cmp.Or(endOutput(), err); err != nil {
		return none, err
	}
	return path.FromCid(node.Cid()), nil
}

// configure passes the options of an add to its adder, except for the output and the builder.
func configure(a *coreunix.Adder, o *options.UnixfsAddSettings) {
	a.Progress, a.Silent = o.Progress, o.Silent
	a.Pin, a.PinName = o.Pin && !o.OnlyHash, o.PinName
	a.Chunker, a.RawLeaves, a.NoCopy = o.Chunker, o.RawLeaves, o.NoCopy
	a.Trickle = o.Layout == options.TrickleLayout
	a.MaxLinks, a.MaxDirectoryLinks = o.MaxFileLinks, o.MaxDirectoryLinks
	a.SizeEstimationMode, a.IncludeEmptyDirs = o.SizeEstimationMode, o.IncludeEmptyDirs
	a.PreserveMode, a.FileMode = o.PreserveMode, o.Mode
	a.PreserveMtime, a.FileMtime = o.PreserveMtime, o.Mtime
	if o.MaxHAMTFanoutSet {
		a.MaxHAMTFanout = o.MaxHAMTFanout
	}
}

// rootOptions returns the options of the adder's root, which is the top folder of the content.
func (u importingUnixfs) rootOptions(a *coreunix.Adder, onlyHash bool,
	content files.Node) []mfs.Option {
	opts := append(u.settings.RootOptions(), mfs.WithCidBuilder(a.CidBuilder))
	mode, modified := a.FileMode, a.FileMtime
	if a.PreserveMode {
		mode = content.Mode()
	}
	if a.PreserveMtime {
		modified = content.ModTime()
	}
	if _, isDir := content.(files.Directory); isDir && (mode != 0 || !modified.IsZero()) {
		opts = append(opts, mfs.WithMode(mode), mfs.WithModTime(modified))
	} else if onlyHash {
		return opts // kubo applies the following two only to the folders below
	}
	return append(opts, mfs.WithMaxLinks(a.MaxDirectoryLinks), mfs.WithMaxHAMTFanout(a.MaxHAMTFanout))
}

// blocksFor returns the service that stores the blocks of an add.
func (u importingUnixfs) blocksFor(o *options.UnixfsAddSettings) blockservice.BlockService {
	if o.OnlyHash {
		return blockservice.New(blockstore.NewBlockstore(datastore.NewNullDatastore()), nil)
	}
	var store blockstore.Blockstore = u.node.BaseBlocks
	if o.NoCopy || o.FsCache {
		store = u.node.Blockstore
	}
	exchange := u.node.Exchange
	if u.offline {
		exchange = offline.Exchange(store)
	}
	through := u.conf.Datastore.WriteThrough.WithDefault(kuboconfig.DefaultWriteThrough)
	return blockservice.New(store, exchange, blockservice.WriteThrough(through))
}

// finishBlocks stores the queued blocks, and makes them and the references to files durable. A pin
// syncs the blocks itself, and beside other writes both syncs would reach the disk.
func (u importingUnixfs) finishBlocks(ctx context.Context, dag *addDAG,
	o *options.UnixfsAddSettings) error {
	if err := dag.queue.flush(); err != nil || o.OnlyHash {
		return err
	}
	store := u.node.Repo.Datastore()
	if !o.Pin {
		if err := store.Sync(ctx, blockstore.BlockPrefix); err != nil {
			return err
		}
	}
	return store.Sync(ctx, filestore.FilestorePrefix)
}

// syncingDAG is a DAG that kubo's adder syncs after its last new block, and before it pins.
type syncingDAG struct {
	ipld.DAGService
	sync func() error
}

// Sync is the method that the adder looks for.
func (d syncingDAG) Sync() error { return d.sync() }

// topFolder calls restoreRoot before each of its entries is added. For a folder with a mode or a
// time, kubo's adder replaces its root with one that lacks the threshold.
type topFolder struct {
	files.Directory
	restoreRoot func()
	onClose     func()
}

// Close implements files.Node. The adder calls it after the last entry.
func (f topFolder) Close() error {
	f.onClose()
	return f.Directory.Close()
}

// Entries implements files.Directory.
func (f topFolder) Entries() files.DirIterator {
	return topEntries{f.Directory.Entries(), f.restoreRoot}
}

type topEntries struct {
	files.DirIterator
	restoreRoot func()
}

// Node implements files.DirIterator.
func (e topEntries) Node() files.Node {
	e.restoreRoot()
	return e.DirIterator.Node()
}
