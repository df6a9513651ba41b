package ordered

import (
	"context"
	"io"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
)

// Source supplies the nodes of a reader.
type Source interface {
	// Local returns a node that is at hand, and whose block has about size bytes. It runs on the
	// goroutine of Reader.Next. The node's data need only last until the next call.
	Local(ctx context.Context, c cid.Cid, size int64) (*Node, bool)
	// Fetch returns a node from anywhere. Calls are concurrent.
	Fetch(ctx context.Context, c cid.Cid) (*Node, error)
}

// Options configure a reader.
type Options struct {
	Source Source
	Limits *Limits
	// Paused reports whether the reader must not read ahead for now. It may be nil.
	Paused func() bool
	// CheckEmpty makes the reader check the first child of a node even if it claims to be empty.
	CheckEmpty bool
}

// Reader reads a range of a file in order. Only one goroutine may use it.
type Reader struct {
	o           Options
	offset, end int64 // the rest of the range
	queue       []item
	ahead       int64 // the memory cost of the parts that are read ahead
	widened     int64 // bytes by which the window has grown

	ctx      context.Context
	cancel   context.CancelFunc // nil: nothing was read ahead yet
	fetching sync.WaitGroup
}

// item is an element of a reader's queue: a part of the file, or the remaining children of a node.
// Children become parts only when they are needed, because a range needs few of them.
type item struct {
	part     *part // nil: the item has children
	children []Child
	base     int64 // position of their parent in the file
	next     int   // index of the first remaining child
}

// part is the content below one node.
type part struct {
	cid      cid.Cid
	from, to int64         // position in the file
	done     chan struct{} // closed when node or err is set; nil: it is not read ahead
	node     *Node
	err      error
	took     time.Duration // to read it ahead
}

// Piece is the range from From to To of the content of a leaf.
type Piece struct {
	Leaf     *Node
	From, To int64
}

// Bytes returns the content of the piece, which the caller must not change.
func (p Piece) Bytes() []byte { return p.Leaf.Data[p.From:p.To] }

// Open returns a reader of length bytes from an offset. The content is the concatenation of files,
// which are given like the children of a node. The caller must call Close, or end ctx if no other
// reader shares the limits.
func Open(ctx context.Context, o Options, files []Child, offset, length int64) *Reader {
	r := &Reader{o: o, offset: offset, end: offset + length, ctx: ctx}
	r.queue = []item{r.remaining(files, 0)}
	return r
}

// Close cancels the fetches and waits for them. It may be called twice.
func (r *Reader) Close() {
	if r.cancel != nil {
		r.cancel()
		r.fetching.Wait()
	}
	r.release(r.ahead)
	r.queue = nil
}

// Left returns the number of bytes that Next has yet to return.
func (r *Reader) Left() int64 { return r.end - r.offset }

// Next returns the next piece, which is valid until the next call, or io.EOF. It must not be called
// again after another error.
func (r *Reader) Next() (Piece, error) {
	for r.Left() > 0 {
		if len(r.queue) == 0 {
			return Piece{}, io.ErrUnexpectedEOF
		}
		p := r.queue[0].part
		if p == nil {
			r.expand(0)
			continue
		}
		n, err := r.read(p)
		if err != nil {
			return Piece{}, err
		}
		if err := p.check(n); err != nil {
			return Piece{}, err
		}
		if len(n.Children) > 0 {
			r.queue[0] = r.remaining(n.Children, p.from)
			continue
		}
		r.queue = slices.Delete(r.queue, 0, 1)
		if r.offset < p.to {
			piece := Piece{n, r.offset - p.from, min(p.to, r.end) - p.from}
			r.offset = p.from + piece.To
			return piece, nil
		}
	}
	return Piece{}, io.EOF
}

// read returns the node of the first part.
func (r *Reader) read(p *part) (*Node, error) {
	if p.done == nil {
		if n, ok := r.o.Source.Local(r.ctx, p.cid, p.blockSize()); ok {
			return n, nil
		}
		r.fillWindow()
		return r.o.Source.Fetch(r.ctx, p.cid)
	}
	if err := r.await(p); err != nil {
		return nil, err
	}
	r.release(p.memoryCost())
	r.fillWindow() // replaces the used part
	return p.node, p.err
}

// check returns an error unless a node has the content of the part.
func (p *part) check(n *Node) error {
	switch {
	case n.Damaged:
		return ErrDamaged
	case n.Size != p.to-p.from:
		return ErrSizes
	}
	return nil
}

// remaining returns the item for the children of a node at base, without those before the offset.
// It skips the same empty children whether or not the node was read ahead.
func (r *Reader) remaining(children []Child, base int64) item {
	if r.o.CheckEmpty && r.offset <= base {
		return item{children: children, base: base}
	}
	skip := max(r.offset-base, 0)
	first := sort.Search(len(children), func(i int) bool { return children[i].End > skip })
	return item{children: children, base: base, next: first}
}

// expand inserts the next child of an item before the remaining ones, or removes an empty item.
func (r *Reader) expand(i int) {
	it := &r.queue[i]
	if it.next == len(it.children) {
		r.queue = slices.Delete(r.queue, i, i+1)
		return
	}
	p := it.child()
	it.next++
	r.queue = slices.Insert(r.queue, i, item{part: p})
}

// child returns the next child as a part.
func (it *item) child() *part {
	var from int64
	if it.next > 0 {
		from = it.children[it.next-1].End
	}
	c := it.children[it.next]
	return &part{cid: c.Cid, from: it.base + from, to: it.base + c.End}
}
