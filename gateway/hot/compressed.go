package hot

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/coding"
	"github.com/underlay/underlay/gateway/limits"
)

const (
	// LargestCompressed is the size of the largest file that is sent compressed. Its first visitor
	// waits a few seconds.
	LargestCompressed = 32 << 20
	// compressAtOnce bounds the memory for files that are being compressed.
	compressAtOnce = 4
	// compressWait is how long a request waits for its turn to compress a file.
	compressWait = time.Second
	// compressStep is the number of bytes between two calls of limits.Yield.
	compressStep = 32 << 10
)

var errBusy = errors.New("too many files are being compressed")

// Compression names a compressed copy of a file.
type Compression struct {
	Coding coding.Coding
	File   cid.Cid
	// Beside is a file that may already be this copy. It is undefined if there is none.
	Beside cid.Cid
}

// Compressed returns a copy if it is in memory. The copy is nil if the file has no useful one.
func (c *Cache) Compressed(k Compression) (body []byte, known bool) {
	c.Generation()
	body, known = c.compressed.get(k)
	return body, known || c.off // without a cache, each request would compress the file
}

// Compress is Compressed, but makes a missing copy. Concurrent callers share that work.
func (c *Cache) Compress(ctx context.Context, k Compression) ([]byte, error) {
	cached := func() ([]byte, bool) { return c.Compressed(k) }
	return c.compressed.share(ctx, k, cached, func() ([]byte, error) {
		select {
		case c.compressing <- struct{}{}:
			defer func() { <-c.compressing }()
		case <-time.After(compressWait):
			return nil, errBusy
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		c.compressed.misses.Add(1)
		generation := c.Generation()
		body, err := c.makeCopy(ctx, k)
		if err != nil && !errors.Is(err, coding.ErrUseless) {
			return nil, err
		}
		c.compressed.keep(k, body, generation, c.o.Generation)
		return body, nil
	})
}

// makeCopy returns the file beside the original if it has the same content, and otherwise
// compresses the original. The two differ when somebody has replaced only one of them.
func (c *Cache) makeCopy(ctx context.Context, k Compression) ([]byte, error) {
	file, err := c.Node(ctx, k.File, false)
	if err != nil {
		return nil, err
	}
	content := c.source(ctx, k.File, file.Size)
	limit := min(file.Size-1, c.largestCopy)
	if k.Beside.Defined() {
		body, err := c.readAll(ctx, k.Beside, limit)
		if err == nil && k.Coding.Verify(body, content) == nil {
			return body, nil
		}
	}
	return k.Coding.Compress(content, file.Size, limit)
}

// readAll returns the content of a file with at most limit bytes.
func (c *Cache) readAll(ctx context.Context, id cid.Cid, limit int64) ([]byte, error) {
	file, err := c.Node(ctx, id, false)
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
		return c.Read(ctx, Part{Root: id, Size: size, Length: size}, func(piece []byte) error {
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
