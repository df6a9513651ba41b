package itest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// workload is the activity of clients during faults, with the invariants of their results.
type workload interface {
	// progress waits until further requests have succeeded. Others are then in flight.
	progress()
	// verify checks the running peers while the clients continue.
	verify()
	// finish stops the clients and checks the final state.
	finish()
}

// workloads run on one cluster at the same time, so that each fault strikes all of them.
type workloads []workload

func together(starts ...func(*faultRun) workload) func(*faultRun) workload {
	return func(r *faultRun) workload {
		var all workloads
		for _, start := range starts {
			all = append(all, start(r))
		}
		return all
	}
}

func noClients(*faultRun) workload { return workloads{} }

func (all workloads) progress() { all.each(workload.progress) }
func (all workloads) verify()   { all.each(workload.verify) }
func (all workloads) finish()   { all.each(workload.finish) }

func (all workloads) each(step func(workload)) {
	for _, w := range all {
		step(w)
	}
}

// clients repeats requests until it is stopped, and records their results. Workloads embed it.
type clients struct {
	t       testing.TB
	batch   int // successful steps that count as progress
	began   time.Time
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	rush    atomic.Int64 // steps to make without a pause

	mu       sync.Mutex      // guards the records of the workload too
	acks     []time.Duration // when steps succeeded, since began
	failures map[string][]error
}

func newClients(t testing.TB, batch int) *clients {
	cs := &clients{t: t, batch: batch, began: time.Now(), failures: make(map[string][]error)}
	cs.ctx, cs.cancel = context.WithCancel(t.Context())
	t.Cleanup(cs.stop)
	return cs
}

// pace returns the interval of a client that runs during faults. Outside fault mode it is longer,
// because steps between the faults only cost processor time.
func pace(every time.Duration) time.Duration {
	if testkit.FaultMode() {
		return every
	}
	return 2*every + 200*time.Millisecond
}

// run starts a client that makes a step at each interval.
func (cs *clients) run(name string, every time.Duration, step func(n int) error) {
	cs.running.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for n := 0; cs.ctx.Err() == nil; n++ {
			err := step(n)
			cs.record(name, err)
			if err != nil || cs.rush.Add(-1) < 0 {
				<-tick.C
			}
		}
	})
}

func (cs *clients) record(name string, err error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	at := time.Since(cs.began)
	if err != nil {
		cs.failures[name] = append(cs.failures[name],
			fmt.Errorf("after %s: %w", at.Round(time.Millisecond), err))
		return
	}
	cs.acks = append(cs.acks, at)
}

// stop waits until the clients have finished their requests. Further calls do nothing.
func (cs *clients) stop() {
	if cs.ctx.Err() == nil {
		defer func() {
			cs.t.Logf("%d steps succeeded; longest time without one: %s", len(cs.acks),
				cs.longestGap().Round(time.Millisecond))
		}()
	}
	cs.cancel()
	cs.running.Wait()
}

// progress suspends the pauses of the clients, so that the next fault interrupts many requests.
func (cs *clients) progress() {
	cs.t.Helper()
	cs.rush.Store(int64(2 * cs.batch))
	cs.awaitSteps(cs.batch)
}

// awaitSteps waits for n more successful steps.
func (cs *clients) awaitSteps(n int) { cs.t.Helper(); cs.await("steps", n, cs.succeeded) }

func (cs *clients) verify() {}

func (cs *clients) succeeded() int { return len(cs.acks) }

func (cs *clients) locked(count func() int) int {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return count()
}

// await waits until a count has grown by n. It calls count with the lock held.
func (cs *clients) await(what string, n int, count func() int) {
	cs.t.Helper()
	before := cs.locked(count)
	Eventually(cs.t, time.Minute, func() error {
		if got := cs.locked(count) - before; got < n {
			return fmt.Errorf("%d further %s succeeded, want %d; failures: %v", got, what, n, cs.failed())
		}
		return nil
	})
}

// failed returns the latest failure of each client that had any.
func (cs *clients) failed() (latest []string) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(cs.failures)) {
		errs := cs.failures[name]
		latest = append(latest, fmt.Sprintf("%s: %d failures, the latest: %v", name, len(errs),
			errs[len(errs)-1]))
	}
	return latest
}

func (cs *clients) expectNoFailures() {
	cs.t.Helper()
	if failed := cs.failed(); failed != nil {
		cs.t.Errorf("requests failed: %s", strings.Join(failed, "\n"))
	}
}

// longestGap returns the longest time between two successive successful steps.
func (cs *clients) longestGap() (longest time.Duration) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for i := 1; i < len(cs.acks); i++ {
		longest = max(longest, cs.acks[i]-cs.acks[i-1])
	}
	return longest
}
