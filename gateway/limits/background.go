package limits

import (
	"context"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/syncs"
)

// Background runs work that outlasts the request that started it. Where that work calls [Yield],
// all of it together uses half of the processors.
type Background struct {
	cpu     *rate.Limiter
	closing context.Context
	close   context.CancelFunc
	running syncs.Gate
}

// NewBackground returns a Background without work. The caller must call Close.
func NewBackground() *Background {
	b := &Background{cpu: newCPULimiter()}
	b.closing, b.close = context.WithCancel(context.Background())
	return b
}

// Go starts work, or returns false after Close. The context of the work has the values of the
// request's, but ends only at Close.
func (b *Background) Go(request context.Context, work func(context.Context)) bool {
	return b.running.Go(func() {
		ctx, cancel := context.WithCancel(context.WithoutCancel(request))
		defer cancel()
		defer context.AfterFunc(b.closing, cancel)()
		work(context.WithValue(ctx, jobKey{}, &yielder{cpu: b.cpu}))
	})
}

// Close cancels all work, and waits for it. It may be called twice.
func (b *Background) Close() {
	b.close()
	b.running.Close()
}
