package members

import (
	"cmp"
	"errors"
	"sync"
)

// Exclusion holds the reason why this peer is in no cluster. A cluster's refusal takes precedence
// over the wait for a founding, because the operator must act on it. Any goroutine may use it.
type Exclusion struct {
	// OnRemoval is called after each refusal with ErrRemoved.
	OnRemoval func()

	mu                sync.Mutex
	refusal, founding error
}

// SetRefusal stores why a cluster does not admit this peer. nil clears that reason.
func (e *Exclusion) SetRefusal(why error) {
	e.mu.Lock()
	e.refusal = why
	e.mu.Unlock()
	if errors.Is(why, ErrRemoved) {
		e.OnRemoval()
	}
}

// setFounding stores why this peer cannot found a cluster yet. nil clears that reason.
func (e *Exclusion) setFounding(why error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.founding = why
}

// Reason returns why this peer is in no cluster, or nil if no reason is known.
func (e *Exclusion) Reason() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return cmp.Or(e.refusal, e.founding)
}

// Removal returns ErrRemoved with the remedy if this peer has learned of its removal, or else nil.
func (e *Exclusion) Removal() error {
	if why := e.Reason(); errors.Is(why, ErrRemoved) {
		return why
	}
	return nil
}
