package hot

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/coding"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// LargestCompressed is the size of the largest file that is sent compressed.
	LargestCompressed = 32 << 20
	// maxCompressing bounds the memory for files that are being compressed.
	maxCompressing = 4
	// maxPending bounds the copies that are being made, or wait for their turn.
	maxPending = 256
	// compressWait is how long after the first request for a copy its requests wait for it.
	compressWait = time.Second
	// compressStep is the number of bytes between two calls of limits.Yield.
	compressStep = 32 << 10
)

// Compression names a compressed copy of a file.
type Compression struct {
	Coding coding.Coding
	File   cid.Cid
	// Precompressed is a file that may already be this copy. It is undefined if there is none.
	Precompressed cid.Cid
}

// Compressed returns a copy if it is in memory. The copy is nil if the file has no useful one.
func (c *Cache) Compressed(k Compression) (body []byte, known bool) {
	c.Generation()
	body, known = c.compressed.get(k)
	return body, known || c.disabled // without a cache, each request would compress the file
}

// pendingCopy is a compression in progress.
type pendingCopy struct {
	deadline time.Time // no request waits longer for the copy
	done     chan struct{}

	// These are set before done is closed.
	body       []byte
	generation uint64 // of the cache when compression began
}

// Compress is Compressed, but starts the work on a missing copy. It returns nil if that fails, or
// has taken compressWait. The work then continues, even if all callers have gone. It uses the
// values of ctx.
func (c *Cache) Compress(ctx context.Context, k Compression) []byte {
	body, p := c.startCopy(ctx, k)
	if p == nil {
		return body
	}
	defer limits.Pause(ctx)()
	if syncs.Await(ctx, p.done, time.Until(p.deadline)) && p.generation == c.Generation() {
		return p.body
	}
	return nil
}

// startCopy returns a known copy, or the work on it. It returns neither if there is too much work.
func (c *Cache) startCopy(ctx context.Context, k Compression) ([]byte, *pendingCopy) {
	c.pendingMu.Lock()
	defer c.pendingMu.Unlock()
	if body, known := c.Compressed(k); known {
		return body, nil
	}
	if p := c.pending[k]; p != nil || len(c.pending) >= maxPending {
		return nil, p
	}
	p := &pendingCopy{deadline: time.Now().Add(compressWait), done: make(chan struct{})}
	if !c.o.Background.Go(ctx, func(ctx context.Context) {
		defer close(p.done)
		// A request that reads the file itself reports a missing block.
		_ = request.Run(ctx, func() error { return c.finishCopy(ctx, k, p) })
		c.pendingMu.Lock()
		defer c.pendingMu.Unlock()
		delete(c.pending, k)
	}) {
		return nil, nil
	}
	c.pending[k] = p
	return nil, p
}

// finishCopy waits for its turn, makes a copy and caches it.
func (c *Cache) finishCopy(ctx context.Context, k Compression, p *pendingCopy) (err error) {
	if err := syncs.Send(ctx, c.compressing, struct{}{}); err != nil {
		return err
	}
	defer func() { <-c.compressing }()
	p.generation = c.Generation()
	p.body, err = c.makeCopy(ctx, k)
	if err != nil && !errors.Is(err, coding.ErrUseless) {
		return err
	}
	c.compressed.put(k, p.body, p.generation, c.o.Generation)
	return nil
}

// makeCopy returns the file beside the original if it has the same content, and otherwise
// compresses the original. The two differ when somebody has replaced only one of them.
func (c *Cache) makeCopy(ctx context.Context, k Compression) ([]byte, error) {
	file, err := c.nodeWithTimeout(ctx, k.File, false)
	if err != nil {
		return nil, err
	}
	content := c.source(ctx, k.File, file.Size)
	// If a block is missing, each request would otherwise compress the file up to there.
	if err := content(func([]byte) error { return nil }); err != nil {
		return nil, err
	}
	c.compressed.misses.Add(1)
	limit := min(file.Size-1, c.largestCopy)
	if k.Precompressed.Defined() {
		body, err := c.readAll(ctx, k.Precompressed, limit)
		if err == nil && k.Coding.Verify(body, content) == nil {
			return body, nil
		}
	}
	return k.Coding.Compress(content, file.Size, limit)
}

// readAll returns the content of a file with at most limit bytes.
func (c *Cache) readAll(ctx context.Context, id cid.Cid, limit int64) ([]byte, error) {
	file, err := c.nodeWithTimeout(ctx, id, false)
	if err != nil {
		return nil, err
	}
	if file.Size > limit {
		return nil, coding.ErrUseless
	}
	all := make([]byte, 0, file.Size)
	err = c.source(ctx, id, file.Size)(func(piece []byte) error {
		all = append(all, piece...)
		return nil
	})
	return all, err
}

// source reads a whole file in small steps, and lets other requests run between them.
func (c *Cache) source(ctx context.Context, id cid.Cid, size int64) coding.Source {
	return func(to func([]byte) error) error {
		whole := Part{Root: id, Size: size, Length: size, timed: true}
		return c.Read(ctx, whole, func(piece []byte) error {
			for step := range slices.Chunk(piece, compressStep) {
				if err := to(step); err != nil {
					return err
				}
				limits.Yield(ctx)
			}
			return ctx.Err()
		})
	}
}
