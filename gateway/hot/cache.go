package hot

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/maypok86/otter/v2"
)

const (
	// answersShare is the divisor for the part of the memory that answers may use. Nodes get the rest.
	answersShare = 16
	// fileShare is the divisor for the part of the memory that one file may use. The content of larger
	// files is read from the disk.
	fileShare = 2
	// aheadShare is the divisor for the additional memory that all requests together may use for
	// reading ahead.
	aheadShare = 8
	// minMemory is the minimum size of a cache. With less, files of an ordinary size could not be
	// read ahead.
	minMemory = 8 << 20
)

// Blocks reads blocks from any source.
type Blocks interface {
	GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error)
}

// LocalBlocks reads local blocks.
type LocalBlocks interface {
	Get(ctx context.Context, c cid.Cid) (blocks.Block, error)
}

// Options configure a cache. Blocks and Local are required.
type Options struct {
	Blocks Blocks      // all blocks that can be fetched
	Local  LocalBlocks // the local ones of them

	// Memory is the size of the cache in bytes; 0: DefaultMemory; negative: nothing is kept.
	Memory int64
	// Timeout bounds the wait for a block in the middle of an answer; 0: no limit of its own.
	Timeout time.Duration
	// Generation changes whenever more content may be denied or removed; nil: never.
	Generation func() uint64
}

// Cache keeps popular files in memory. Any goroutine may call its methods.
type Cache struct {
	o        Options
	off      bool
	nodes    *otter.Cache[cid.Cid, *Node]
	answers  *otter.Cache[Key, *Answer]
	loading  sync.Map     // of *load, by CID
	largest  int64        // largest file whose content is cached
	ahead    atomic.Int64 // bytes being read ahead
	maxAhead int64
	figures  figures

	generation atomic.Uint64 // generation of the cached content
	purging    sync.Mutex
}

// New returns a cache. It needs no Close, because it has no goroutines outside of requests.
func New(o Options) (*Cache, error) {
	off := o.Memory < 0
	if o.Memory <= 0 {
		o.Memory = DefaultMemory()
	}
	o.Memory = max(o.Memory, minMemory)
	if o.Generation == nil {
		o.Generation = func() uint64 { return 0 }
	}
	c := &Cache{o: o, off: off, largest: o.Memory / fileShare, maxAhead: o.Memory / aheadShare}
	var err error
	if c.nodes, err = newStore(o.Memory-o.Memory/answersShare,
		func(_ cid.Cid, n *Node) uint32 { return n.weight }, &c.figures.evictedNodes); err != nil {
		return nil, fmt.Errorf("make cache of nodes: %w", err)
	}
	if c.answers, err = newStore(o.Memory/answersShare, weighAnswer,
		&c.figures.evictedAnswers); err != nil {
		return nil, fmt.Errorf("make cache of answers: %w", err)
	}
	return c, nil
}

func newStore[K comparable, V any](bytes int64, weigh func(K, V) uint32,
	evicted *atomic.Uint64) (*otter.Cache[K, V], error) {
	return otter.New(&otter.Options[K, V]{
		MaximumWeight: uint64(bytes),
		Weigher:       weigh,
		// Run evictions in the calling goroutine, not in one of the cache's own.
		Executor: func(work func()) { work() },
		OnDeletion: func(e otter.DeletionEvent[K, V]) {
			if e.WasEvicted() {
				evicted.Add(1)
			}
		},
	})
}

// Generation returns the current generation. It first empties the cache if the generation has
// changed, because the content may be denied or removed.
func (c *Cache) Generation() uint64 {
	now := c.o.Generation()
	if c.generation.Load() == now {
		return now
	}
	c.purging.Lock()
	defer c.purging.Unlock()
	if c.generation.Load() != now {
		c.answers.InvalidateAll()
		c.nodes.InvalidateAll()
		c.generation.Store(now)
	}
	return now
}

// getNode returns a node. keep puts content into the cache; inner nodes are always cached.
type getNode func(ctx context.Context, id cid.Cid, keep bool) (*Node, error)

// inMemory returns a cached node.
func (c *Cache) inMemory(id cid.Cid) (*Node, bool) {
	c.Generation()
	n, ok := c.nodes.GetIfPresent(id)
	if ok {
		c.figures.nodeHits.Add(1)
	}
	return n, ok
}

// local returns a node from memory or from the local disk.
func (c *Cache) local(ctx context.Context, id cid.Cid, keep bool) (*Node, error) {
	if n, ok := c.inMemory(id); ok {
		return n, nil
	}
	return c.load(ctx, id, keep, c.o.Local.Get)
}

// Node returns a node from memory, from the disk or from another peer; see getNode for keep.
// Concurrent callers share a load, but each one waits only as long as its own context lasts.
func (c *Cache) Node(ctx context.Context, id cid.Cid, keep bool) (*Node, error) {
	for ctx.Err() == nil {
		if n, ok := c.inMemory(id); ok {
			return n, nil
		}
		mine := &load{done: make(chan struct{})}
		other, shared := c.loading.LoadOrStore(id, mine)
		if !shared {
			defer close(mine.done)
			defer c.loading.Delete(id)
			n, err := c.load(ctx, id, keep, c.o.Blocks.GetBlock)
			if ctx.Err() == nil { // otherwise the others try for themselves
				mine.node, mine.err = n, err
			}
			return n, err
		}
		select {
		case <-other.(*load).done:
			if l := other.(*load); l.node != nil || l.err != nil {
				return l.node, l.err
			}
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}

// load is a running read of a node.
type load struct {
	done chan struct{}
	node *Node
	err  error
}

// nodeWithTimeout is Node with Options.Timeout, for responses that have no other timeout.
func (c *Cache) nodeWithTimeout(ctx context.Context, id cid.Cid, keep bool) (*Node, error) {
	if c.o.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.o.Timeout)
		defer cancel()
	}
	return c.Node(ctx, id, keep)
}

func (c *Cache) load(ctx context.Context, id cid.Cid, keep bool,
	from func(context.Context, cid.Cid) (blocks.Block, error)) (*Node, error) {
	c.figures.nodeMisses.Add(1)
	generation := c.Generation()
	b, err := from(ctx, id)
	if err != nil {
		return nil, err
	}
	n := decode(b)
	if !c.off && (keep || len(n.data) == 0) {
		c.nodes.Set(id, n)
		if c.o.Generation() != generation { // the cache may have been emptied before the Set
			c.nodes.Invalidate(id)
		}
	}
	return n, nil
}
