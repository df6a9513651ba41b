package ordered

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/request"
)

const (
	// The window grows after a wait above longWait, and shrinks after a read above slowRead.
	longWait, slowRead = 5 * time.Millisecond, time.Second
	// LargestLeaf is the largest part of a file that is assumed to be a single block.
	LargestLeaf = 2 << 20
	// innerSize is the assumed size of an inner node. No part costs less, so a window also bounds the
	// number of concurrent fetches.
	innerSize = 16 << 10
)

// Limits bound the bytes that readers read ahead. Any number of readers may share them.
type Limits struct {
	Window int64 // for each reader
	// Widest is the size up to which the window grows for a caller that has to wait; 0: Window.
	Widest int64
	// Each reader may read Own bytes ahead. All further bytes of all readers count toward Shared.
	Own, Shared int64

	used atomic.Int64 // of Shared
}

// Used returns the bytes that count toward Shared.
func (l *Limits) Used() int64 { return l.used.Load() }

func (p *part) isInner() bool { return p.to-p.from > LargestLeaf }

// blockSize returns the expected size of the part's block.
func (p *part) blockSize() int64 {
	if p.isInner() {
		return innerSize
	}
	return p.to - p.from
}

// memoryCost returns the memory needed to read the part ahead.
func (p *part) memoryCost() int64 { return max(p.blockSize(), innerSize) }

// hasChildren reports whether the part was read ahead, and is a valid node with children.
func (p *part) hasChildren() bool {
	select {
	case <-p.done:
		return p.err == nil && p.check(p.node) == nil && len(p.node.Children) > 0
	default:
		return false
	}
}

// await waits for a part that is read ahead. A long wait shows that the caller takes more than the
// window supplies. A slow read shows a full line, on which more reads would miss their deadlines.
func (r *Reader) await(p *part) error {
	began := time.Now()
	select {
	case <-p.done:
	case <-r.ctx.Done():
		return r.ctx.Err()
	}
	if l := r.o.Limits; p.took > slowRead {
		r.widened = 0
	} else if l.Widest > 0 && time.Since(began) > longWait {
		r.widened = min(r.widened+l.Window, l.Widest-l.Window)
	}
	return nil
}

// fillWindow reads the parts after the first one ahead, within the limits. It stops at an inner
// node whose children are unknown, because later inner nodes would take the window from them.
func (r *Reader) fillWindow() {
	if r.o.Paused != nil && r.o.Paused() {
		return
	}
	for i := 1; i < len(r.queue); {
		switch it := &r.queue[i]; {
		case it.part == nil:
			if it.next < len(it.children) && !r.allows(it.child()) {
				return
			}
			r.expand(i)
		case it.part.done == nil && !r.start(it.part):
			return
		case !it.part.isInner():
			i++
		case it.part.hasChildren():
			r.release(it.part.memoryCost())
			*it = r.remaining(it.part.node.Children, it.part.from)
		default:
			return
		}
	}
}

// allows reports whether a part fits into the window. Widened windows leave half of the shared
// memory to the other readers.
func (r *Reader) allows(p *part) bool {
	window := r.o.Limits.Window
	if r.widened > 0 && r.o.Limits.Used() < r.o.Limits.Shared/2 {
		window += r.widened
	}
	return p.from < r.end && r.ahead+p.memoryCost() <= window
}

// start begins to read a part ahead, if the limits allow it.
func (r *Reader) start(p *part) bool {
	if !r.allows(p) || !r.reserve(p.memoryCost()) {
		return false
	}
	if r.cancel == nil {
		r.ctx, r.cancel = context.WithCancel(r.ctx)
	}
	p.done = make(chan struct{})
	r.fetching.Go(func() {
		defer close(p.done)
		began := time.Now()
		p.err = request.Run(r.ctx, func() (err error) {
			p.node, err = r.o.Source.Fetch(r.ctx, p.cid)
			return err
		})
		p.took = time.Since(began)
	})
	return true
}

// reserve adds bytes to the window, unless the shared memory is exhausted.
func (r *Reader) reserve(bytes int64) bool {
	l := r.o.Limits
	shared := max(r.ahead+bytes, l.Own) - max(r.ahead, l.Own)
	if shared > 0 && l.used.Add(shared) > l.Shared {
		l.used.Add(-shared)
		return false
	}
	r.ahead += bytes
	return true
}

// release undoes reserve.
func (r *Reader) release(bytes int64) {
	l := r.o.Limits
	l.used.Add(max(r.ahead-bytes, l.Own) - max(r.ahead, l.Own))
	r.ahead -= bytes
}
