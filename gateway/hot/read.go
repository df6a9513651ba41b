package hot

import (
	"context"
	"sort"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/ordered"
)

// Part is a range of a file.
type Part struct {
	Root               cid.Cid
	Size, From, Length int64
	Local              bool // fail unless the first bytes are on this peer
	timed              bool // Options.Timeout applies to each block
}

// Read passes a part of a file to a function, piece by piece, until the function fails. The
// function must not change the pieces. Read needs only the blocks of the part and their ancestors.
func (c *Cache) Read(ctx context.Context, p Part, to func([]byte) error) error {
	if data, ok := c.inOneNode(p); ok {
		return to(data)
	}
	if c.background {
		c.slow.mark(ctx, p.Root)
	}
	source := &partSource{cache: c, root: p.Root, keep: p.Size <= c.largestFile,
		timed: p.Local || p.timed, tentative: p.Local}
	o := ordered.Options{Source: source, Limits: &c.readAhead, Paused: source.paused}
	r := ordered.Open(ctx, o, []ordered.Child{{Cid: p.Root, End: p.Size}}, p.From, p.Length)
	defer r.Close()
	for r.Left() > 0 {
		piece, err := r.Next()
		if err != nil {
			return err
		}
		if source.tentative { // no other goroutine runs yet
			source.tentative = false
		}
		if err := to(piece.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// partSource supplies the nodes for one call of Read.
type partSource struct {
	cache       *Cache
	root        cid.Cid
	keep, timed bool
	tentative   bool // the read fails for lack of a local block, so it reads nothing ahead yet
}

func (s *partSource) paused() bool { return s.tentative || s.cache.slow.has(s.root) }

// Local implements ordered.Source.
func (s *partSource) Local(_ context.Context, id cid.Cid, _ int64) (*ordered.Node, bool) {
	n, ok := s.cache.inMemory(id)
	if !ok {
		return nil, false
	}
	return &n.Node, true
}

// Fetch implements ordered.Source.
func (s *partSource) Fetch(ctx context.Context, id cid.Cid) (_ *ordered.Node, err error) {
	var n *Node
	switch c := s.cache; {
	case s.tentative:
		n, err = c.load(ctx, id, s.keep, c.o.Local)
	case s.timed:
		n, err = c.nodeWithTimeout(ctx, id, s.keep)
	default:
		n, err = c.Node(ctx, id, s.keep)
	}
	if err != nil {
		return nil, err
	}
	return &n.Node, nil
}

// inOneNode returns a part without an allocation, if one node in memory has all of it.
func (c *Cache) inOneNode(p Part) ([]byte, bool) {
	for {
		n, ok := c.inMemory(p.Root)
		if !ok || n.Damaged || n.Size != p.Size {
			return nil, false
		}
		end := p.From + p.Length
		if end <= int64(len(n.Data)) {
			return n.Data[p.From:end], true
		}
		last := sort.Search(len(n.Children), func(i int) bool { return n.Children[i].End >= end })
		var from int64
		if last > 0 {
			from = n.Children[last-1].End
		}
		if from > p.From {
			return nil, false
		}
		p.Root = n.Children[last].Cid
		p.Size = n.Children[last].End - from
		p.From -= from
	}
}

// inMemory returns a cached node.
func (c *Cache) inMemory(id cid.Cid) (*Node, bool) {
	c.Generation()
	return c.nodes.get(id)
}

// Node returns a node from memory, from the disk or from another peer. keep puts content into the
// cache; inner nodes are always cached.
//
// Concurrent callers share a load, but each one waits only as long as its own context lasts.
func (c *Cache) Node(ctx context.Context, id cid.Cid, keep bool) (*Node, error) {
	if c.background {
		return c.load(ctx, id, keep, c.o.Fetch)
	}
	return c.nodes.getOrLoad(ctx, id, func() (*Node, bool) { return c.inMemory(id) },
		func() (*Node, error) { return c.load(ctx, id, keep, c.o.Fetch) })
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

func (c *Cache) load(ctx context.Context, id cid.Cid, keep bool, from getBlock) (*Node, error) {
	c.nodes.misses.Add(1)
	generation := c.Generation()
	b, err := from(ctx, id)
	if err != nil {
		return nil, err
	}
	n := decode(b)
	if !c.disabled && (keep || len(n.Data) == 0) {
		c.nodes.put(id, n, generation, c.o.Generation)
	}
	return n, nil
}
