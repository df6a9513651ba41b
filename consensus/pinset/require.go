package pinset

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// A requirement is an operation that compares values without writing them, like the comparisons in
// etcd's transactions. It makes an atomic call fail if the values have changed since the proposer
// read them. Calls with the same requirement do not conflict with each other.

// RequireOp returns the requirement that the value of a key has a revision. 0 means absent.
func RequireOp(key string, revision uint64) Op {
	return Op{Kind: OpRequire, Value: Value{Key: key}}.IfRevision(revision)
}

// RequirePrefixOp returns the requirement that no value with a prefix was added, changed or
// deleted. read must have all values with that prefix, from one view of the state. Every peer reads
// them again when it applies the operation, so they should be few.
//
// The operation stores only the number of those values and their highest revision. Any write raises
// that revision, and deletions without a write lower the number.
func RequirePrefixOp(prefix string, read []Value) Op {
	var newest uint64
	for _, v := range read {
		newest = max(newest, v.Revision)
	}
	op := RequireOp(prefix, newest)
	op.isPrefix, op.count = true, uint64(len(read))
	return op
}

// IsRequirement reports whether the operation is an OpRequire.
func (o Op) IsRequirement() bool { return o.Kind == OpRequire }

func (o Op) encodeRequire() ([]byte, error) {
	if err := o.Value.check(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if !o.hasCondition {
		return nil, fmt.Errorf("%w: requirement without a revision", ErrInvalid)
	}
	b := appendBytes(nil, []byte(o.Value.Key))
	if o.isPrefix {
		b = binary.AppendUvarint(b, o.count)
	}
	return b, nil
}

func (o *Op) decodeRequire(payload []byte) error {
	r := newReader(payload)
	o.Value.Key = string(r.Bytes())
	o.isPrefix = len(r.Rest) > 0
	if o.isPrefix {
		o.count = r.Uvarint()
	}
	if r.Err == nil && !o.hasCondition {
		r.Fail("no revision")
	}
	if err := r.End(); err != nil {
		return fmt.Errorf("requirement: %w", err)
	}
	if err := o.Value.check(); err != nil {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return nil
}

// require returns the result of a requirement. It sees the earlier operations of the batch.
func (a *batchApplier) require(op *Op) (byte, error) {
	holds := a.keyIsUnchanged
	if op.isPrefix {
		holds = a.prefixIsUnchanged
	}
	if unchanged, err := holds(op); err != nil || !unchanged {
		return resultConflict, err
	}
	return resultOK, nil
}

func (a *batchApplier) keyIsUnchanged(op *Op) (bool, error) {
	s, err := a.slot(valueKey(op.Value.Key))
	if err != nil {
		return false, err
	}
	return s.revision == op.revision, nil
}

// prefixIsUnchanged reports whether the values with a prefix have the number and the highest
// revision that a requirement expects. It includes the changes of the current batch, and stops
// reading the store once it has found too many values.
func (a *batchApplier) prefixIsUnchanged(op *Op) (bool, error) {
	prefix := valueKey(op.Value.Key)
	var count, newest uint64
	for _, s := range a.slots {
		if s.value != nil && bytes.HasPrefix(s.key, prefix) {
			count++
			newest = max(newest, s.revision)
		}
	}
	bounds := between(prefix, valueKey(op.Value.Key+"\xff")) // no UTF-8 key has the byte 0xff
	err := a.walk(bounds, func(it *pebble.Iterator) (more bool, err error) {
		if a.slots[string(it.Key())] != nil {
			return true, nil
		}
		revision, _, err := splitStored(it.Value())
		count++
		newest = max(newest, revision)
		return count <= op.count, err
	})
	return count == op.count && newest == op.revision, err
}
