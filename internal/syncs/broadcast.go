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
func (b *Broadcast) Next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// Wake wakes the current waiters.
func (b *Broadcast) Wake() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}
