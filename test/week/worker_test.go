package week

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// operator is the name of the worker that injects the faults, in the test's own goroutine.
const operator = "operator"

// worker is a goroutine that sends one request at a time.
type worker struct {
	*run
	name string
	// choices decides what to do. routes decides through which peer, and is separate because the
	// number of retries differs between runs.
	choices, routes *rand.Rand
	only            int // the index of the peer that gets all requests, or anyPeer
	serial          int
	accounts        []*account
}

const anyPeer = -1

func (r *run) newWorker(name string, n uint64) *worker {
	return &worker{run: r, name: name, only: anyPeer, choices: rand.New(rand.NewPCG(r.seed, 2*n)),
		routes: rand.New(rand.NewPCG(r.seed, 2*n+1))}
}

// work makes random steps until stop ends.
func (w *worker) work(stop context.Context) {
	for stop.Err() == nil {
		if !w.rush.Load() {
			syncs.Sleep(stop, time.Duration(w.routes.Int64N(int64(2*w.pace))))
		}
		var weighted []step
		for _, f := range w.accounts[w.choices.IntN(len(w.accounts))].features {
			for _, s := range f.steps() {
				weighted = append(weighted, slices.Repeat([]step{s}, s.weight)...)
			}
		}
		w.take(weighted[w.choices.IntN(len(weighted))])
	}
}

func (w *worker) take(s step) {
	w.working.RLock()
	defer w.working.RUnlock()
	s.do()
	w.stepsMade.Add(1)
}

func (w *worker) notef(format string, args ...any) {
	w.journal.note(w.name, fmt.Sprintf(format, args...))
}

// failf reports a violation with the steps that led to it, and ends the run. It does not return.
func (w *worker) failf(format string, args ...any) {
	if w.ctx.Err() == nil { // later failures may be effects of the first
		text := fmt.Sprintf(format, args...)
		w.t.Errorf("%s, after %.2fs: %s\nrecent steps:\n%s", w.name,
			time.Since(w.journal.began).Seconds(), text, w.journal.recent(text))
		w.cancel()
	}
	w.quit()
}

// quitIfFailed ends the worker if another has found a violation.
func (w *worker) quitIfFailed() {
	if w.ctx.Err() != nil {
		w.quit()
	}
}

func (w *worker) quit() {
	if w.name == operator {
		w.t.FailNow()
	}
	runtime.Goexit()
}

// route returns the index of the peer for the next request. A peer that is down gets fewer
// requests, so that a frozen one does not block all workers at once.
func (w *worker) route() int {
	if w.only != anyPeer {
		return w.only
	}
	for {
		n := w.routes.IntN(w.peers)
		if n != int(w.down.Load()) || w.routes.IntN(8) == 0 {
			return n
		}
	}
}

// throughEachPeer calls f once for each peer, which gets all its requests.
func (w *worker) throughEachPeer(f func()) {
	defer func() { w.only = anyPeer }()
	for w.only = range w.peers {
		f()
	}
}

// chance returns true in so many of a hundred calls.
func (w *worker) chance(percent int) bool { return w.choices.IntN(100) < percent }

// pick returns a random key of a map, or false if it is empty.
func pick[V any](w *worker, from map[string]V) (string, bool) {
	n := w.choices.Uint64()
	if len(from) == 0 {
		return "", false
	}
	return sorted(from)[n%uint64(len(from))], true
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// move moves all entries of a map to another.
func move[V any](from, to map[string]V) {
	maps.Copy(to, from)
	clear(from)
}
