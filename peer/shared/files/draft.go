package files

import (
	"context"
	"slices"
	"sync"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/verifcid"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer/ipfs"
	stored "github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/shared/files/sparse"
)

// maxDraftBytes bounds the folders that a draft keeps in memory.
const maxDraftBytes = 4 << 20

// draft is the DAG of a root that one operation has to itself. It keeps folders in memory, because
// mfs adds many versions of each, and only the last ones belong to the new tree. The blocks of
// files are stored at once. Any goroutine may use it.
type draft struct {
	ipld.DAGService
	tree   *sparse.Tree
	blocks blockservice.BlockService

	mu      sync.Mutex
	folders map[cid.Cid]blocks.Block // not stored yet
	bytes   int                      // of folders
}

// openSparse returns a tree for the given paths. It waits for no block: mfs reads the missing and
// the cold folders, and reports the denied ones.
func (f *Files) openSparse(ctx context.Context, conf *kuboconfig.Config, root cid.Cid,
	paths []string) *sparse.Tree {
	allowed := ipfs.DenylistsOf(f.opts.Node).Store(f.opts.Node.Blockstore)
	return sparse.Open(stored.WithoutCold(ctx), allowed, conf, root, paths)
}

func (f *Files) newDraft(tree *sparse.Tree) *draft {
	return &draft{DAGService: tree.DAG(f.opts.Node.DAG), tree: tree, blocks: f.opts.Node.Blocks,
		folders: make(map[cid.Cid]blocks.Block)}
}

// Add implements ipld.DAGService.
func (d *draft) Add(ctx context.Context, node ipld.Node) error {
	if !dags.IsDirectory(node) {
		return d.DAGService.Add(ctx, node)
	}
	if err := verifcid.ValidateCid(verifcid.DefaultAllowlist, node.Cid()); err != nil {
		return err
	}
	block, err := blocks.NewBlockWithCid(node.RawData(), node.Cid()) // mfs goes on changing node
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.folders[block.Cid()] == nil {
		d.folders[block.Cid()] = block
		d.bytes += len(block.RawData())
	}
	if d.bytes > maxDraftBytes {
		return d.storeAll(ctx)
	}
	return nil
}

// Get implements ipld.DAGService.
func (d *draft) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if block := d.folder(c); block != nil {
		return merkledag.DecodeProtobufBlock(block)
	}
	return d.DAGService.Get(ctx, c)
}

// GetMany implements ipld.DAGService.
func (d *draft) GetMany(ctx context.Context, cids []cid.Cid) <-chan *ipld.NodeOption {
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.ContainsFunc(cids, func(c cid.Cid) bool { return d.folders[c] != nil }) {
		if err := d.storeAll(ctx); err != nil {
			failure := make(chan *ipld.NodeOption, 1)
			failure <- &ipld.NodeOption{Err: err}
			close(failure)
			return failure
		}
	}
	return d.DAGService.GetMany(ctx, cids)
}

func (d *draft) folder(c cid.Cid) blocks.Block {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.folders[c]
}

// storeAll stores and forgets all folders. No stored folder may link to one in memory, because
// complete would not find that. The caller holds the mutex.
func (d *draft) storeAll(ctx context.Context) error {
	for _, block := range d.folders {
		if err := d.store(ctx, block); err != nil {
			return err
		}
	}
	clear(d.folders)
	d.bytes = 0
	return nil
}

// store stores one folder, also on a full peer. In a batch, kubo's denylists would drop a denied
// block without an error.
func (d *draft) store(ctx context.Context, folder blocks.Block) error {
	return d.blocks.AddBlock(stored.WithOvershoot(ctx), folder)
}

// complete stores the folders of the tree below the operation's top folder, in their whole form.
func (d *draft) complete(ctx context.Context, top ipld.Node) (*sparse.Change, error) {
	change, merged, err := d.tree.Merge(ctx, d, top)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, block := range merged {
		d.folders[block.Cid()] = block
	}
	unstored := func(c cid.Cid) bool { return d.folders[c] != nil }
	return change, dags.Walk(ctx, change.To, unstored, func(c cid.Cid) ([]cid.Cid, error) {
		block := d.folders[c]
		if err := d.store(ctx, block); err != nil {
			return nil, err
		}
		delete(d.folders, c)
		if links, wasSparse := change.Links[c]; wasSparse {
			return links, nil
		}
		return dags.DecodeLinks(block)
	})
}
