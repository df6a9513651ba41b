package limits

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// freeYields is how often a request may yield without a wait, because most requests read few
	// blocks.
	freeYields = 16
	// maxTimeSlice is the most processor time counted between two yields. Longer times include waits.
	maxTimeSlice = 2 * time.Millisecond
)

// newCPULimiter returns a limit, in microseconds, that keeps long requests to half of the
// processors. While all processors are busy, Go checks for new requests only every 10 ms, which
// also delays responses from memory.
func newCPULimiter() *rate.Limiter {
	perSecond := time.Second.Microseconds() * int64(runtime.GOMAXPROCS(0)) / 2
	return rate.NewLimiter(rate.Limit(perSecond), int(maxTimeSlice.Microseconds()))
}

// yielder counts the processor time of one request, or of one piece of background work.
type yielder struct {
	cpu    *rate.Limiter // see newCPULimiter
	yields atomic.Int64
	since  atomic.Int64 // time of the last yield, in nanoseconds since 1970
}

// Yield pauses until the request of ctx may use more processor time. Long-running work for a
// request must call it periodically, from any goroutine.
func Yield(ctx context.Context) {
	if y, ok := ctx.Value(jobKey{}).(interface{ yield(context.Context) }); ok {
		y.yield(ctx)
	}
}

func (y *yielder) yield(ctx context.Context) {
	now := time.Now()
	worked := min(time.Duration(now.UnixNano()-y.since.Swap(now.UnixNano())), maxTimeSlice)
	if y.yields.Add(1) <= freeYields || worked <= 0 {
		return
	}
	delay := y.cpu.ReserveN(now, int(worked.Microseconds())).DelayFrom(now)
	if delay > 0 {
		syncs.Sleep(ctx, delay)
		y.since.Store(time.Now().UnixNano())
	}
}
