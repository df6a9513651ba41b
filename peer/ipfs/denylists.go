package ipfs

import (
	"context"

	"github.com/ipfs-shipyard/nopfs"
	nopfsipfs "github.com/ipfs-shipyard/nopfs/ipfs"
	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"go.uber.org/fx"
)

// Denylists are kubo's own denylists. Kubo applies them in a node's block service, path resolvers
// and name system, so a replacement for one of these must apply them again. The nil value has no
// lists, and costs nothing. Any goroutine may use it.
type Denylists struct{ blocker *nopfs.Blocker }

// DenylistsOf returns the lists of a node or of its copy, or nil if it has started without any.
func DenylistsOf(node *core.IpfsNode) *Denylists {
	denying, _ := node.Blocks.(denyingBlocks)
	return denying.lists
}

// kuboBlocker receives the lists from fx. Blocker is nil if kubo's plugin is turned off.
type kuboBlocker struct {
	fx.In
	Blocker *nopfs.Blocker `optional:"true"`
	Repo    nodeRepo
}

func keepDenylists(from kuboBlocker) { from.Repo.denylists.blocker = from.Blocker }

// install makes a new node carry its lists. Kubo looks for files only at its start.
func (d *Denylists) install(node *core.IpfsNode) {
	if d.blocker == nil || len(d.blocker.Denylists) == 0 {
		return
	}
	node.Blocks = denyingBlocks{node.Blocks, d}
	node.UnixFSPathResolver = denyingResolver{node.UnixFSPathResolver, d}
	node.IPLDPathResolver = denyingResolver{node.IPLDPathResolver, d}
}

// extend adds the lists to a function that names denied blocks, unless that is nil. The result may
// be called once the node has started.
func (d *Denylists) extend(denies func(cid.Cid) bool) func(cid.Cid) bool {
	if denies == nil {
		return nil
	}
	return func(c cid.Cid) bool {
		return denies(c) || d.blocker != nil && len(d.blocker.Denylists) > 0 &&
			d.blocker.IsCidBlocked(c).Status == nopfs.StatusBlocked
	}
}

// CheckPath returns kubo's error if a path or its name is denied.
func (d *Denylists) CheckPath(p path.Path) error {
	if d == nil {
		return nil
	}
	return refusalOf(d.blocker.IsPathBlocked(p))
}

func refusalOf(verdict nopfs.StatusResponse) error {
	if err := verdict.ToError(); err != nil { // a nil pointer must not become an error
		return err
	}
	return nil
}

// Blocks applies the lists to a block service, as kubo does to its own. Sessions bypass them.
func (d *Denylists) Blocks(service blockservice.BlockService) blockservice.BlockService {
	if d == nil {
		return service
	}
	return denyingBlocks{nopfsipfs.WrapBlockService(service, d.blocker), d}
}

// denyingBlocks is a block service that applies lists.
type denyingBlocks struct {
	blockservice.BlockService
	lists *Denylists
}

// Store returns a blockstore that refuses to read denied blocks.
func (d *Denylists) Store(store blockstore.GCBlockstore) blockstore.GCBlockstore {
	if d == nil {
		return store
	}
	return denyingStore{store, d}
}

type denyingStore struct {
	blockstore.GCBlockstore
	lists *Denylists
}

// Get implements blockstore.Blockstore.
func (s denyingStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := refusalOf(s.lists.blocker.IsCidBlocked(c)); err != nil {
		return nil, err
	}
	return s.GCBlockstore.Get(ctx, c)
}

// denyingResolver refuses a path that leads to a denied CID. Kubo checks only the text of a path,
// and then reads the block past its lists if the command is offline or uses a session.
type denyingResolver struct {
	resolver.Resolver
	lists *Denylists
}

// ResolveToLastNode implements resolver.Resolver.
func (r denyingResolver) ResolveToLastNode(ctx context.Context,
	p path.ImmutablePath) (cid.Cid, []string, error) {
	c, rest, err := r.Resolver.ResolveToLastNode(ctx, p)
	if err == nil && c != p.RootCid() {
		err = refusalOf(r.lists.blocker.IsCidBlocked(c))
	}
	if err != nil {
		return cid.Undef, nil, err
	}
	return c, rest, nil
}
