package consensus

import (
	"slices"
	"sort"
	"sync"

	"github.com/hashicorp/raft"
)

// minEntryWeight is the weight of a small entry. Each entry costs time at a start, whatever its
// size, so the number of entries must be bounded too.
const minEntryWeight = 512

// logWeights tracks the weight of raft's log. The weight of an entry is its size in bytes, and at
// least minEntryWeight. Results may be off by resolution, so that memory need not grow with each
// entry. Any goroutine may call the methods.
type logWeights struct {
	resolution int64 // minimum weight between two marks

	mu    sync.Mutex
	marks []weightMark // in the order of the log
	total int64        // weight of all entries that were added
}

// weightMark is the value of logWeights.total before an entry.
type weightMark struct {
	index  uint64
	before int64
}

// add records entries that were appended to the log. They replace any entries from their index on.
func (w *logWeights) add(entries ...*raft.Log) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range entries {
		for n := len(w.marks); n > 0 && w.marks[n-1].index >= e.Index; n-- {
			w.marks, w.total = w.marks[:n-1], w.marks[n-1].before
		}
		if n := len(w.marks); n == 0 || w.total-w.marks[n-1].before >= w.resolution {
			w.marks = append(w.marks, weightMark{e.Index, w.total})
		}
		w.total += max(int64(len(e.Data)), minEntryWeight)
	}
}

// after returns the weight of the entries that follow an index.
func (w *logWeights) after(index uint64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.marks) == 0 {
		return 0
	}
	return w.total - w.marks[w.markOf(index+1)].before
}

// lastEntries returns the first index of the log's newest entries that have the given weight
// together. It returns 0 if the whole log is lighter.
func (w *logWeights) lastEntries(weight int64) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := sort.Search(len(w.marks), func(i int) bool { return w.total-w.marks[i].before < weight })
	if n == 0 {
		return 0
	}
	return w.marks[n-1].index
}

// forget frees the marks of the entries before an index.
func (w *logWeights) forget(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.marks = slices.Delete(w.marks, 0, w.markOf(index))
}

// markOf returns the position of the last mark at or before an index, or 0 if there is none.
func (w *logWeights) markOf(index uint64) int {
	return max(0, sort.Search(len(w.marks), func(i int) bool { return w.marks[i].index > index })-1)
}
