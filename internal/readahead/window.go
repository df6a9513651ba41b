package readahead

import (
	"sync/atomic"
	"time"
)

// WindowBlocks and WindowBytes bound the blocks that one walk waits for at the same time, and their
// expected size. Kubo queues at most 1,024 wants of a peer.
const (
	WindowBlocks = 512
	WindowBytes  = 8 << 20
)

// SizeEstimator corrects the sizes that the links of one DAG claim, which may be wrong or absent.
// The zero value is ready for use. Any goroutine may use it.
type SizeEstimator struct {
	excess   atomic.Int64 // by which recent blocks were larger than claimed
	observed atomic.Uint64
}

// unknownSize is the estimate for a link without a size. It halves with each observed block.
const unknownSize = 256 << 10

// Estimate returns the expected size behind a link, up to a limit.
func (e *SizeEstimator) Estimate(claimed uint64, limit int64) int64 {
	if claimed == 0 {
		claimed = unknownSize >> e.observed.Load()
	}
	return min(int64(min(claimed, uint64(limit)))+e.excess.Load(), limit)
}

// Observe records the real size of a block. One false link raises all estimates at once, and many
// true ones lower them again.
func (e *SizeEstimator) Observe(claimed uint64, size int64) {
	e.observed.Add(1)
	excess := size - int64(min(claimed, uint64(size)))
	e.excess.Store(max(excess, e.excess.Load()/8*7))
}

// window is the number of bytes that a reader fetches ahead. It follows the speed of the line,
// because a provider may send the reader's next block after all others.
type window int64

const (
	initialWindow window = 256 << 10
	minWindow     window = 32 << 10
	// targetDelay is the longest wait for a block that still widens the window.
	targetDelay = 2 * time.Second
)

// adapt records how long a block has taken to arrive.
func (w *window) adapt(size int64, delay time.Duration) {
	if delay <= targetDelay {
		*w = min(*w+3*window(size), WindowBytes)
	} else {
		*w = max(*w-window(size), minWindow)
	}
}
