package hot

import (
	"context"
	"sort"

	"github.com/ipfs/go-cid"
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
	s := c.open(ctx, p)
	defer s.close()
	if p.Local || p.timed {
		s.get, s.getNext = c.nodeWithTimeout, c.nodeWithTimeout
	}
	if p.Local {
		s.getNext, s.tentative = c.local, true
	}
	for left := p.Length; left > 0; s.getNext, s.tentative = s.get, false {
		piece, err := s.next()
		if err != nil {
			return err
		}
		piece = piece[:min(int64(len(piece)), left)]
		if err := to(piece); err != nil {
			return err
		}
		left -= int64(len(piece))
	}
	return nil
}

// inOneNode returns a part without an allocation, if one node in memory has all of it.
func (c *Cache) inOneNode(p Part) ([]byte, bool) {
	for {
		n, ok := c.inMemory(p.Root)
		if !ok || n.damaged || n.Size != p.Size {
			return nil, false
		}
		end := p.From + p.Length
		if end <= int64(len(n.data)) {
			return n.data[p.From:end], true
		}
		it := item{node: n,
			next: sort.Search(len(n.children), func(i int) bool { return n.children[i].end >= end })}
		last := it.child()
		if last.from > p.From {
			return nil, false
		}
		p.Root = last.cid
		p.Size = last.to - last.from
		p.From -= last.from
	}
}

// getNode returns a node. keep puts content into the cache; inner nodes are always cached.
type getNode func(ctx context.Context, id cid.Cid, keep bool) (*Node, error)

// inMemory returns a cached node.
func (c *Cache) inMemory(id cid.Cid) (*Node, bool) {
	c.Generation()
	return c.nodes.get(id)
}

// local returns a node from memory or from the local disk.
func (c *Cache) local(ctx context.Context, id cid.Cid, keep bool) (*Node, error) {
	if n, ok := c.inMemory(id); ok {
		return n, nil
	}
	return c.load(ctx, id, keep, c.o.Local)
}

// Node returns a node from memory, from the disk or from another peer; see getNode for keep.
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
	if !c.disabled && (keep || len(n.data) == 0) {
		c.nodes.put(id, n, generation, c.o.Generation)
	}
	return n, nil
}
