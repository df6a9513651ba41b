// Package records keeps typed values in the replicated state. A [Record] is one such value, with
// its ID and revision. A [Table] describes one kind of record: its encoding, its keys, and whether
// it is sealed, which means encrypted with a key of the cluster. Package space lists the kinds. A
// [Use] is a reference from a record to content.
//
// Changes are operations, which callers commit together with others. They are compare-and-swap on
// the record's revision. A commit may also require that a record is unchanged, without writing it.
package records

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/lease"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// State is the replicated state, see [consensus.Consensus].
type State interface {
	Barrier(ctx context.Context) error
	Value(ctx context.Context, key string) (pinset.Value, error)
	Values(ctx context.Context, prefix string) ([]pinset.Value, error)
	NextValues(ctx context.Context, space string, seen uint64) (uint64, error)
	Commit(ctx context.Context, o consensus.CommitOptions, ops ...pinset.Op) (consensus.Commit, error)
	Transact(ctx context.Context, decide func(context.Context) ([]pinset.Op, error),
		o consensus.CommitOptions) (consensus.Commit, error)
}

// LeasedState is a State with a lease, during which a peer may trust its local copy of some values.
type LeasedState interface {
	State
	Lease() *lease.Lease
}

// Sealer encrypts and decrypts values. A value is bound to its key.
type Sealer interface {
	Seal(key string, plain []byte) []byte
	Open(key string, sealed []byte) ([]byte, error)
}

// Table holds the records of one type under a key prefix. Any goroutine may use it.
type Table[T any] struct {
	State  State
	Prefix string // a record's key is this prefix and its ID
	Codec  Codec[T]
	Sealer Sealer // nil: the values are not sealed
}

// NewTable returns an unsealed table with the usual codec, JSON of version 1.
func NewTable[T any](s State, prefix string) Table[T] {
	return Table[T]{State: s, Prefix: prefix, Codec: JSON[T](1)}
}

// Record is a value with its ID and revision.
type Record[T any] struct {
	ID    string
	Value T
	// Revision is the log entry that wrote the record; 0: there is none.
	Revision uint64
}

// Get returns the record with an ID, linearizably unless ctx allows stale reads. A missing record
// has revision 0.
func (t Table[T]) Get(ctx context.Context, id string) (Record[T], error) {
	value, err := t.State.Value(ctx, t.Prefix+id)
	if errors.Is(err, state.ErrNotFound) {
		return Record[T]{ID: id}, nil
	}
	if err != nil {
		return Record[T]{ID: id}, err
	}
	return t.decode(value)
}

// All returns all records by ID, linearizably unless ctx is stale. It fails if one is unreadable,
// so a record that it does not return does not exist.
func (t Table[T]) All(ctx context.Context) ([]Record[T], error) {
	values, err := t.State.Values(ctx, t.Prefix)
	if err != nil {
		return nil, err
	}
	return t.Read(values)
}

// Read is All for values that the caller has already read.
func (t Table[T]) Read(values []pinset.Value) ([]Record[T], error) {
	var faults []error
	all := t.decodeEach(values, func(u UnreadableRecord) { faults = append(faults, u.Err) })
	if len(faults) > 0 {
		return nil, errors.Join(faults...)
	}
	return all, nil
}

// UnreadableRecord is a record that exists but cannot be decoded, such as one of a later release.
type UnreadableRecord struct {
	ID       string
	Revision uint64
	Err      error // names the key
}

// Readable is All for work that must go on despite unreadable records. It leaves them out, and
// calls report with each. Callers must not delete or permit anything because a record is missing
// from the result.
func (t Table[T]) Readable(ctx context.Context,
	report func(UnreadableRecord)) ([]Record[T], error) {
	values, err := t.State.Values(ctx, t.Prefix)
	if err != nil {
		return nil, err
	}
	return t.decodeEach(values, report), nil
}

func (t Table[T]) decodeEach(values []pinset.Value, report func(UnreadableRecord)) []Record[T] {
	all := make([]Record[T], 0, len(values))
	for _, v := range values {
		r, err := t.decode(v)
		if err != nil {
			report(UnreadableRecord{ID: r.ID, Revision: r.Revision, Err: err})
			continue
		}
		all = append(all, r)
	}
	return all
}

func (t Table[T]) decode(v pinset.Value) (r Record[T], err error) {
	r.ID = strings.TrimPrefix(v.Key, t.Prefix)
	r.Revision = v.Revision
	data := v.Data
	if t.Sealer != nil {
		data, err = t.Sealer.Open(v.Key, data)
	}
	if err == nil {
		r.Value, err = t.Codec.Decode(data)
	}
	if err != nil {
		return r, fmt.Errorf("read %s: %w", v.Key, err)
	}
	return r, nil
}

// Set returns the operation that stores a record. It fails with consensus.ErrConflict if the stored
// one has another revision.
func (t Table[T]) Set(r Record[T]) pinset.Op {
	return t.Put(r.ID, r.Value).IfRevision(r.Revision)
}

// Put returns the operation that stores a value unconditionally. If the value cannot be encoded,
// the whole commit fails with that error.
func (t Table[T]) Put(id string, value T) pinset.Op {
	key := t.Prefix + id
	data, err := t.Codec.Encode(value)
	if err != nil {
		return pinset.FailedOp(fmt.Errorf("encode %s: %w", key, err))
	}
	if t.Sealer != nil {
		data = t.Sealer.Seal(key, data)
	}
	return pinset.SetValueOp(key, data)
}

// Delete returns the operation that deletes a record, if it has not changed.
func (t Table[T]) Delete(r Record[T]) pinset.Op {
	return pinset.DelValueOp(t.Prefix + r.ID).IfRevision(r.Revision)
}

// Require returns the operation that makes a commit fail with consensus.ErrConflict if a record has
// changed, appeared or vanished since it was read. It writes nothing.
func (t Table[T]) Require(r Record[T]) pinset.Op {
	return pinset.RequireOp(t.Prefix+r.ID, r.Revision)
}

// Commit applies all operations or none. It returns the error of the failed operation.
func Commit(ctx context.Context, s State, ops ...pinset.Op) error {
	done, err := s.Commit(ctx, consensus.CommitOptions{Atomic: true}, ops...)
	if err != nil {
		return err
	}
	return done.Err()
}

// LastChange returns the index of the last applied log entry that may have changed a key space. It
// returns seen if there is no entry after that index. It does not wait.
func LastChange(s State, space string, seen uint64) (uint64, error) {
	past, cancel := context.WithCancel(context.Background())
	cancel()
	at, err := s.NextValues(past, space, seen)
	if errors.Is(err, context.Canceled) {
		return seen, nil
	}
	return at, err
}

// retryPause is the pause before Follow retries a failed call.
const retryPause = time.Second

// Follow calls apply immediately and after every change in a space, until ctx ends. It retries a
// failed call. The calls are the rounds of a loop with the given name.
func Follow(ctx context.Context, s State, space string, logger *slog.Logger, name loops.Name,
	limit loops.Limit, apply func(context.Context) error) error {
	ctx, loop := loops.Start(ctx, name, limit)
	defer loop.Stop()
	for seen := uint64(0); ; {
		next, err := s.NextValues(ctx, space, seen)
		loop.Begin()
		if err == nil {
			err = apply(ctx)
		}
		loop.Fail(err)
		loop.End()
		switch {
		case ctx.Err() != nil || errors.Is(err, consensus.ErrClosed):
			return nil
		case err == nil:
			seen = next
		default:
			logger.Error("following the replicated values failed; retrying", "values", space, "error", err)
			syncs.Sleep(ctx, retryPause)
		}
	}
}
