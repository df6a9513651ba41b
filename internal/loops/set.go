package loops

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Set has the loops of one peer. The zero value is ready to use, by any goroutine.
type Set struct {
	works sync.Map // *work by Name
}

// work is the record of all loops with one name. It outlives them, so that its counter never falls.
type work struct {
	lastSuccess atomic.Int64 // in nanoseconds since 1970; 0: none
	failures    atomic.Uint64
	running     sync.Map // its keys are of the type *Loop
}

type setKey struct{}

// WithSet returns a context whose loops belong to set, which may be nil. Like a tracer, a set
// changes no result, so it travels with the context that every loop already has.
func WithSet(ctx context.Context, set *Set) context.Context {
	return context.WithValue(ctx, setKey{}, set)
}

// SetOf returns the set of ctx, or nil.
func SetOf(ctx context.Context) *Set {
	set, _ := ctx.Value(setKey{}).(*Set)
	return set
}

func (s *Set) add(name Name, l *Loop) {
	w, _ := s.works.LoadOrStore(name, new(work))
	l.work = w.(*work)
	l.work.running.Store(l, nil)
}

func (w *work) remove(l *Loop) { w.running.Delete(l) }

// State describes the loops with one name.
type State struct {
	Running     bool      // at least one has not stopped
	LastSuccess time.Time // the end of the latest successful round; zero: none
	Failures    uint64    // failed rounds
	Hangs       bool      // a round has exceeded its limit
	Fails       bool      // a running loop keeps failing
}

// States returns the state of each name that has ever run. It does not wait for any work.
func (s *Set) States() map[Name]State {
	states := make(map[Name]State)
	for name, value := range s.works.Range {
		w := value.(*work)
		state := State{Failures: w.failures.Load()}
		if at := w.lastSuccess.Load(); at != 0 {
			state.LastSuccess = time.Unix(0, at)
		}
		for l := range w.running.Range {
			hangs, fails := l.(*Loop).check()
			state.Running, state.Hangs, state.Fails = true, state.Hangs || hangs, state.Fails || fails
		}
		states[name.(Name)] = state
	}
	return states
}
