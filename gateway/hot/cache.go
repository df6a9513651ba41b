package hot

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/internal/memory"
	"github.com/underlay/underlay/internal/ordered"
)

const (
	// responsesShare is the divisor for the share of memory that responses may use.
	responsesShare = 16
	// compressedShare is the divisor for the share of compressed files. Nodes get the rest.
	compressedShare = 4
	// fileShare is the divisor for the share of memory that one file may use. The content of larger
	// files is read from the disk.
	fileShare = 2
	// readAheadShare is the divisor for the additional memory that all requests together may use for
	// reading ahead.
	readAheadShare = 8
	// readAheadWindow is the maximum number of bytes that a request reads ahead. With
	// Options.Distant it grows up to widestWindow.
	readAheadWindow, widestWindow = 4 << 20, 12 << 20
	// minMemory is the minimum size of a cache. With less, files of an ordinary size could not be
	// read ahead.
	minMemory = 8 << 20
)

// Options configure a cache.
type Options struct {
	Fetch getBlock // from the disk, or failing that from other peers
	Local getBlock // from the disk only
	// Distant says that stored blocks may take a request to a bucket, so streams read further ahead.
	Distant bool

	// Memory is the size of the cache in bytes; 0: defaultMemory; negative: nothing is cached.
	Memory int64
	// Timeout bounds the wait for a block in the middle of a response, or of a file that is being
	// compressed; 0: no limit of its own.
	Timeout time.Duration
	// Generation changes whenever more content may be denied or removed.
	Generation func() uint64
	// Background runs the work of Compress.
	Background *limits.Background
}

type getBlock = func(context.Context, cid.Cid) (blocks.Block, error)

// Cache keeps popular files in memory. Any goroutine may call its methods.
type Cache struct {
	*cacheState
	background bool // see ForBackground
}

// cacheState is shared by the views of a cache.
type cacheState struct {
	o           Options
	disabled    bool
	nodes       *store[cid.Cid, *Node]
	responses   *store[Key, *Response]
	rules       *store[RulesFile, *Rules]
	largestFile int64 // largest file whose content is cached
	readAhead   ordered.Limits
	slow        slowFiles

	compressed  *store[Compression, []byte]
	largestCopy int64         // largest compressed file
	compressing chan struct{} // has one value for each file that is being compressed
	pendingMu   sync.Mutex
	pending     map[Compression]*pendingCopy

	generation atomic.Uint64 // generation of the cached content
	purging    sync.Mutex
}

// New returns a cache. It needs no Close, because its goroutines belong to requests or to
// Options.Background.
func New(o Options) *Cache {
	off := o.Memory < 0
	if o.Memory <= 0 {
		o.Memory = defaultMemory()
	}
	o.Memory = max(o.Memory, minMemory)
	forResponses, forCompressed := o.Memory/responsesShare, o.Memory/compressedShare
	forNodes := o.Memory - forResponses - forCompressed
	s := &cacheState{o: o, disabled: off, largestFile: o.Memory / fileShare,
		readAhead: ordered.Limits{Window: readAheadWindow, Shared: o.Memory / readAheadShare},
		nodes:     newStore(forNodes, func(_ cid.Cid, n *Node) uint32 { return n.weight }),
		responses: newStore(forResponses, weighResponse),
		rules:     newStore(rulesMemory, func(_ RulesFile, r *Rules) uint32 { return r.weight }),
		compressed: newStore(forCompressed, func(_ Compression, body []byte) uint32 {
			return uint32(nodeOverhead + len(body))
		}),
		largestCopy: forCompressed / fileShare, compressing: make(chan struct{}, maxCompressing),
		pending: make(map[Compression]*pendingCopy)}
	if o.Distant {
		s.readAhead.Widest = widestWindow
	}
	return &Cache{cacheState: s}
}

// defaultMemory returns a sixteenth of the process's memory limit, or of the machine's memory if
// there is no limit, but at most 1 GiB.
func defaultMemory() int64 { return min(memory.Limit()/16, 1<<30) }

// Stats describe one part of a cache.
type Stats struct{ Hits, Misses, Evictions, Bytes, Entries uint64 }

// Stats returns the statistics of all parts, by name.
func (c *Cache) Stats() map[string]Stats {
	return map[string]Stats{"answers": c.responses.stats(), "nodes": c.nodes.stats(),
		"compressed": c.compressed.stats(), "rules": c.rules.stats()}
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
		c.responses.InvalidateAll()
		c.nodes.InvalidateAll()
		c.compressed.InvalidateAll()
		c.rules.InvalidateAll()
		c.generation.Store(now)
	}
	return now
}
