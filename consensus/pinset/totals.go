package pinset

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/underlay/underlay/internal/database"
)

// The totals are stored beside the sums (see sums.go), so all releases treat their keys as local.
const (
	// keyTotaled holds the log index up to which the totals are complete. Followed by a GroupKey, it
	// holds the number of pins in that group. Both are 8 bytes, big endian.
	keyTotaled  = keySummed + "t"
	endOfTotals = keySummed + "u"
)

// Totals counts the pins by their holders. Each applied entry updates the counts.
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

// templateOf decodes a GroupKey.
func templateOf(key []byte) (pin clusterapi.Pin, _ error) {
	r := newReader(key)
	pin.Type = clusterapi.PinType(r.Uvarint())
	pin.ReplicationFactorMin = int(protowire.DecodeZigZag(r.Uvarint()))
	pin.ReplicationFactorMax = int(protowire.DecodeZigZag(r.Uvarint()))
	for r.Err == nil && len(r.Rest) > 0 {
		pin.Allocations = append(pin.Allocations, peer.ID(r.Bytes()))
	}
	return pin, r.Err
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

// writeChanges adds to a batch the totals that result from a difference, as of a log index.
func (g groups) writeChanges(batch database.Batch, difference groups, index uint64) error {
	err := batch.Set([]byte(keyTotaled), binary.BigEndian.AppendUint64(nil, index), nil)
	for key, change := range difference {
		stored := []byte(keyTotaled + key)
		if pins := uint64(g[key].Pins + change.Pins); pins == 0 {
			err = errors.Join(err, batch.Delete(stored, nil))
		} else {
			err = errors.Join(err, batch.Set(stored, binary.BigEndian.AppendUint64(nil, pins), nil))
		}
	}
	return err
}

// runningTotals has the stored totals in memory. Only raft's goroutine changes it.
type runningTotals struct {
	mu     sync.Mutex // never held during a write, which may stall
	groups groups
	index  uint64
}

// commit writes a batch that ends with the entry at index, together with its changes of the totals.
func (t *runningTotals) commit(batch database.Batch, index uint64, difference groups) error {
	if err := t.groups.writeChanges(batch, difference, index); err != nil {
		return err
	}
	if err := batch.Commit(pebble.NoSync); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, change := range difference {
		t.groups.addGroup(key, change)
	}
	t.index = index
	return nil
}

// Totals returns the totals. Its cost depends only on the number of groups.
func (m *Machine) Totals() Totals {
	t := &m.totals
	t.mu.Lock()
	defer t.mu.Unlock()
	return Totals{Index: t.index, Groups: slices.Collect(maps.Values(t.groups))}
}

// loadTotals reads the totals. It first counts all pins after a restore, and after a release before
// 0.7 has written to the state.
func (m *Machine) loadTotals(applied uint64) error {
	complete, err := m.number(keyTotaled)
	if err == nil && complete != applied {
		err = m.rebuildTotals(applied)
	}
	if err != nil {
		return fmt.Errorf("count the pins by their holders: %w", err)
	}
	found := make(groups)
	bounds := between([]byte(keyTotaled+"\x00"), []byte(endOfTotals))
	err = m.walk(bounds, func(it *pebble.Iterator) (bool, error) {
		template, err := templateOf(it.Key()[len(keyTotaled):])
		found.add(template, int(bigEndian(it.Value())))
		return true, err
	})
	if err != nil {
		return fmt.Errorf("read the totals of pins: %w", err)
	}
	m.totals.mu.Lock()
	defer m.totals.mu.Unlock()
	m.totals.groups, m.totals.index = found, applied
	return nil
}

func (s *Store) rebuildTotals(applied uint64) (err error) {
	found := make(groups)
	err = s.walk(keysOf(keyPin), func(it *pebble.Iterator) (bool, error) {
		pin, err := decodeStored(it.Value())
		found.add(pin, 1)
		return true, err
	})
	if err != nil {
		return err
	}
	if err := s.db.DeleteRange([]byte(keyTotaled), []byte(endOfTotals), pebble.NoSync); err != nil {
		return err
	}
	batch := s.db.NewBatch()
	defer func() { err = errors.Join(err, batch.Close()) }()
	if err := groups(nil).writeChanges(batch, found, applied); err != nil {
		return err
	}
	return batch.Commit(pebble.NoSync)
}
