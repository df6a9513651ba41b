package main

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// The background tasks end after the last client, also after a failure, which is returned.
func TestStages(t *testing.T) {
	failure := errors.New("it has failed")
	until := func(ctx context.Context) error { <-ctx.Done(); return nil }
	fails := func(context.Context) error { return failure }
	for name, c := range map[string]struct {
		background, client func(context.Context) error
		end                bool
		want               error
	}{
		"cancelled":      {until, until, true, nil},
		"a client fails": {until, fails, false, failure},
		"inside fails":   {fails, until, false, failure},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if c.end {
				cancel()
			}
			answered := make(chan struct{})
			background := func(ctx context.Context) error {
				<-ctx.Done()
				select {
				case <-answered:
					return nil
				default:
					return errors.New("cancelled before the last client was answered")
				}
			}
			last := func(ctx context.Context) error {
				defer close(answered)
				return until(ctx)
			}
			err := serveInStages(ctx, []func(context.Context) error{background, c.background},
				[]func(context.Context) error{c.client, last})
			if !errors.Is(err, c.want) || err == nil != (c.want == nil) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

// The callback is called at once, and the context is cancelled after the delay.
func TestOutlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		called := make(chan struct{})
		later, end := withDelayedCancel(ctx, func() time.Duration { return 25 * time.Second },
			func() { close(called) })
		defer end()
		began := time.Now()
		cancel()
		<-called
		if took := time.Since(began); took != 0 || later.Err() != nil {
			t.Errorf("called after %s, context %v", took, later.Err())
		}
		<-later.Done()
		if took := time.Since(began); took != 25*time.Second {
			t.Errorf("cancelled after %s", took)
		}
	})
}

func TestOutliveCanBeCutShort(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	later, end := withDelayedCancel(ctx, func() time.Duration { return time.Hour }, func() {
		t.Error("the callback was called")
	})
	end()
	if later.Err() == nil {
		t.Error("not cancelled")
	}
	cancel()
}

// The function is cancelled by the waiter's context, and the waiter gets its error.
func TestBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failure := errors.New("it has failed")
		var running context.Context
		early, cancelEarly := context.WithCancel(t.Context())
		wait := startTask(early, func(ctx context.Context) error {
			running = ctx
			<-ctx.Done()
			return failure
		})
		cancelEarly()
		synctest.Wait()
		if running == nil || running.Err() != nil {
			t.Fatalf("before anybody waits, the task has the context %v", running)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := wait(ctx); !errors.Is(err, failure) || ctx.Err() == nil {
			t.Errorf("got %v; the waiter's context: %v", err, ctx.Err())
		}
	})
}
