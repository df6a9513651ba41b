package loops

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

var errRound = errors.New("not now")

const day = 24 * time.Hour

// loopCase is the work of a loop, and its state after a day.
type loopCase struct {
	round                  func(ctx context.Context, l *Loop, number int)
	hangs, fails, succeeds bool
}

func TestOnlyARoundWithoutProgressHangs(t *testing.T) {
	runForADay(t, map[string]loopCase{
		"quick rounds": {func(context.Context, *Loop, int) {}, false, false, true},
		"a hung round": {func(ctx context.Context, _ *Loop, n int) {
			if n == 3 {
				<-ctx.Done()
			}
		}, true, false, true},
		"a wait for an event": {func(ctx context.Context, l *Loop, _ int) { l.Await(ctx, nil, nil) },
			false, false, true},
		"a long pass": {func(ctx context.Context, _ *Loop, _ int) {
			for ; ctx.Err() == nil; time.Sleep(9 * time.Minute) {
				Of(ctx).Advance()
			}
		}, false, false, false},
		"a pass that stops": {func(ctx context.Context, l *Loop, _ int) { l.Advance(); <-ctx.Done() },
			true, false, false},
		"a suspended round": {func(ctx context.Context, l *Loop, _ int) { l.Suspend(); <-ctx.Done() },
			false, false, false},
		"a hang after a suspension": {func(ctx context.Context, l *Loop, _ int) {
			l.Suspend()
			l.Resume()
			<-ctx.Done()
		}, true, false, false},
	})
}

func TestOnlyLastingFailuresCount(t *testing.T) {
	runForADay(t, map[string]loopCase{
		"failures": {func(_ context.Context, l *Loop, _ int) { l.Fail(errRound); l.Fail(nil) },
			false, true, false},
		"failures with a backoff": {func(_ context.Context, l *Loop, n int) {
			if l.Skip(); n%60 == 0 {
				l.Fail(errRound)
			}
		}, false, true, false},
		"outages of nine minutes": {func(_ context.Context, l *Loop, n int) {
			if n%10 != 0 {
				l.Fail(errRound)
			}
		}, false, false, true},
		"a recovery": {func(_ context.Context, l *Loop, n int) {
			if n < 100 {
				l.Fail(errRound)
			}
		}, false, false, true},
		"failed work that is no longer needed": {func(ctx context.Context, l *Loop, n int) {
			if l.Fail(errRound); n == 100 {
				l.Await(ctx, nil, nil)
			}
		}, false, false, false},
		"two failures of rare work": {func(ctx context.Context, l *Loop, _ int) {
			l.Fail(errRound)
			l.Sleep(ctx, day*2/3, nil)
			l.Skip()
		}, false, false, false},
	})
}

// runForADay runs each loop in virtual time. Its rounds begin every minute.
func runForADay(t *testing.T, cases map[string]loopCase) {
	for name, c := range cases {
		synctest.Test(t, func(t *testing.T) {
			var set Set
			ctx, cancel := context.WithCancel(WithSet(t.Context(), &set))
			ctx, l := Start(ctx, "test", Quick)
			done := make(chan struct{})
			go func() {
				defer close(done)
				defer l.Stop()
				for n := 1; l.Sleep(ctx, time.Minute, nil); n++ {
					c.round(ctx, l, n)
				}
			}()
			time.Sleep(day - time.Second)
			got := set.States()["test"]
			if !got.Running || got.Hangs != c.hangs || got.Fails != c.fails ||
				got.LastSuccess.IsZero() == c.succeeds {
				t.Errorf("%s: got %+v, want %+v", name, got, c)
			}
			cancel()
			<-done
			if end := set.States()["test"]; end != (State{LastSuccess: got.LastSuccess,
				Failures: got.Failures}) {
				t.Errorf("%s: got %+v after the stop, want only the results in %+v", name, end, got)
			}
		})
	}
}

func TestOneHungLoopShowsAmongOthersOfItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var set Set
		ctx := WithSet(t.Context(), &set)
		_, hung := Start(ctx, "test", Quick)
		_, busy := Start(ctx, "test", Quick)
		hung.Begin()
		for range 11 {
			busy.Fail(errRound)
			busy.Tick(ctx, time.Minute)
		}
		if got := set.States()["test"]; !got.Hangs || got.Failures != 10 {
			t.Errorf("got %+v, want a hang and 10 failures", got)
		}
	})
}

func TestSleepEndsWithItsPauseAWakeUpOrItsContext(t *testing.T) {
	for _, set := range []*Set{nil, new(Set)} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(WithSet(t.Context(), set), 90*time.Second)
			defer cancel()
			ctx, l := Start(ctx, "test", Quick)
			defer l.Stop()
			wake, began := make(chan struct{}, 1), time.Now()
			wake <- struct{}{}
			for _, want := range []time.Duration{0, time.Minute, 90 * time.Second} {
				if ok := l.Sleep(ctx, time.Minute, wake); time.Since(began) != want ||
					ok != (want <= time.Minute) {
					t.Errorf("got %t after %s, want an end after %s", ok, time.Since(began), want)
				}
			}
		})
	}
}

func TestARoundAllocatesNothing(t *testing.T) {
	ctx, l := Start(WithSet(t.Context(), new(Set)), "test", Quick)
	if n := testing.AllocsPerRun(100, func() {
		l.Sleep(ctx, 0, nil)
		Of(ctx).Advance()
		l.Fail(errRound)
	}); n > 0 {
		t.Errorf("got %v allocations, want none", n)
	}
}
