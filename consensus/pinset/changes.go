package pinset

import (
	"context"
	"maps"
	"slices"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/syncs"
)

// maxDirty bounds the set of changed CIDs waiting for the consumer.
const maxDirty = 65536

// Changes lists the pins that may have changed since the previous call of Next. It has only their
// CIDs: read the pins from the state.
type Changes struct {
	// All means that anything may have changed: a snapshot was restored, or the consumer fell too far
	// behind.
	All bool
	// CIDs were pinned, changed or unpinned. Each appears once, in no order.
	CIDs []clusterapi.Cid
}

// dirtySet collects changed CIDs for one consumer. It never blocks the state machine.
type dirtySet struct {
	wake chan struct{}

	mu    sync.Mutex
	all   bool
	set   map[clusterapi.Cid]struct{}
	taken Changes // last result of take; the consumer may still be handling it
}

func newDirtySet() *dirtySet {
	return &dirtySet{set: make(map[clusterapi.Cid]struct{}), wake: make(chan struct{}, 1)}
}

func (d *dirtySet) add(cids []clusterapi.Cid) {
	if len(cids) == 0 {
		return
	}
	d.mu.Lock()
	for _, c := range cids {
		if d.all {
			break
		}
		d.set[c] = struct{}{}
		if len(d.set) > maxDirty {
			d.all = true
			d.set = make(map[clusterapi.Cid]struct{})
		}
	}
	d.mu.Unlock()
	syncs.Notify(d.wake)
}

func (d *dirtySet) addAll() {
	d.mu.Lock()
	d.all = true
	d.set = make(map[clusterapi.Cid]struct{})
	d.mu.Unlock()
	syncs.Notify(d.wake)
}

// take empties the set. It returns false if the set was empty.
func (d *dirtySet) take() (Changes, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.taken = Changes{}
	if !d.all && len(d.set) == 0 {
		return Changes{}, false
	}
	d.taken = Changes{All: d.all, CIDs: slices.Collect(maps.Keys(d.set))}
	d.all = false
	d.set = make(map[clusterapi.Cid]struct{})
	return d.taken, true
}

// Next waits for pin changes since the previous call and returns them. Only one consumer may use it
// at a time. After a start it includes changes that raft replays from the log, but none from
// before: scan the state once at start. It fails with ErrClosed or ctx's error.
func (m *Machine) Next(ctx context.Context) (Changes, error) {
	for {
		if ch, ok := m.dirty.take(); ok {
			return ch, nil
		}
		if err := m.await(ctx, m.dirty.wake); err != nil {
			return Changes{}, err
		}
	}
}

// UnhandledChanges returns the changes that the consumer of Next may not have handled yet: the
// queued ones, and its latest batch. A CID may appear twice. Any goroutine may call it.
func (m *Machine) UnhandledChanges() Changes {
	d := m.dirty
	d.mu.Lock()
	defer d.mu.Unlock()
	return Changes{All: d.all || d.taken.All,
		CIDs: slices.AppendSeq(slices.Clone(d.taken.CIDs), maps.Keys(d.set))}
}
