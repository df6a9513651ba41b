package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// overlay is the sum of all changes through the API, up to a revision.
type overlay struct {
	revision uint64   // of the last change; 0: no change
	changes  []Change // sorted by path
}

// record is the plain form of a value. The zero value means that the setting is removed.
type record struct {
	Value json.RawMessage `json:"value,omitempty"`
}

// table has the stored changes. Without a state it only encodes and decodes them.
func table(sealer records.Sealer) records.Table[record] {
	return records.Table[record]{Prefix: prefix, Codec: records.JSON[record](0), Sealer: sealer}
}

// decodeOverlay decodes the values of the cluster. It skips unreadable ones and names them in the
// error.
func decodeOverlay(values []pinset.Value, sealer records.Sealer) (shared overlay, err error) {
	for _, v := range values {
		if v.Key == versionKey {
			shared.revision = v.Revision
			continue
		}
		c, fault := decodeChange(v, sealer)
		if fault != nil {
			err = errors.Join(err, fault)
			continue
		}
		shared.changes = append(shared.changes, c)
	}
	sortChanges(shared.changes)
	return shared, err
}

func decodeChange(v pinset.Value, sealer records.Sealer) (c Change, err error) {
	c.Path, err = parseKey(v.Key)
	if err != nil {
		return c, err
	}
	stored, err := table(sealer).Read([]pinset.Value{v})
	if err != nil {
		return c, fmt.Errorf("setting %s: %w", c.Path, err)
	}
	value := stored[0].Value.Value
	c.Removed = value == nil
	if c.Removed {
		return c, nil
	}
	if err := json.Unmarshal(value, &c.Value); err != nil {
		return c, fmt.Errorf("decode setting %s: %w", c.Path, err)
	}
	return c, nil
}

// with returns the overlay after further changes. A change replaces earlier ones at its path and
// below. Earlier ones above it stay, and are applied first.
func (o overlay) with(changes []Change) overlay {
	o.changes = slices.Clone(o.changes)
	for _, c := range changes {
		o.changes = slices.DeleteFunc(o.changes, func(old Change) bool { return old.Path.within(c.Path) })
	}
	o.changes = append(o.changes, changes...)
	sortChanges(o.changes)
	return o
}

// ops returns the operations that commit these changes. They fail if another change came first.
func (o overlay) ops(changes []Change, sealer records.Sealer) ([]pinset.Op, error) {
	ops := []pinset.Op{pinset.SetValueOp(versionKey, nil).IfRevision(o.revision)}
	for _, old := range o.changes {
		covers := func(c Change) bool { return len(old.Path) > len(c.Path) && old.Path.within(c.Path) }
		if slices.ContainsFunc(changes, covers) {
			ops = append(ops, pinset.DelValueOp(old.Path.key()))
		}
	}
	for _, c := range changes {
		var r record
		if !c.Removed {
			value, err := json.Marshal(c.Value)
			if err != nil {
				return nil, fmt.Errorf("encode setting %s: %w", c.Path, err)
			}
			r.Value = value
		}
		ops = append(ops, table(sealer).Put(strings.TrimPrefix(c.Path.key(), prefix), r))
	}
	return ops, nil
}

func sortChanges(changes []Change) {
	slices.SortFunc(changes, func(a, b Change) int { return slices.Compare(a.Path, b.Path) })
}
