package limits

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"golang.org/x/time/rate"
)

const (
	// freeYields is how often a request may yield without a wait, because most requests read few
	// blocks.
	freeYields = 16
	// longestWork is the most processor time counted between two yields. Longer times include waits.
	longestWork = 2 * time.Millisecond
)

// processors bounds the processor time of long requests to half of the processors. While all
// processors are busy, Go checks for new requests only every 10 ms, which also delays responses
// from memory.
type processors struct{ *rate.Limiter } // of microseconds

func newProcessors() processors {
	perSecond := time.Second.Microseconds() * int64(runtime.GOMAXPROCS(0)) / 2
	return processors{rate.NewLimiter(rate.Limit(perSecond), int(longestWork.Microseconds()))}
}

// job is a running request.
type job struct {
	end        context.CancelCauseFunc
	processors processors
	yields     atomic.Int64
	since      atomic.Int64 // time of the last yield, in nanoseconds since 1970
}

type jobKey struct{}

// Yield pauses until the request of ctx may use more processor time. Code with long work for a
// request must call it from time to time, from any goroutine.
func Yield(ctx context.Context) {
	j, ok := ctx.Value(jobKey{}).(*job)
	if !ok {
		return
	}
	now := time.Now()
	worked := min(time.Duration(now.UnixNano()-j.since.Swap(now.UnixNano())), longestWork)
	if j.yields.Add(1) <= freeYields || worked <= 0 {
		return
	}
	delay := j.processors.ReserveN(now, int(worked.Microseconds())).DelayFrom(now)
	if delay <= 0 {
		return
	}
	select {
	case <-time.After(delay):
	case <-ctx.Done():
	}
	j.since.Store(time.Now().UnixNano())
}

// Yielding returns a view of a block service whose requests yield before each block.
func Yielding(of blockservice.BlockService) blockservice.BlockService {
	var o []blockservice.Option
	if bounded, ok := of.(blockservice.BoundedBlockService); ok {
		o = append(o, blockservice.WithAllowlist(bounded.Allowlist()))
	}
	return blockservice.New(yieldingStore{of.Blockstore()}, of.Exchange(), o...)
}

type yieldingStore struct{ blockstore.Blockstore }

// Get implements blockstore.Blockstore.
func (s yieldingStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	Yield(ctx)
	return s.Blockstore.Get(ctx, c)
}
