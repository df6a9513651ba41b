package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/peer/pins/replication"
)

// item is a key from the backup or the cluster, together with the backup's value for it, if any.
type item struct {
	key   string
	saved Value
}

// valueMerge merges the values of the file with the keys of the cluster, and batches them.
type valueMerge struct {
	*job
	queue   func(commit) error
	current *stream[string]
	batch   []item
	bytes   int
}

func (j *job) mergeValues(ctx context.Context, queue func(commit) error) *valueMerge {
	list := func(f func(string) error) error {
		if j.keepsResources() {
			return nil
		}
		for _, r := range j.ranges() {
			if err := j.eachKey(ctx, r, f); err != nil {
				return err
			}
		}
		return nil
	}
	return &valueMerge{job: j, queue: queue,
		current: newStream(func(key string) string { return key }, list)}
}

// keyRange selects the keys with from <= key < to.
type keyRange struct{ from, to string }

// ranges returns the ranges of keys that the restore may change, in order.
func (j *job) ranges() (all []keyRange) {
	if j.part == nil {
		return []keyRange{{"", pins.EndOfKeys}}
	}
	for _, key := range j.part.Keys {
		all = append(all, keyRange{key, key + "\x00"})
	}
	for _, prefix := range j.part.Prefixes {
		all = append(all, keyRange{prefix, prefix + pins.EndOfKeys})
	}
	slices.SortFunc(all, func(a, b keyRange) int { return strings.Compare(a.from, b.from) })
	return slices.Compact(all)
}

// eachKey calls f with each of the cluster's keys in a range. It skips the spaces that backups
// omit.
func (j *job) eachKey(ctx context.Context, r keyRange, f func(key string) error) error {
	return pins.EachValue(consensus.WithStale(ctx), j.State, r.from, r.to,
		func(key string, _ []byte) error { return f(key) })
}

// selects reports whether the restore writes a key of the backup.
func (j *job) selects(key string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
	switch {
	// Spaces that backups omit are never restored, even if a backup of an older release has them.
	case space.Of(key).NoBackup:
		return false
	case j.part != nil:
		return slices.Contains(j.part.Keys, key) || slices.ContainsFunc(j.part.Prefixes, begins)
	}
	return !j.keepsResources() || backup.IsPlacement(key)
}

// add merges the backup's next value into the current batch.
func (m *valueMerge) add(v backup.Value) error {
	if !m.selects(v.Key) {
		return nil
	}
	if _, _, err := m.current.advance(v.Key, m.notInBackup); err != nil {
		return err
	}
	return m.push(item{v.Key, Value{Data: v.Data, Exists: true}})
}

// notInBackup handles a key of the cluster that is missing from the backup.
func (m *valueMerge) notInBackup(key string) error { return m.push(item{key: key}) }

func (m *valueMerge) push(it item) error {
	full := len(m.batch) >= batchItems || m.bytes >= batchBytes
	if full && (m.bytes >= atomicBytes || !m.isAtomic(it.key)) {
		if err := m.flush(); err != nil {
			return err
		}
	}
	m.batch = append(m.batch, it)
	m.bytes += len(it.key) + len(it.saved.Data)
	return nil
}

func (j *job) isAtomic(key string) bool {
	return slices.ContainsFunc(j.rules, func(r Rules) bool { return r.Atomic && r.covers(key) })
}

func (r Rules) covers(key string) bool { return slices.Contains(r.Spaces, spaceOf(key)) }

// end handles the cluster's keys that come after the last one of the backup. Further calls do
// nothing.
func (m *valueMerge) end() error {
	if _, _, err := m.current.advance(pins.EndOfKeys, m.notInBackup); err != nil {
		return err
	}
	return m.flush()
}

func (m *valueMerge) flush() error {
	batch := m.batch
	if len(batch) == 0 {
		return nil
	}
	m.batch, m.bytes = nil, 0
	return m.queue(func(ctx context.Context) error { return m.commitValues(ctx, batch) })
}

// decision has the operations and the plan entries that result from applying the rules to one
// batch.
type decision struct {
	ops         []pinset.Op
	planEntries []planEntry
	skipKeys    map[string]bool
	heldOwners  []string
	// values is the number of restored values, which is added to api.Restored.Values.
	values int
}

// commitValues applies the rules to a batch of keys, using the cluster's current values, and
// commits the result.
func (j *job) commitValues(ctx context.Context, batch []item) error {
	var d decision
	done, err := j.State.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		d = decision{skipKeys: make(map[string]bool)}
		for _, it := range batch {
			if err := j.decide(authz.AsOperator(ctx), it, &d); err != nil {
				return nil, fmt.Errorf("restore a value of the kind %s: %w", spaceOf(it.key), err)
			}
		}
		if j.DryRun {
			return nil, nil
		}
		return append(d.ops, j.checkpointAtomic(batch)...), nil
	}, consensus.CommitOptions{})
	// Wait until this peer has applied the batch, because the rules for the next batch may read its
	// values.
	if err == nil {
		err = j.State.WaitApplied(ctx, done.Index)
	}
	if err != nil {
		return fmt.Errorf("restore the shared values: %w", err)
	}
	j.result.Values += d.values
	for _, m := range d.planEntries {
		j.plan.add(m)
	}
	for _, owner := range d.heldOwners {
		j.inUse[owner] = true
	}
	maps.Copy(j.skipKeys, d.skipKeys)
	for _, it := range batch {
		delete(j.skipKeys, it.key)
	}
	return nil
}

// decide applies the rules to one key, and adds the resulting operations and plan entries to d.
func (j *job) decide(ctx context.Context, it item, d *decision) error {
	repeated := !j.Force && it.key <= j.lastKey && j.isAtomic(it.key)
	if repeated || j.skipKeys[it.key] || d.skipKeys[it.key] {
		return nil
	}
	now, err := j.State.Value(ctx, it.key)
	if err != nil && !errors.Is(err, state.ErrNotFound) {
		return err
	}
	c := Change{Key: it.key, Saved: it.saved, Result: it.saved,
		Current: Value{Data: now.Data, Exists: err == nil}}
	if !c.Saved.Exists && (!c.Current.Exists || j.outlastsRestore(it.key)) {
		return nil
	}
	if now.Revision > j.startIndex {
		c.NewRevision = now.Revision
	}
	if c.IsConcurrentAdd() {
		c.KeepCurrent()
	}
	guarded, err := j.applyRules(ctx, &c)
	if err != nil {
		return err
	}
	if j.onlyResealed(c) {
		c.subject = planEntry{}
	}
	d.planEntries = append(d.planEntries, c.planEntries()...)
	if c.heldOwner != "" {
		d.heldOwners = append(d.heldOwners, c.heldOwner)
	}
	if c.Saved.Exists && c.Result.Exists && !backup.IsPlacement(c.Key) {
		d.values++
	}
	op := pinset.SetValueOp(c.Key, c.Result.Data)
	switch {
	case c.resultChosen && c.Result.equals(c.Current) && len(c.ExtraOps) == 0:
		return nil
	case !c.Result.Exists:
		op = pinset.DelValueOp(c.Key)
	}
	if guarded {
		op = op.IfRevision(now.Revision)
	}
	d.ops = append(append(d.ops, op), c.ExtraOps...)
	for _, also := range c.ExtraOps {
		d.skipKeys[also.Value.Key] = true
	}
	return nil
}

// onlyResealed reports whether a change replaces a sealed value with the same content. The cluster
// seals its values again after a restore or a change of the secret, which changes their bytes.
func (j *job) onlyResealed(c Change) bool {
	if !space.Of(c.Key).Sealed || !c.Current.Exists || !c.Result.Exists || j.unseal == nil {
		return false
	}
	current, err := j.Secrets.Open(c.Key, c.Current.Data)
	if err != nil {
		return false
	}
	restored, err := j.unseal(c.Key, c.Result.Data)
	return err == nil && bytes.Equal(current, restored)
}

// applyRules passes a change to the providers of its space, and reports whether there are any.
func (j *job) applyRules(ctx context.Context, c *Change) (guarded bool, err error) {
	for _, r := range j.rules {
		if !r.covers(c.Key) {
			continue
		}
		guarded = true
		if err := r.Decide(ctx, c); err != nil {
			return true, err
		}
	}
	if !guarded && c.Current.Exists && !space.Of(c.Key).Overwritten {
		c.Describe("other values", spaceOf(c.Key))
	} else if owner, ok := replication.OwnerOfKey(c.Key); ok {
		c.Describe("numbers of copies", owner)
	}
	return guarded, nil
}

// outlastsRestore reports whether the cluster keeps a key although the backup does not have it. No
// provider's rules are asked about such a key.
func (j *job) outlastsRestore(key string) bool {
	of := space.Of(key)
	owner, _ := replication.OwnerOfKey(key)
	// The audit log is always kept, so that a restore cannot erase the cluster's history.
	return of.Name == space.Audit ||
		replication.OutlastsRestore(key) || j.heldOwners[owner] ||
		!j.Force && (!of.Overwritten || j.part != nil)
}
