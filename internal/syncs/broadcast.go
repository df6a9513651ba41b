package syncs

import "sync"

// Notify leaves a token in a channel with a capacity of one, unless it has one already.
func Notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Broadcast wakes any number of waiters. Its zero value is ready to use.
type Broadcast struct {
	mu   sync.Mutex
	next chan struct{} // nil without waiters
}

// Next returns a channel that the next Wake closes. Call it before checking the awaited condition,
// or under the same lock, so that no change is missed.
func (a *Broadcast) Next() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.next == nil {
		a.next = make(chan struct{})
	}
	return a.next
}

// Wake wakes the current waiters.
func (a *Broadcast) Wake() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.next != nil {
		close(a.next)
		a.next = nil
	}
}
