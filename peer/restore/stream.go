package restore

import (
	"errors"
	"iter"
	"strings"
)

// The limits of one commit.
const (
	batchItems  = 512 // pins or values
	batchBytes  = 1 << 20
	atomicBytes = 6 << 20 // for Rules.Atomic; well below pinset.MaxCallBytes
)

// endOfKeys is greater than every key, because keys are UTF-8.
const endOfKeys = "\xff"

// errStopped ends a listing early.
var errStopped = errors.New("the listing was stopped")

func spaceOf(key string) string {
	name, _, _ := strings.Cut(key, "/")
	return name
}

// compareSpaces orders spaces like their keys.
func compareSpaces(a, b string) int { return strings.Compare(a+"/", b+"/") }

// stream is the cluster's side of a merge: its items, ordered by their keys.
type stream[T any] struct {
	keyOf func(T) string
	next  func() (T, bool)
	stop  func() // must be called to release the listing

	begun, more bool
	head        T
	err         error
}

// newStream returns a stream of the items that list produces. list starts at the first read.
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

// advance calls lacking for each item before a key, and returns the item with that key, if any.
func (s *stream[T]) advance(key string, lacking func(T) error) (match T, found bool, err error) {
	if !s.begun {
		s.begun = true
		s.head, s.more = s.next()
	}
	for ; s.more && s.keyOf(s.head) < key; s.head, s.more = s.next() {
		if err := lacking(s.head); err != nil {
			return match, false, err
		}
	}
	if s.more && s.keyOf(s.head) == key {
		match, found = s.head, true
		s.head, s.more = s.next()
	}
	return match, found, s.err
}
