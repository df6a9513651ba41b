package files

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// blockPatience bounds the wait of an operation for one block, because all other changes wait too.
const blockPatience = 20 * time.Second

// changing returns the DAG for an operation. noteFailure receives the errors that must end the
// operation, because mfs does not return all of them.
func (f *Files) changing(noteFailure func(error)) ipld.DAGService {
	return impatientDAG{detachedDAG{f.opts.Node.DAG, noteFailure}, f.patience}
}

// detachedDAG keeps storing nodes after a root's context is cancelled, because closing a root
// writes nodes.
type detachedDAG struct {
	ipld.DAGService
	noteFailure func(error)
}

// Add implements ipld.DAGService.
func (d detachedDAG) Add(ctx context.Context, node ipld.Node) error {
	return d.noted(d.DAGService.Add(context.WithoutCancel(forStoring(ctx, node)), node))
}

// AddMany implements ipld.DAGService.
func (d detachedDAG) AddMany(ctx context.Context, nodes []ipld.Node) error {
	return d.noted(d.DAGService.AddMany(context.WithoutCancel(ctx), nodes))
}

func (d detachedDAG) noted(err error) error {
	if err != nil {
		d.noteFailure(err)
	}
	return err
}

// impatientDAG fails a read with errSlow when no block arrives within its patience.
type impatientDAG struct {
	detachedDAG
	patience time.Duration
}

// Get implements ipld.DAGService.
func (d impatientDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, d.patience, errSlow)
	defer cancel()
	node, err := d.DAGService.Get(ctx, c)
	if err != nil && errors.Is(context.Cause(ctx), errSlow) {
		err = d.noted(fmt.Errorf("read block %s: %w", c, errSlow))
	}
	return node, err
}

// GetMany implements ipld.DAGService. Its goroutine ends with the reads or with ctx.
func (d impatientDAG) GetMany(ctx context.Context, cids []cid.Cid) <-chan *ipld.NodeOption {
	out := make(chan *ipld.NodeOption, len(cids))
	go func() {
		defer close(out)
		reading, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		idle := time.AfterFunc(d.patience, func() { cancel(d.noted(errSlow)) })
		defer idle.Stop()
		for result := range d.DAGService.GetMany(reading, cids) {
			idle.Reset(d.patience)
			_ = syncs.Send(ctx, out, result) // the reads end with ctx too
		}
	}()
	return out
}

// onceDAG skips the repeated writes of an operation. For a new folder inside another, mfs writes
// five directories about a dozen times.
type onceDAG struct {
	ipld.DAGService
	// stored is nil unless the operation holds the pin lock, which keeps those blocks in the store.
	stored *atomic.Pointer[dags.Recent]
}

// Add implements ipld.DAGService.
func (d onceDAG) Add(ctx context.Context, node ipld.Node) error {
	store := func() error { return d.DAGService.Add(ctx, node) }
	if stored := d.stored.Load(); stored != nil && dags.IsDirectory(node) {
		return stored.Once(node.Cid(), store)
	}
	return store()
}
