package hot

import (
	"context"
	"io"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/request"
)

const (
	// readAheadWindow is the maximum number of bytes that a request reads ahead. With
	// Options.Distant it grows up to widestWindow.
	readAheadWindow, widestWindow = 4 << 20, 12 << 20
	// The window grows after a wait above longWait, and shrinks after a read above slowRead.
	longWait, slowRead = 5 * time.Millisecond, time.Second
	// largestBlock is the largest part of a file that can be a single block.
	largestBlock = 2 << 20
	// innerSize is the assumed size of an inner node.
	innerSize = 16 << 10
)

// stream reads a file in order from any position. It reads ahead when content is not in memory.
// Only one goroutine may use it.
type stream struct {
	cache          *Cache
	root           cid.Cid
	get            getNode // for parts read ahead
	getNext        getNode // for the next part
	keep           bool
	tentative      bool  // it may fail for lack of a local block, so it reads nothing ahead yet
	offset         int64 // the next byte
	readAheadEnd   int64 // reading ahead ends here
	queue          []item
	readAheadBytes int64 // bytes being read ahead
	widened        int64 // bytes by which the window has grown

	ctx     context.Context
	cancel  context.CancelFunc // nil: nothing was read ahead yet
	reading sync.WaitGroup
}

// item is the next piece of a stream: a part of the file, or the remaining children of a node.
// Children become parts only when they are needed, because a range needs few of them.
type item struct {
	part *part
	node *Node // its children follow, from next on; nil: the item is a part
	base int64 // position of the node in the file
	next int
}

// part is the piece of a file below one node.
type part struct {
	cid      cid.Cid
	from, to int64         // position in the file
	done     chan struct{} // closed when node or err is set; nil: it is not read ahead
	node     *Node
	err      error
	took     time.Duration // to read it ahead
}

// memoryCost returns the memory needed to read the part ahead.
func (p *part) memoryCost() int64 {
	if size := p.to - p.from; size <= largestBlock {
		return size
	}
	return innerSize
}

// open returns a stream that begins with a part. Read-ahead stops at the end of the part; reading
// may continue. The caller must call close.
func (c *Cache) open(ctx context.Context, p Part) *stream {
	if c.background {
		c.slow.mark(ctx, p.Root)
	}
	get := c.Node
	return &stream{
		cache: c, root: p.Root, get: get, getNext: get, keep: p.Size <= c.largestFile, offset: p.From,
		readAheadEnd: min(p.From+p.Length, p.Size), ctx: ctx,
		queue: []item{{part: &part{cid: p.Root, to: p.Size}}},
	}
}

// close cancels reading ahead and waits for it.
func (s *stream) close() {
	if s.cancel != nil {
		s.cancel()
		s.reading.Wait()
	}
	s.cache.readAheadBytes.Add(-s.readAheadBytes)
}

// next returns the next content, up to the end of one node, or io.EOF. The node owns the result.
func (s *stream) next() ([]byte, error) {
	for len(s.queue) > 0 {
		if s.queue[0].node != nil {
			s.expand(0)
			continue
		}
		p := s.queue[0].part
		n, err := s.read(p)
		if err != nil {
			return nil, err
		}
		if n.damaged {
			return nil, ErrDamaged
		}
		if n.Size != p.to-p.from {
			return nil, errSizes
		}
		s.queue = s.queue[1:]
		if len(n.children) > 0 {
			first := sort.Search(len(n.children), func(i int) bool {
				return p.from+n.children[i].end > s.offset
			})
			s.queue = slices.Insert(s.queue, 0, item{node: n, base: p.from, next: first})
		}
		if skip := s.offset - p.from; skip < int64(len(n.data)) {
			s.offset = p.from + int64(len(n.data))
			return n.data[skip:], nil
		}
	}
	return nil, io.EOF
}

// expand inserts the next child of a node before its remaining children.
func (s *stream) expand(i int) {
	it := &s.queue[i]
	if it.next == len(it.node.children) {
		s.queue = slices.Delete(s.queue, i, i+1)
		return
	}
	p := it.child()
	it.next++
	s.queue = slices.Insert(s.queue, i, item{part: p})
}

// child returns the next child as a part.
func (it *item) child() *part {
	var from int64
	if it.next > 0 {
		from = it.node.children[it.next-1].end
	}
	c := it.node.children[it.next]
	return &part{cid: c.cid, from: it.base + from, to: it.base + c.end}
}

// read returns the node of the first part.
func (s *stream) read(p *part) (*Node, error) {
	if p.done == nil {
		if n, ok := s.cache.inMemory(p.cid); ok {
			return n, nil
		}
		s.fillWindow()
		return s.getNext(s.ctx, p.cid, s.keep)
	}
	if err := s.await(p); err != nil {
		return nil, err
	}
	s.cache.readAheadBytes.Add(-p.memoryCost())
	s.readAheadBytes -= p.memoryCost()
	s.fillWindow() // replaces the used part
	return p.node, p.err
}

// await waits for a part that is read ahead. A long wait shows that the visitor takes more than the
// window supplies. A slow read shows a full line, on which more reads would miss their deadlines.
func (s *stream) await(p *part) error {
	began := time.Now()
	select {
	case <-p.done:
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
	if p.took > slowRead {
		s.widened = 0
	} else if s.cache.o.Distant && time.Since(began) > longWait {
		s.widened = min(s.widened+readAheadWindow, widestWindow-readAheadWindow)
	}
	return nil
}

// fillWindow reads the following parts ahead, within the limits of this stream and of all streams
// together.
func (s *stream) fillWindow() {
	if s.tentative || s.cache.slow.has(s.root) {
		return
	}
	for i := 1; i < len(s.queue); i++ {
		if s.queue[i].node != nil {
			if it := s.queue[i]; it.next < len(it.node.children) && !s.allows(it.child()) {
				return
			}
			s.expand(i)
			i--
			continue
		}
		p := s.queue[i].part
		if p.done != nil {
			continue
		}
		if !s.allows(p) {
			return
		}
		if s.cache.readAheadBytes.Add(p.memoryCost()) > s.cache.maxReadAhead {
			s.cache.readAheadBytes.Add(-p.memoryCost())
			return
		}
		s.readAheadBytes += p.memoryCost()
		s.readAhead(p)
	}
}

// allows reports whether the part may be read ahead. Widened windows leave half of the memory for
// reading ahead to the other streams.
func (s *stream) allows(p *part) bool {
	window := int64(readAheadWindow)
	if s.widened > 0 && s.cache.readAheadBytes.Load() < s.cache.maxReadAhead/2 {
		window += s.widened
	}
	return p.from < s.readAheadEnd && s.readAheadBytes+p.memoryCost() <= window
}

func (s *stream) readAhead(p *part) {
	if s.cancel == nil {
		s.ctx, s.cancel = context.WithCancel(s.ctx)
	}
	p.done = make(chan struct{})
	s.reading.Go(func() {
		defer close(p.done)
		began := time.Now()
		p.err = request.Run(s.ctx, func() (err error) {
			p.node, err = s.get(s.ctx, p.cid, s.keep)
			return err
		})
		p.took = time.Since(began)
	})
}
