package pinset

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// maxWatched bounds the changed keys that all watches hold together.
const maxWatched = 1 << 16

// Watch collects the keys under one prefix whose values are set or deleted. It never blocks the
// state machine. Any goroutine may call its methods.
type Watch struct {
	set    *watches
	prefix string
	keys   map[string]struct{} // nil once the watch has ended; guarded by of.mu
}

// watches are the running watches of a machine.
type watches struct {
	mu       sync.Mutex
	byPrefix map[string][]*Watch
	keys     int // number of keys in all watches
}

// WatchValues starts a Watch of the values with a prefix, which must end with a slash. Read the
// values after this call, so that no change is missed. The caller must call Close.
func (m *Machine) WatchValues(prefix string) *Watch {
	all := &m.watches
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byPrefix == nil {
		all.byPrefix = make(map[string][]*Watch)
	}
	w := &Watch{set: all, prefix: prefix, keys: make(map[string]struct{})}
	all.byPrefix[prefix] = append(all.byPrefix[prefix], w)
	return w
}

// Take returns the sorted keys that have changed since the previous call. They include all changes
// up to the applied index. complete is false if the watch has ended: it was closed, a snapshot was
// restored, or there were too many changes.
func (w *Watch) Take() (keys []string, complete bool) {
	w.set.mu.Lock()
	defer w.set.mu.Unlock()
	if w.keys == nil {
		return nil, false
	}
	keys = slices.Sorted(maps.Keys(w.keys))
	w.set.keys -= len(keys)
	w.keys = make(map[string]struct{})
	return keys, true
}

// Close ends the watch. It may be called twice.
func (w *Watch) Close() {
	w.set.mu.Lock()
	defer w.set.mu.Unlock()
	w.set.end(w)
}

// end removes a watch. The caller holds mu.
func (all *watches) end(w *Watch) {
	all.keys -= len(w.keys)
	w.keys = nil
	rest := slices.DeleteFunc(all.byPrefix[w.prefix], func(other *Watch) bool { return other == w })
	if len(rest) == 0 {
		delete(all.byPrefix, w.prefix)
		return
	}
	all.byPrefix[w.prefix] = rest
}

// changed adds each key to the watches whose prefix matches it.
func (all *watches) changed(keys []string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.byPrefix) == 0 {
		return
	}
	for _, key := range keys {
		end := 0
		for part := range strings.SplitAfterSeq(key, "/") {
			end += len(part)
			for _, w := range all.byPrefix[key[:end]] {
				all.keys -= len(w.keys)
				w.keys[key] = struct{}{}
				all.keys += len(w.keys)
			}
		}
	}
	for all.keys > maxWatched {
		all.end(slices.MaxFunc(all.list(), func(a, b *Watch) int { return len(a.keys) - len(b.keys) }))
	}
}

// endAll ends all watches, because any value may have changed.
func (all *watches) endAll() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, w := range all.list() {
		all.end(w)
	}
}

func (all *watches) list() []*Watch {
	return slices.Concat(slices.Collect(maps.Values(all.byPrefix))...)
}
