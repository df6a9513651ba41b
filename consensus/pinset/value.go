package pinset

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/ipfs-cluster/ipfs-cluster/state"
)

const (
	// MaxKeyBytes bounds the key of a value.
	MaxKeyBytes = 512
	// MaxValueBytes bounds the data of a value.
	MaxValueBytes = 64 << 10
)

// Value is the data that the cluster stores under a key. The state machine does not read the data.
// The space of a value is the part of its key before the first slash: see NextValues.
type Value struct {
	Key  string `json:"Key"`
	Data []byte `json:"Data"`
	// Revision is the index of the log entry that set the value.
	Revision uint64 `json:"Revision"`
}

// check returns the reason why a value cannot be stored.
func (v Value) check() error {
	switch {
	case v.Key == "":
		return errors.New("value without a key")
	case len(v.Key) > MaxKeyBytes:
		return fmt.Errorf("key of %d bytes, at most %d", len(v.Key), MaxKeyBytes)
	case !utf8.ValidString(v.Key):
		return fmt.Errorf("key %q is not UTF-8", v.Key)
	case len(v.Data) > MaxValueBytes:
		return fmt.Errorf("value of %d bytes for key %q, at most %d", len(v.Data), v.Key, MaxValueBytes)
	default:
		return nil
	}
}

func valueKey(key string) []byte { return append([]byte{keyValue}, key...) }

// Value returns the value of a key. If there is none, the error is state.ErrNotFound itself, and
// the revision for a condition is 0.
func (s *Store) Value(ctx context.Context, key string) (Value, error) {
	stored, err := s.lookUp(s.sourceFor(ctx), valueKey(key))
	if err != nil {
		return Value{}, err
	}
	if stored == nil {
		return Value{}, state.ErrNotFound
	}
	return decodeValue(key, stored)
}

// Values returns the values whose key begins with prefix, ordered by key, from a consistent view.
func (s *Store) Values(ctx context.Context, prefix string) ([]Value, error) {
	return s.ValuesBetween(ctx, prefix, prefix+"\xff", math.MaxInt) // no UTF-8 key has the byte 0xff
}

// ValuesBetween returns the first limit values with from <= key < to, ordered by key, from a
// consistent view.
func (s *Store) ValuesBetween(ctx context.Context, from, to string, limit int) ([]Value, error) {
	// With an upper bound, Pebble need not skip over deleted values beyond the range.
	values, err := collect(ctx, s, between(valueKey(from), valueKey(max(from, to))), limit,
		func(key, stored []byte) (Value, error) {
			return decodeValue(string(key[1:]), bytes.Clone(stored))
		})
	if err != nil {
		return nil, fmt.Errorf("read values from %q: %w", from, err)
	}
	return values, nil
}

func decodeValue(key string, stored []byte) (Value, error) {
	revision, data, err := splitStored(stored)
	if err != nil {
		return Value{}, fmt.Errorf("read value of %s: %w", key, err)
	}
	return Value{Key: key, Data: data, Revision: revision}, nil
}
