package readahead

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/boxo/blockservice"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/callopts"
	"github.com/underlay/underlay/internal/request"
)

const (
	// No fetch starts while pauseUnread bytes wait for the reader. Only false sizes lead to more than
	// maxUnread, and then the running fetches are cancelled.
	pauseUnread = 2 * WindowBytes
	maxUnread   = 4 * WindowBytes
	// minStepBytes is the least that a block counts toward any limit, which thus bounds blocks too.
	// maxStepBytes is the most that one link takes of the window.
	minStepBytes = 2 << 10
	maxStepBytes = 1 << 20
)

// Reader reads ahead for one response. Any goroutine may use it.
type Reader struct {
	service *Service
	ctx     context.Context
	running sync.WaitGroup

	mu       sync.Mutex
	plan     plan
	sizes    SizeEstimator
	window   window
	fetches  map[*fetch]struct{} // the running ones
	expected int64               // bytes of the running fetches
	unread   int64               // bytes that were fetched, and not read
	missed   bool                // the reader has missed a block
	cold     bool                // the reader has read a cold block, which counts as a miss
	stopped  bool
}

// fetch is the request for one block that is read ahead.
type fetch struct {
	ticket   *Ticket
	expected int64 // bytes
	cancel   context.CancelFunc
	done     chan struct{} // closed when err is set
	err      error
}

// await reports whether the fetch has passed its block to the store before ctx ends.
func (f *fetch) await(ctx context.Context) bool {
	select {
	case <-f.done:
		return f.err == nil
	case <-ctx.Done():
		return false
	}
}

// Start returns a context for reading the roots and the blocks in their scopes from s.Blocks. The
// caller closes the reader, and ends ctx, which also ends the session of the exchange.
func (s *Service) Start(ctx context.Context, roots ...Link) (context.Context, *Reader) {
	r := &Reader{service: s, ctx: blockservice.ContextWithSession(ctx, s.Blocks),
		plan:   plan{steps: make(map[cid.Cid]*step), budget: s.links},
		window: initialWindow, fetches: make(map[*fetch]struct{})}
	r.Add(roots...)
	return callopts.With(r.ctx, func(o *callOptions) { *o = callOptions{reader: r} }), r
}

// Add adds roots, which are read after the earlier ones.
func (r *Reader) Add(roots ...Link) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.stopped {
		r.plan.insert(roots, nil)
	}
}

// Close cancels the fetches and waits for them. Later reads fetch their own blocks.
func (r *Reader) Close() {
	r.stop()
	r.mu.Lock()
	r.cancelFetches()
	r.mu.Unlock()
	r.running.Wait()
}

// stop keeps further fetches from starting.
func (r *Reader) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	r.plan.clear()
}

// NoteRead records the read of a block. Only a caller with a cache of its own needs to call it.
func (r *Reader) NoteRead(c cid.Cid, data []byte) {
	r.update(c, func(s *step) {
		r.plan.cursor = s.element
		r.plan.dropSkipped()
		if s.cold {
			r.noteArrival(s, int64(len(data)))
		}
		r.consume(s, data)
	})
}

// noteMissing records that the reader is about to ask the exchange for a block.
func (r *Reader) noteMissing(c cid.Cid) {
	r.update(c, func(s *step) {
		r.missed = true
		r.plan.cursor = s.element
		if s.fetch == nil {
			s.requested = time.Now()
		}
	})
}

// noteCold records that the reader is about to read a cold block.
func (r *Reader) noteCold(c cid.Cid) {
	r.update(c, func(s *step) {
		r.missed, r.cold = true, true
		r.plan.cursor = s.element
		if !s.cold {
			s.cold, s.requested = true, time.Now()
		}
	})
}

// noteReceived records that the reader has got a block from the exchange.
func (r *Reader) noteReceived(b blocks.Block) {
	r.update(b.Cid(), func(s *step) {
		if s.fetch == nil {
			r.noteArrival(s, int64(len(b.RawData())))
		}
		r.consume(s, b.RawData())
	})
}

// fetchOf returns the running or finished fetch of a block, or nil. A nil reader has none.
func (r *Reader) fetchOf(c cid.Cid) *fetch {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.plan.steps[c]; s != nil {
		return s.fetch
	}
	return nil
}

// update calls change with the lock if a block is planned, and then fills the window.
func (r *Reader) update(c cid.Cid, change func(*step)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.plan.steps[c]; s != nil {
		change(s)
		r.fillWindow()
	}
}

// consume replaces a step by its links. The caller holds mu.
func (r *Reader) consume(s *step, data []byte) {
	r.unread -= s.unread
	r.plan.insert(s.Scope.Links(s.Cid, data), s)
	r.plan.remove(s)
}

// noteArrival learns from a fetched block. The caller holds mu.
func (r *Reader) noteArrival(s *step, size int64) {
	r.sizes.Observe(s.Size, size)
	r.window.adapt(max(size, minStepBytes), time.Since(s.requested))
}

// cancelFetches cancels the running fetches. The caller holds mu.
func (r *Reader) cancelFetches() {
	for f := range r.fetches {
		f.cancel()
	}
}

// fillWindow starts the fetches of the steps that follow the cursor. The caller holds mu.
func (r *Reader) fillWindow() {
	if !r.missed || r.unread >= pauseUnread || r.ctx.Err() != nil {
		return
	}
	var distance int64
	for at, n := r.plan.cursor, 0; at != nil && n < WindowBlocks; at, n = at.Next(), n+1 {
		s := at.Value.(*step)
		expected := max(r.sizes.Estimate(s.Size, maxStepBytes), minStepBytes)
		distance += expected
		if distance > int64(r.window) || s.requested.IsZero() && !r.start(s, expected) {
			return
		}
	}
}

// start starts the fetch of a step, if the limits allow it. The caller holds mu.
func (r *Reader) start(s *step, expected int64) bool {
	if r.cold && r.service.isCold(s.Cid) {
		return r.hint(s)
	}
	if len(r.fetches) == WindowBlocks || r.expected+expected > int64(r.window) {
		return false
	}
	ticket := r.service.NewTicket()
	if ticket == nil {
		return false
	}
	ctx, cancel := context.WithCancel(ticket.Context(r.ctx))
	f := &fetch{ticket: ticket, expected: expected, cancel: cancel, done: make(chan struct{})}
	s.fetch, s.requested = f, time.Now()
	r.fetches[f] = struct{}{}
	r.expected += expected
	expands := r.cold && s.Scope != nil && s.Cid.Type() != cid.Raw
	r.running.Go(func() {
		defer cancel()
		f.err = request.Run(ctx, func() error { return r.load(ctx, s, expands) })
		r.finish(s)
	})
	return true
}

// hint is start for a cold block, which waits in the store's own buffer. The caller holds mu, so
// the hint cannot come after the read.
func (r *Reader) hint(s *step) bool {
	if (s.allowed == nil || s.allowed()) && !r.service.cold.Hint(r.ctx, s.Cid) {
		return false
	}
	s.cold, s.requested = true, time.Now()
	return true
}

// load fetches the block of a step, and plans its links. The reader may skip a stored block with
// everything below it, so load reads one only with expands: cold blocks are always below stored
// ones.
func (r *Reader) load(ctx context.Context, s *step, expands bool) error {
	stored, err := r.service.Blocks.Blockstore().Has(ctx, s.Cid)
	if stored && !expands || err != nil {
		return err
	}
	if ctx.Err() != nil || s.allowed != nil && !s.allowed() {
		return context.Canceled
	}
	b, err := r.service.Blocks.GetBlock(ctx, s.Cid)
	if err != nil {
		return err
	}
	r.mu.Lock() // also keeps the reader to one decoded block at a time
	defer r.mu.Unlock()
	if !stored {
		r.noteArrival(s, int64(len(b.RawData())))
	}
	if r.plan.steps[s.Cid] != s || r.plan.isCrowded(0) {
		return nil
	}
	if links := s.Scope.Links(s.Cid, b.RawData()); !r.plan.isCrowded(len(links)) {
		r.plan.insert(links, s)
		s.Size, s.Scope = uint64(len(b.RawData())), nil
	}
	return nil
}

// finish ends the fetch of a step. It is not repeated: after a failure the reader fetches the block
// itself, and gets its own error.
func (r *Reader) finish(s *step) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := s.fetch
	f.ticket.Release()
	close(f.done)
	delete(r.fetches, f)
	r.expected -= f.expected
	if f.ticket.size > 0 && r.plan.steps[s.Cid] == s {
		s.unread = max(f.ticket.size, minStepBytes)
		r.unread += s.unread
	}
	if r.unread > maxUnread {
		r.cancelFetches()
	}
	r.fillWindow()
}
