package restore

import (
	"errors"
	"iter"
	"strings"
)

// The limits of one commit.
const (
	// batchItems is the usual maximum number of pins or values in one commit.
	batchItems = 512
	batchBytes = 1 << 20
	// atomicBytes is the size up to which a commit grows to keep the values of Rules.Atomic together.
	// It is well below pinset.MaxCallBytes.
	atomicBytes = 6 << 20
)

// errStopped is returned by a callback to end an iteration early.
var errStopped = errors.New("the listing was stopped")

func spaceOf(key string) string {
	name, _, _ := strings.Cut(key, "/")
	return name
}

// compareSpaces orders the names of two spaces in the same way as the keys in those spaces.
func compareSpaces(a, b string) int { return strings.Compare(a+"/", b+"/") }

// stream iterates over the cluster's pins or keys in key order, for the merge with the backup.
type stream[T any] struct {
	keyOf func(T) string
	next  func() (T, bool)
	stop  func() // ends the iteration over the cluster's items; must be called

	begun, more bool
	head        T
	err         error
}

// newStream returns a stream of the items that the function list produces. That function is first
// called when the stream is first advanced.
func newStream[T any](keyOf func(T) string, list func(func(T) error) error) *stream[T] {
	s := &stream[T]{keyOf: keyOf}
	s.next, s.stop = iter.Pull(func(yield func(T) bool) {
		s.err = list(func(item T) error {
			if !yield(item) {
				return errStopped
			}
			return nil
		})
	})
	return s
}

// advance consumes the stream up to a key, and returns the item with that key, if any. It passes
// each earlier item to the callback notInBackup, because the backup does not have it.
func (s *stream[T]) advance(key string,
	notInBackup func(T) error) (match T, found bool, err error) {
	if !s.begun {
		s.begun = true
		s.head, s.more = s.next()
	}
	for ; s.more && s.keyOf(s.head) < key; s.head, s.more = s.next() {
		if err := notInBackup(s.head); err != nil {
			return match, false, err
		}
	}
	if s.more && s.keyOf(s.head) == key {
		match, found = s.head, true
		s.head, s.more = s.next()
	}
	return match, found, s.err
}
