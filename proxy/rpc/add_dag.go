package rpc

import (
	"context"
	"sync"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/filestore/posinfo"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// addDAG is the DAG of kubo's adder, for one argument of an add. The adder stores the blocks of a
// file with AddMany, whose last node is the file's root. It stores that root again with Add, and
// each folder several times. At the end it reads every file, only to tell it from the folders.
// addDAG skips the repeated writes and those reads.
type addDAG struct {
	ipld.DAGService // for reads
	queue           *addQueue

	mu       sync.Mutex
	lastFile cid.Cid
	// folders has the other nodes that came through Add, which includes shards and symbolic links.
	folders   map[cid.Cid]bool
	skipFiles bool // see endOfFolder
}

// newAddDAG returns a DAG that stores all blocks with the context of the request. Kubo stores some
// folders with context.TODO, which lacks the request's pins.Write.
func newAddDAG(ctx context.Context, to blockservice.BlockService) *addDAG {
	put := func(all []blocks.Block) error {
		if request, ok := acksOf(ctx); ok {
			request.storing.RLock()
			defer request.storing.RUnlock()
		}
		return to.AddBlocks(ctx, all)
	}
	return &addDAG{DAGService: merkledag.NewDAGService(to), queue: newAddQueue(put),
		folders: make(map[cid.Cid]bool)}
}

// Add implements ipld.DAGService.
func (d *addDAG) Add(_ context.Context, node ipld.Node) error {
	c := node.Cid()
	d.mu.Lock()
	repeated := c == d.lastFile || d.folders[c]
	if !repeated {
		d.folders[c] = true
	}
	d.mu.Unlock()
	if repeated {
		return nil
	}
	return d.store(node)
}

// AddMany implements ipld.DAGService.
func (d *addDAG) AddMany(_ context.Context, nodes []ipld.Node) error {
	if err := d.store(nodes...); err != nil || len(nodes) == 0 {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastFile = nodes[len(nodes)-1].Cid()
	return nil
}

// store queues only the encoded bytes: a leaf has its content a second time, and the adder may
// change a folder while it waits.
func (d *addDAG) store(nodes ...ipld.Node) (err error) {
	all := make([]blocks.Block, len(nodes))
	for i, node := range nodes {
		if _, isReference := node.(*posinfo.FilestoreNode); isReference {
			all[i] = node
		} else if all[i], err = blocks.NewBlockWithCid(node.RawData(), node.Cid()); err != nil {
			return err
		}
	}
	return d.queue.add(all...)
}

// endOfFolder is called when the adder has added all entries of its top folder. It links no file
// from then on, so Get returns files without their content.
func (d *addDAG) endOfFolder() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.skipFiles = true
}

// Get implements ipld.DAGService.
func (d *addDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	d.mu.Lock()
	skipped := d.skipFiles && !d.folders[c]
	d.mu.Unlock()
	if skipped {
		empty, err := blocks.NewBlockWithCid(nil, c)
		return &merkledag.RawNode{Block: empty}, err
	}
	if err := d.queue.flush(); err != nil {
		return nil, err
	}
	return d.DAGService.Get(ctx, c)
}

// GetMany implements ipld.DAGService.
func (d *addDAG) GetMany(ctx context.Context, all []cid.Cid) <-chan *ipld.NodeOption {
	_ = d.queue.flush() // the next write or the sync fails too
	return d.DAGService.GetMany(ctx, all)
}
