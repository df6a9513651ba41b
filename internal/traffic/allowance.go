package traffic

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	month = 30 * 24 * time.Hour
	// capacityShare is the part of the monthly bytes that the allowance holds: three days' worth.
	capacityShare = 0.1
	wholeRefill   = time.Duration(capacityShare * float64(month))
)

// Parts of the capacity.
const (
	reserve = 0.2 // only for recipients with a key
	// headroom is only for running transfers. Without it each refilled byte would admit a transfer
	// that is aborted at once.
	headroom = 0.01
)

// allowance is a bucket of bytes that refills by the monotonic clock. Most senders only subtract
// from credit, and settle books that later.
type allowance struct {
	file   stateFile
	logger *slog.Logger
	wake   chan<- struct{} // makes the meter call saveIfDue

	// credit is the bytes that any class may take, and that the file already counts as used.
	credit atomic.Int64

	mu       sync.Mutex
	capacity float64 // 0: off
	used     float64 // capacity minus level
	excess   float64 // used bytes beyond a lowered capacity, which count again if it is raised
	settled  time.Time
	lent     int64 // credit as of settled
	taken    float64
	closed   bool
	saving
}

// lock locks the allowance, and brings used up to date.
func (a *allowance) lock() {
	a.mu.Lock()
	now := time.Now()
	refill := a.capacity / capacityShare * float64(now.Sub(a.settled)) / float64(month)
	a.settled = now
	a.excess = max(0, a.excess-max(0, refill-a.used))
	a.used = max(0, a.used-refill)
	// Booking the credit after the refill can only lower the level.
	a.book(float64(a.lent - a.credit.Swap(0)))
	a.lent = 0
}

func (a *allowance) book(bytes float64) {
	a.used += bytes
	a.taken += bytes
}

// unlock renews the credit, and unlocks the allowance.
func (a *allowance) unlock() {
	if !a.closed {
		upTo := a.admitsUpTo(WithoutKey)
		if !a.unsaved {
			upTo = min(upTo, a.saved-a.advance()/2)
		}
		a.lent = int64(max(0, upTo-a.used))
		a.credit.Store(a.lent)
	}
	a.mu.Unlock()
}

// sendsUpTo returns the value of used at which the transfers of a class are aborted.
func (a *allowance) sendsUpTo(c Class) float64 {
	if c == WithKey {
		return a.capacity
	}
	return a.capacity * (1 - reserve)
}

// admitsUpTo returns the value of used at which new transfers of a class are refused.
func (a *allowance) admitsUpTo(c Class) float64 { return a.sendsUpTo(c) - a.capacity*headroom }

func (a *allowance) refuses(c Class) bool {
	return a.capacity > 0 && (a.closed || a.used >= a.admitsUpTo(c))
}

func (a *allowance) set(monthly uint64) {
	a.lock()
	defer a.unlock()
	capacity := float64(monthly) * capacityShare
	if capacity == a.capacity {
		return
	}
	if a.capacity = capacity; capacity == 0 {
		return
	}
	if !a.loaded {
		a.load()
		return
	}
	a.fit()
	a.saved, a.due = min(a.saved, a.used), true
}

// fit divides the used bytes between used and excess.
func (a *allowance) fit() {
	all := a.used + a.excess
	a.used = min(all, a.capacity)
	a.excess = all - a.used
}

func (a *allowance) admits(c Class) bool {
	if a.credit.Load() > 0 {
		return true
	}
	a.lock()
	defer a.unlock()
	return !a.refuses(c)
}

func (a *allowance) untilAdmitted(c Class) time.Duration {
	a.lock()
	defer a.unlock()
	if !a.refuses(c) {
		return 0
	}
	return a.timeToRefill(a.used - a.admitsUpTo(c))
}

// untilLeft returns how long it takes until a class may take a number of bytes. It returns 0 if the
// class may take them now, and wholeRefill if it never may.
func (a *allowance) untilLeft(c Class, bytes float64) time.Duration {
	if bytes <= float64(a.credit.Load()) {
		return 0
	}
	a.lock()
	defer a.unlock()
	missing := a.used + bytes - a.sendsUpTo(c)
	switch {
	case missing <= 0 || a.capacity == 0:
		return 0
	case bytes > a.sendsUpTo(c):
		return wholeRefill
	}
	return a.timeToRefill(missing)
}

func (a *allowance) timeToRefill(bytes float64) time.Duration {
	return time.Duration(bytes / a.capacity * float64(wholeRefill))
}

func (a *allowance) takeCredit(n int) bool {
	for {
		credit := a.credit.Load()
		if credit < int64(n) {
			return false
		}
		if a.credit.CompareAndSwap(credit, credit-int64(n)) {
			return true
		}
	}
}

// take books n bytes. It waits if the file does not count them yet.
func (a *allowance) take(ctx context.Context, c Class, n int) error {
	for !a.takeCredit(n) {
		saved, err := a.takeSaved(c, float64(n))
		if saved == nil {
			return err
		}
		if err := a.awaitSave(ctx, saved); err != nil {
			return err
		}
	}
	return nil
}

// takeSaved books n bytes or fails. If the file must be written first, it returns a channel that is
// closed after the write.
func (a *allowance) takeSaved(c Class, n float64) (saved <-chan struct{}, err error) {
	a.lock()
	defer a.unlock()
	switch {
	case a.capacity == 0:
		return nil, nil
	case a.closed || a.used+n > a.sendsUpTo(c):
		return nil, ErrSpent
	case !a.unsaved && a.used+n > a.saved:
		a.wanted = max(a.wanted, min(a.wanted+n, a.sendsUpTo(c)-a.used))
		return a.requestSave(), nil
	}
	a.book(n)
	if !a.unsaved && a.used > a.saved-a.advance()/2 && a.saved < a.capacity {
		a.requestSave()
	}
	return nil, nil
}

func (a *allowance) requestSave() <-chan struct{} {
	if a.nextSave == nil {
		a.nextSave = make(chan struct{})
	}
	if !a.writing { // otherwise that write may be enough
		a.due = true
		syncs.Notify(a.wake)
	}
	return a.nextSave
}

func (a *allowance) level() Level {
	a.lock()
	defer a.unlock()
	if a.capacity == 0 {
		return Level{}
	}
	whole := func(bytes float64) uint64 { return uint64(math.Round(max(0, bytes))) }
	return Level{Capacity: whole(a.capacity), Left: whole(a.capacity - a.used),
		Reserved: whole(a.capacity * reserve), RefusesWithoutKey: a.refuses(WithoutKey),
		RefusesAll: a.refuses(WithKey)}
}
