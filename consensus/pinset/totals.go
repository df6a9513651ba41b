package pinset

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/syncs"
)

// Totals counts the pins by their holders. The counts are only in memory: MaintainTotals computes
// them once after a start or a restore, and each applied entry updates them.
type Totals struct {
	Index  uint64  // index of the last log entry that the totals include
	Groups []Group // in no order
}

// Group counts the pins with the same type, holders and number of copies.
type Group struct {
	Template clusterapi.Pin // a read-only pin with only the group's type, holders and copies
	Pins     int
}

// groups maps the encoded type, copies and holders of a Group to that Group. In a difference
// between two totals, Pins may be negative.
type groups map[string]Group

// GroupKey returns the same text for all pins of one Group.
func GroupKey(pin clusterapi.Pin) string {
	return groupKey(pin, slices.Sorted(slices.Values(pin.Allocations)))
}

func groupKey(pin clusterapi.Pin, sortedHolders []peer.ID) string {
	key := binary.AppendUvarint(nil, uint64(pin.Type))
	key = binary.AppendVarint(key, int64(pin.ReplicationFactorMin))
	key = binary.AppendVarint(key, int64(pin.ReplicationFactorMax))
	for _, id := range sortedHolders {
		key = appendBytes(key, []byte(id))
	}
	return string(key)
}

func (g groups) add(pin clusterapi.Pin, pins int) {
	holders := slices.Sorted(slices.Values(pin.Allocations))
	like := clusterapi.Pin{Type: pin.Type, Allocations: holders}
	like.ReplicationFactorMin = pin.ReplicationFactorMin
	like.ReplicationFactorMax = pin.ReplicationFactorMax
	g.addGroup(groupKey(pin, holders), Group{like, pins})
}

func (g groups) addGroup(key string, more Group) {
	more.Pins += g[key].Pins
	if more.Pins == 0 {
		delete(g, key)
		return
	}
	g[key] = more
}

func (g groups) addAll(more groups) {
	for key, group := range more {
		g.addGroup(key, group)
	}
}

// runningTotals keeps the Totals up to date. While the pins are being counted, it holds only the
// changes since the count began.
type runningTotals struct {
	wanted chan struct{} // signalled when the pins must be counted
	// writing is held while a batch is written and its changes are added to the totals, so that a
	// count sees each change once. Readers do not take it, because a write may stall.
	writing sync.Mutex

	mu      sync.Mutex
	groups  groups
	index   uint64
	counted bool
	resets  int // number of calls of reset; a count that overlaps one is discarded
}

// reset discards the totals and requests a new count, after the state was loaded at a log index.
func (t *runningTotals) reset(index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.groups = make(groups)
	t.index = index
	t.counted = false
	t.resets++
	syncs.Notify(t.wanted)
}

// commit writes a batch that ends with the entry at index, and adds the batch's changes to the
// totals.
func (t *runningTotals) commit(batch database.Batch, index uint64, difference groups) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	if err := batch.Commit(pebble.NoSync); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.groups.addAll(difference)
	t.index = index
	return nil
}

// Totals returns the totals, unless the pins are still being counted. Its cost depends only on the
// number of groups.
func (m *Machine) Totals() (_ Totals, counted bool) {
	t := &m.totals
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.counted {
		return Totals{}, false
	}
	return Totals{Index: t.index, Groups: slices.Collect(maps.Values(t.groups))}, true
}

// MaintainTotals counts the pins after the start and after each restore, while entries are applied.
// It returns nil when ctx ends or the machine closes. Only one call may run.
func (m *Machine) MaintainTotals(ctx context.Context) error {
	for m.await(ctx, m.totals.wanted) == nil {
		err := m.countTotals(ctx)
		if ctx.Err() != nil || errors.Is(err, ErrClosed) {
			break
		}
		if err != nil {
			return fmt.Errorf("count the pins by their holders: %w", err)
		}
	}
	return nil
}

func (m *Machine) countTotals(ctx context.Context) error {
	if err := m.enter(); err != nil {
		return err
	}
	defer m.mu.RUnlock()
	it, resets, err := m.totals.beginCount(m.db)
	if err != nil {
		return err
	}
	found := make(groups)
	for it.First(); it.Valid(); it.Next() {
		if err := m.interrupted(ctx); err != nil {
			return errors.Join(err, it.Close())
		}
		pin, err := decodeStored(it.Value())
		if err != nil {
			return errors.Join(err, it.Close())
		}
		found.add(pin, 1)
	}
	if err := it.Close(); err != nil { // Close returns the iterator's error
		return err
	}
	m.totals.endCount(found, resets)
	return nil
}

// beginCount returns an iterator over the pins to count. It empties the running totals, which then
// collect only the later changes that the iterator does not see.
func (t *runningTotals) beginCount(db *database.DB) (_ *pebble.Iterator, resets int, _ error) {
	t.writing.Lock()
	defer t.writing.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.groups = make(groups)
	t.counted = false
	it, err := db.NewIter(keysOf(keyPin))
	return it, t.resets, err
}

func (t *runningTotals) endCount(found groups, resets int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.resets == resets {
		t.groups.addAll(found)
		t.counted = true
	}
}
