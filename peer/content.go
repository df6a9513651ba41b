package peer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/ahead"
	"github.com/underlay/underlay/peer/ipfs"
)

// storing stores blocks on this peer's node, and returns their roots. Blocks below them may be on
// other members.
type storing = func(context.Context, ipld.DAGService) ([]api.Cid, error)

// Keep is Pinset.CommitUses for the content that store returns. store may be nil if there is no
// content. Keep returns when enough peers hold it.
func (a API) Keep(ctx context.Context, owner string, store storing,
	decide func(context.Context) ([]records.Use, []pinset.Op, error)) error {
	await, err := a.exchange(ctx, owner, store, decide)
	if err != nil {
		return err
	}
	return await(ctx)
}

func (a API) exchange(ctx context.Context, owner string, store storing,
	decide func(context.Context) ([]records.Use, []pinset.Op, error)) (
	await func(context.Context) error, err error) {
	if store == nil {
		return a.CommitUses(ctx, owner, nil, nil, decide)
	}
	lock := a.peer.node.Blockstore.PinLock(ctx)
	defer func() { lock.Unlock(ctx) }()
	ctx, end := a.peer.ahead.Begin(ctx)
	defer end()
	roots, err := a.storeYielding(ctx, lock, store)
	if err != nil {
		return nil, err
	}
	return a.CommitUses(ctx, owner, roots, func(ctx context.Context) (resume func()) {
		lock.Unlock(ctx)
		return func() { lock = a.peer.node.Blockstore.PinLock(ctx) }
	}, decide)
}

// storeYielding runs store, which may take hours, and lets collections pass its pin lock meanwhile.
func (a API) storeYielding(ctx context.Context, lock blockstore.Unlocker,
	store storing) ([]api.Cid, error) {
	resume := ipfs.Yield(ctx, lock)
	defer resume()
	return store(ctx, a.peer.node.DAG)
}

// Stage protects store's single root from garbage collection until release is called.
func (a API) Stage(ctx context.Context, store storing) (release func(), err error) {
	lock := a.peer.node.Blockstore.PinLock(ctx)
	defer lock.Unlock(ctx)
	roots, err := a.storeYielding(ctx, lock, store)
	if err != nil {
		return nil, err
	}
	return a.peer.pins.HoldPart(roots[0].Cid), nil
}

func (p *Peer) openAhead(context.Context) error {
	exchange, err := ipfs.Members(p.node)
	if err != nil {
		return err
	}
	p.ahead = ahead.New(ahead.Options{Offer: exchange.Offer,
		Blocks: p.node.Blockstore, Members: p.others.Blocks(), Transport: p.Transport(),
		Holders: func(ctx context.Context) ([]peer.ID, error) {
			holders, err := p.pinset.Place(ctx, api.PinOptions{})
			return p.earlyHolders(holders), err
		},
		NearlyFull: p.keeper.NearlyFull,
	})
	return nil
}

// earlyHolders selects the holders that fetch an upload while it runs. It takes only as many as an
// acknowledgement needs, because more of them would slow it down.
func (p *Peer) earlyHolders(holders []peer.ID) []peer.ID {
	needed := p.tuning.Load().AckReplicas - 1
	others := slices.DeleteFunc(slices.Clone(holders),
		func(id peer.ID) bool { return id == p.ID() || !p.others.Connected(id) })
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return others[:max(0, min(needed, len(others)))]
}

// Uploads returns the store for the blocks of an upload, which is this peer's node. The holders
// fetch blocks that are stored with the returned context while the upload runs. No collection
// removes them before release is called. The caller calls stored before it pins them.
func (a API) Uploads(ctx context.Context,
	holders []peer.ID) (_ context.Context, to ipld.DAGService, stored, release func()) {
	node, spread := a.peer.node, *a.peer.ahead
	spread.Holders = func(context.Context) ([]peer.ID, error) {
		return a.peer.earlyHolders(holders), nil
	}
	lock := node.Blockstore.PinLock(ctx)
	ctx, end := spread.Begin(ctx)
	return ctx, node.DAG, ipfs.Yield(ctx, lock), sync.OnceFunc(func() {
		end()
		lock.Unlock(ctx)
	})
}

// graftTimeout limits the wait for folders that only other members hold.
const graftTimeout = 20 * time.Second

// Graft stores a copy of the folder root with child placed at a path such as /a/b; cid.Undef
// removes that entry. The copy is safe from garbage collection until release is called.
func (a API) Graft(ctx context.Context, root cid.Cid, path string,
	child cid.Cid) (_ cid.Cid, release func(), err error) {
	defer a.peer.node.Blockstore.PinLock(ctx).Unlock(ctx)
	ctx, cancel := context.WithTimeout(ctx, graftTimeout)
	defer cancel()
	folder, err := a.peer.node.DAG.Get(ctx, root)
	if err == nil {
		folder, err = graft(ctx, a.peer.node.DAG, folder, strings.TrimPrefix(path, "/"), child)
	}
	if err != nil {
		return cid.Undef, nil, fmt.Errorf("change %s in %s: %w", path, root, err)
	}
	return folder.Cid(), a.peer.pins.HoldPart(folder.Cid()), nil
}

func graft(ctx context.Context, dag ipld.DAGService, folder ipld.Node, path string,
	child cid.Cid) (ipld.Node, error) {
	dir, err := uio.NewDirectoryFromNode(dag, folder)
	if err != nil {
		return nil, err
	}
	if folder.Cid().Prefix().MhType == multihash.IDENTITY { // such a CID has room for few entries
		dir.SetCidBuilder(cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.SHA2_256})
	}
	var entry ipld.Node
	name, rest, deeper := strings.Cut(path, "/")
	switch {
	case deeper:
		if entry, err = dir.Find(ctx, name); err == nil {
			entry, err = graft(ctx, dag, entry, rest, child)
		}
	case child.Defined():
		entry, err = dag.Get(ctx, child)
	default:
		err = dir.RemoveChild(ctx, name)
	}
	if err == nil && entry != nil {
		err = dir.AddChild(ctx, name, entry)
	}
	if err == nil {
		folder, err = dir.GetNode()
	}
	if err != nil {
		return nil, err
	}
	return folder, dag.Add(ctx, folder)
}

// Describe returns the size and the kind of the content below a CID. The kind is "file", "folder",
// "website" for a folder with an index.html, or "data". Describe reads only the root block, and
// known is false if that is not on this peer.
func (a API) Describe(ctx context.Context, c api.Cid) (bytes uint64, kind string, known bool) {
	block, err := a.peer.node.Blockstore.Get(ctx, c.Cid)
	if err != nil {
		return 0, "", false
	}
	switch c.Cid.Type() {
	case cid.Raw:
		return uint64(len(block.RawData())), "file", true
	case cid.DagProtobuf:
		return describeUnixFS(block)
	}
	return 0, "data", true // its links contain no sizes
}

func describeUnixFS(block blocks.Block) (bytes uint64, kind string, known bool) {
	root, err := merkledag.DecodeProtobufBlock(block)
	if err != nil {
		return 0, "", false
	}
	if bytes, err = root.Size(); err != nil {
		return 0, "", false
	}
	node, err := unixfs.ExtractFSNode(root)
	if err != nil {
		return bytes, "data", true
	}
	if node.IsDir() {
		for _, link := range root.Links() {
			if link.Name == "index.html" {
				return bytes, "website", true
			}
		}
		return bytes, "folder", true
	}
	if node.Type() != unixfs.TFile && node.Type() != unixfs.TRaw {
		return bytes, "data", true
	}
	return node.FileSize(), "file", true
}
