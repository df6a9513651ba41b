package rpc

import (
	"context"
	"errors"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/filestore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/merkledag/dagutils"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-cidutil"
	"github.com/ipfs/go-datastore"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/core/coreunix"
)

// importingUnixfs runs kubo's adder with a root and a builder that follow the settings. Kubo's API
// has no option for either.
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
	dag := u.dagFor(ctx, o)
	adder, err := coreunix.NewAdder(ctx, u.node.Pinning, u.node.Blockstore, dag)
	if err != nil {
		return none, err
	}
	configure(adder, o)
	var builder cid.Builder = prefix
	if o.Inline {
		builder = cidutil.InlineBuilder{Builder: prefix, Limit: o.InlineLimit}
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
		content = topFolder{dir, func() { adder.SetMfsRoot(root) }}
	}
	node, err := adder.AddAllAndPin(ctx, content)
	if err != nil {
		return none, err
	}
	return path.FromCid(node.Cid()), nil
}

// configure passes the options of an add to its adder, except for the form of the CIDs.
func configure(a *coreunix.Adder, o *options.UnixfsAddSettings) {
	a.Out, a.Progress, a.Silent = o.Events, o.Progress, o.Silent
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

// dagFor returns the DAG that stores the blocks of an add.
func (u importingUnixfs) dagFor(ctx context.Context, o *options.UnixfsAddSettings) ipld.DAGService {
	if o.OnlyHash {
		nowhere := blockstore.NewBlockstore(datastore.NewNullDatastore())
		return merkledag.NewDAGService(blockservice.New(nowhere, nil))
	}
	var store blockstore.Blockstore = u.node.BaseBlocks
	if o.NoCopy || o.FsCache {
		store = u.node.Blockstore
	}
	through := u.conf.Datastore.WriteThrough.WithDefault(kuboconfig.DefaultWriteThrough)
	blocks := blockservice.New(store, u.node.Exchange, blockservice.WriteThrough(through))
	dag := u.settings.DAG(merkledag.NewDAGService(blocks))
	return syncingDAG{dag, ctx, u.node.Repo.Datastore()}
}

// syncingDAG is a DAG that kubo's adder syncs before it pins.
type syncingDAG struct {
	ipld.DAGService
	ctx   context.Context // of the request
	store datastore.Datastore
}

// Sync makes the stored blocks and references durable.
func (d syncingDAG) Sync() error {
	return errors.Join(d.store.Sync(d.ctx, blockstore.BlockPrefix),
		d.store.Sync(d.ctx, filestore.FilestorePrefix))
}

// topFolder calls restoreRoot before each of its entries is added. For a folder with a mode or a
// time, kubo's adder replaces its root with one that lacks the threshold.
type topFolder struct {
	files.Directory
	restoreRoot func()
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
