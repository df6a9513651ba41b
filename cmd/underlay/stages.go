package main

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus/authz"
)

// serveInStages runs all functions until ctx ends or one fails. Then it first stops the functions
// in clients, and afterwards those in background, which the last requests still need. Only
// those in background act for the operator.
func serveInStages(ctx context.Context, background, clients []task) error {
	until, stop := context.WithCancel(authz.AsOperator(context.WithoutCancel(ctx)))
	defer stop()
	all, ctx := errgroup.WithContext(ctx)
	for _, f := range background {
		all.Go(func() error { return f(until) })
	}
	outside, ctx := errgroup.WithContext(ctx)
	for _, f := range clients {
		outside.Go(func() error { return f(ctx) })
	}
	all.Go(func() error {
		defer stop()
		return outside.Wait()
	})
	return all.Wait()
}

// withDelayedCancel returns a context that is cancelled delay() after ctx. It calls notify when ctx
// ends. The returned function cancels the context immediately.
func withDelayedCancel(ctx context.Context, delay func() time.Duration,
	notify func()) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		notify()
		time.AfterFunc(delay(), cancel)
	})
	return later, func() {
		stop()
		cancel()
	}
}

// startTask runs f in a goroutine. The returned function waits for f, and cancels it when its own
// context ends. If it is never called, something else must end f.
func startTask(ctx context.Context, f task) task {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		ended <- f(ctx)
	}()
	return func(ctx context.Context) error {
		defer context.AfterFunc(ctx, cancel)()
		return <-ended
	}
}
