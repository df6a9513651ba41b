package blockhash

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
)

// batchTimeout bounds the time for which a block waits for those of other workers.
const batchTimeout = 50 * time.Millisecond

// Group lets the concurrent workers of one job hash their blocks together. A worker with a large
// block waits until the lanes are full or all workers wait, but no longer than 50 ms. The zero
// value is ready for use.
type Group struct {
	mu      sync.Mutex
	workers int
	open    *batch // nil: no worker waits for others
}

// batch is blocks that are hashed together, by the worker that has brought the first.
type batch struct {
	blocks  []Block
	closed  chan struct{} // closed when it takes no more blocks
	hashed  chan struct{} // closed when matches is set
	matches []bool
}

// The group travels in a context, because boxo's block service is between a worker and the code
// that checks its block.
type groupKey struct{}

// Join adds a worker, which passes the returned context to [Matches] and finally calls leave.
func (g *Group) Join(ctx context.Context) (_ context.Context, leave func()) {
	g.addWorkers(1)
	return context.WithValue(ctx, groupKey{}, g), func() { g.addWorkers(-1) }
}

// LeaveGroup takes the worker of ctx out of its group until rejoin is called, so that the others do
// not wait while it does something slow. With the returned context it does not wait for them
// either.
func LeaveGroup(ctx context.Context) (_ context.Context, rejoin func()) {
	g, joined := ctx.Value(groupKey{}).(*Group)
	if !joined {
		return ctx, func() {}
	}
	g.addWorkers(-1)
	return context.WithValue(ctx, groupKey{}, nil), func() { g.addWorkers(1) }
}

func (g *Group) addWorkers(n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.workers += n
	g.closeIfComplete()
}

// closeIfComplete closes the open batch if no more blocks can join it. The caller holds mu.
func (g *Group) closeIfComplete() {
	if g.open != nil && len(g.open.blocks) >= min(Lanes, g.workers) {
		close(g.open.closed)
		g.open = nil
	}
}

// Matches reports whether data hashes to a CID. If ctx comes from [Group.Join], it may wait for the
// blocks of other workers.
func Matches(ctx context.Context, c cid.Cid, data []byte) bool {
	b := Block{c, data}
	if len(data) >= MinBytes && b.fitsLane() && UsesLanes() {
		if g, joined := ctx.Value(groupKey{}).(*Group); joined {
			return g.matches(b)
		}
	}
	return b.matches()
}

func (g *Group) matches(b Block) bool {
	together, i := g.add(b)
	if i == 0 {
		g.awaitOthers(together)
		together.matches = MatchAll(together.blocks)
		close(together.hashed)
	}
	<-together.hashed
	return together.matches[i]
}

// add returns the batch that has taken a block, and the block's index.
func (g *Group) add(b Block) (*batch, int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open == nil {
		g.open = &batch{closed: make(chan struct{}), hashed: make(chan struct{})}
	}
	open := g.open
	open.blocks = append(open.blocks, b)
	g.closeIfComplete()
	return open, len(open.blocks) - 1
}

// awaitOthers returns when a batch takes no more blocks.
func (g *Group) awaitOthers(b *batch) {
	select {
	case <-b.closed:
	case <-time.After(batchTimeout):
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.open == b {
			g.open = nil
		}
	}
}
