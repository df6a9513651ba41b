package leadertask

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// fakeState lets a test set the leader and the latest revision of the values.
type fakeState struct {
	leads  atomic.Bool
	barred atomic.Bool // an elected member may not work yet
	last   atomic.Uint64
	calls  atomic.Int64 // of all methods of State

	elections, changes syncs.Broadcast
	loops              loops.Set
}

func (s *fakeState) elect(leads bool) {
	s.leads.Store(leads)
	s.elections.Wake()
}

func (s *fakeState) change(index uint64) {
	s.last.Store(index)
	s.changes.Wake()
}

func (s *fakeState) Elected() (bool, <-chan struct{}) {
	s.calls.Add(1)
	changed := s.elections.Next()
	return s.leads.Load(), changed
}

func (s *fakeState) Leads() bool {
	s.calls.Add(1)
	return s.leads.Load() && !s.barred.Load()
}

func (s *fakeState) NextValuesIn(ctx context.Context, _ []string, seen uint64) (uint64, error) {
	s.calls.Add(1)
	for changed := s.changes.Next(); s.last.Load() <= seen; changed = s.changes.Next() {
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	return s.last.Load(), nil
}

// run serves one task in virtual time, until the function ends.
func run(t *testing.T, d Task, f func(s *fakeState)) {
	synctest.Test(t, func(t *testing.T) {
		o := &fakeState{}
		ctx, cancel := context.WithCancel(loops.WithSet(t.Context(), &o.loops))
		served := make(chan error, 1)
		go func() { served <- Serve(ctx, o, slog.New(slog.DiscardHandler), d) }()
		f(o)
		cancel()
		if err := <-served; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
}

// wait lets virtual time pass.
func wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// Only the leader works, after its first pause and then once in every period.
func TestOnlyTheLeaderWorks(t *testing.T) {
	var runs, terms atomic.Int64
	d := Task{Name: "test", Every: 10 * time.Second, First: time.Minute,
		Begin: func() { terms.Add(1) },
		Do:    func(context.Context) (bool, error) { runs.Add(1); return false, nil }}
	run(t, d, func(s *fakeState) {
		check := func(when string, want int64) {
			t.Helper()
			if runs.Load() != want {
				t.Errorf("%s: %d runs, want %d", when, runs.Load(), want)
			}
		}
		wait(time.Hour)
		check("a follower", 0)
		s.elect(true)
		wait(time.Minute)
		check("during the first pause", 0)
		wait(30 * time.Second)
		check("later", 3)
		s.elect(false)
		wait(time.Hour)
		check("out of office", 3)
		s.elect(true)
		wait(2 * time.Second)
		check("in office again", 3)
		if terms.Load() != 2 {
			t.Errorf("%d terms, want 2", terms.Load())
		}
	})
}

// A failed run is repeated, each time after a longer pause.
func TestFailuresAreRepeated(t *testing.T) {
	var runs atomic.Int64
	var works atomic.Bool
	d := Task{Name: "test", Every: time.Hour, Do: func(context.Context) (bool, error) {
		if runs.Add(1); !works.Load() {
			return false, errors.New("not now")
		}
		return false, nil
	}}
	run(t, d, func(s *fakeState) {
		s.elect(true)
		wait(time.Hour)
		if runs.Load() < 60 || runs.Load() > 70 {
			t.Errorf("%d attempts in an hour, want one a minute and a few at first", runs.Load())
		}
		works.Store(true)
		wait(2 * time.Minute)
		done := runs.Load()
		wait(50 * time.Minute)
		if runs.Load() != done {
			t.Errorf("%d runs after a success, within the period", runs.Load()-done)
		}
	})
}

// A task on values sleeps until one of them changes, unless work is left.
func TestTaskWaitsForChanges(t *testing.T) {
	var runs atomic.Int64
	var finished atomic.Bool
	d := Task{Name: "test", Every: time.Second, Spaces: []string{"test"},
		Do: func(context.Context) (bool, error) { runs.Add(1); return !finished.Load(), nil }}
	run(t, d, func(s *fakeState) {
		s.elect(true)
		wait(time.Minute)
		if runs.Load() != 0 {
			t.Errorf("%d runs without any value", runs.Load())
		}
		s.change(7)
		wait(time.Minute)
		if runs.Load() < 25 {
			t.Errorf("%d runs in a minute while work is left", runs.Load())
		}
		finished.Store(true)
		wait(3 * time.Second)
		done := runs.Load()
		wait(time.Hour)
		if runs.Load() != done {
			t.Errorf("%d runs without a change", runs.Load()-done)
		}
		s.change(8)
		wait(3 * time.Second)
		if runs.Load() != done+1 {
			t.Errorf("%d runs after a change, want 1", runs.Load()-done)
		}
	})
}

// Neither a follower nor a resting leader polls.
func TestIdleTasksSleep(t *testing.T) {
	d := Task{Name: "test", Every: time.Second / 10, Spaces: []string{"test"},
		Do: func(context.Context) (bool, error) { return false, nil }}
	run(t, d, func(s *fakeState) {
		s.change(1)
		for _, leads := range []bool{false, true, false} {
			s.elect(leads)
			wait(time.Minute)
			before := s.calls.Load()
			wait(time.Hour)
			if calls := s.calls.Load() - before; calls != 0 {
				t.Errorf("leads=%v: %d calls in an idle hour", leads, calls)
			}
		}
	})
}

// Each reason for work ends that sleep within a second.
func TestRestEnds(t *testing.T) {
	for name, cause := range map[string]func(*fakeState){
		"a change":                          func(s *fakeState) { s.change(2) },
		"the longest rest is over":          func(*fakeState) { wait(30 * time.Second) },
		"a new term, without a visible gap": func(o *fakeState) { o.elect(true) },
		"the member may work at last": func(o *fakeState) {
			o.barred.Store(true)
			o.change(2)
			wait(time.Hour)
			o.barred.Store(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			var runs atomic.Int64
			d := Task{Name: "test", Every: time.Second, Spaces: []string{"test"},
				MaxIdle: time.Minute,
				Do:      func(context.Context) (bool, error) { runs.Add(1); return false, nil }}
			run(t, d, func(o *fakeState) {
				o.change(1)
				o.elect(true)
				wait(30 * time.Second)
				before := runs.Load()
				cause(o)
				if wait(time.Second); before != 1 || runs.Load() != 2 {
					t.Errorf("%d runs, and then %d; want 1 and 2", before, runs.Load())
				}
			})
		})
	}
}

// A task is stuck only if its work hangs or keeps failing, and not while it waits for the lead, for
// its first run or for a change.
func TestStuckTasksAreNoticed(t *testing.T) {
	var hangs, fails atomic.Bool
	var released syncs.Broadcast
	d := Task{Name: "test", First: time.Hour, Every: time.Second, Paced: true, Spaces: []string{"a"},
		Do: func(context.Context) (bool, error) {
			if hangs.Load() {
				<-released.Next()
			}
			if fails.Load() {
				return false, errors.New("not now")
			}
			return false, nil
		}}
	run(t, d, func(s *fakeState) {
		defer released.Wake()
		check := func(when string, after time.Duration, want loops.State) {
			t.Helper()
			wait(after)
			got := s.loops.States()["test"]
			if got.Running != want.Running || got.Hangs != want.Hangs || got.Fails != want.Fails {
				t.Errorf("%s: got %+v, want %+v", when, got, want)
			}
		}
		s.change(1)
		check("a follower", time.Hour, loops.State{})
		s.elect(true)
		check("before the first run", time.Hour/2, loops.State{Running: true})
		check("a day without a change", 24*time.Hour, loops.State{Running: true})
		hangs.Store(true)
		s.change(2)
		check("a slow run", 9*time.Minute, loops.State{Running: true})
		check("a hung run", 2*time.Minute, loops.State{Running: true, Hangs: true})
		hangs.Store(false)
		fails.Store(true)
		released.Wake()
		check("a short outage", 5*time.Minute, loops.State{Running: true})
		check("a long outage", 10*time.Minute, loops.State{Running: true, Fails: true})
		s.elect(false)
		check("a follower again", time.Second, loops.State{})
		if got := s.loops.States()["test"]; got.Failures < 15 || got.LastSuccess.IsZero() {
			t.Errorf("got %+v, want the failures and the last success of its term", got)
		}
	})
}
