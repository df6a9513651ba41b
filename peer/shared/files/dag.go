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
)

// blockTimeout bounds the wait of an operation for one block, because all other changes wait too.
const blockTimeout = 20 * time.Second

// operationDAG returns the DAG for an operation. noteFailure receives the errors that must end the
// operation, because mfs does not return all of them.
func (f *Files) operationDAG(below ipld.DAGService, noteFailure func(error)) ipld.DAGService {
	return timeoutDAG{detachedDAG{below, noteFailure}, f.timeout}
}

// DAG returns the DAG for the work that an operation does beside its root. Its caller must check
// all errors.
func (f *Files) DAG() ipld.DAGService { return f.operationDAG(f.opts.Node.DAG, func(error) {}) }

// interruptibleDAG fails the writes of an operation once its root's context has ended. Boxo stores
// the nodes of a file without a context, so only that failure stops a long write.
type interruptibleDAG struct {
	ipld.DAGService
	rootCtx context.Context
	// inOperation is false while the root is being closed, which must still store nodes.
	inOperation *atomic.Bool
}

// Add implements ipld.DAGService.
func (d interruptibleDAG) Add(ctx context.Context, node ipld.Node) error {
	if !d.inOperation.Load() {
		return d.DAGService.Add(ctx, node)
	}
	if err := d.rootCtx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx) // a write to a full disk waits for space
	defer cancel()
	defer context.AfterFunc(d.rootCtx, cancel)()
	return d.DAGService.Add(ctx, node)
}

// detachedDAG keeps storing nodes after a root's context is cancelled, because closing a root
// writes nodes.
type detachedDAG struct {
	ipld.DAGService
	noteFailure func(error)
}

// Add implements ipld.DAGService.
func (d detachedDAG) Add(ctx context.Context, node ipld.Node) error {
	return d.report(d.DAGService.Add(context.WithoutCancel(forStoring(ctx, node)), node))
}

// AddMany implements ipld.DAGService.
func (d detachedDAG) AddMany(ctx context.Context, nodes []ipld.Node) error {
	return d.report(d.DAGService.AddMany(context.WithoutCancel(ctx), nodes))
}

func (d detachedDAG) report(err error) error {
	if err != nil {
		d.noteFailure(err)
	}
	return err
}

// timeoutDAG fails a read with errBlockTimeout when no block arrives within its timeout.
type timeoutDAG struct {
	detachedDAG
	timeout time.Duration
}

// Get implements ipld.DAGService.
func (d timeoutDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, d.timeout, errBlockTimeout)
	defer cancel()
	node, err := d.DAGService.Get(ctx, c)
	if err != nil && errors.Is(context.Cause(ctx), errBlockTimeout) {
		err = d.report(fmt.Errorf("read block %s: %w", c, errBlockTimeout))
	}
	return node, err
}

// GetMany implements ipld.DAGService. Its goroutine ends with the reads or with ctx.
func (d timeoutDAG) GetMany(ctx context.Context, cids []cid.Cid) <-chan *ipld.NodeOption {
	out := make(chan *ipld.NodeOption, len(cids))
	go func() {
		defer close(out)
		reading, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		idle := time.AfterFunc(d.timeout, func() { cancel(d.report(errBlockTimeout)) })
		defer idle.Stop()
		for result := range d.DAGService.GetMany(reading, cids) {
			idle.Reset(d.timeout)
			_ = syncs.Send(ctx, out, result) // the reads end with ctx too
		}
	}()
	return out
}
