package reconcile

import (
	"container/heap"
	"container/list"
	"context"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// The concurrent searches for new pins, for the results of scans, for repeated requests, and for
	// retries. The last number gives 69,000 pins one retry a day.
	newSearches      = 256
	scannedSearches  = 64
	repeatedSearches = 64
	retrySearches    = minSearches
	// While pins wait, each search in vain takes one slot from its lane, down to minSearches. A
	// successful search returns regainedSearches slots, or one if it was extended.
	minSearches      = 16 + freeExtensions
	regainedSearches = 16
	// While pins wait, freeExtensions searches of a lane may run beyond their short timeout at a time,
	// so that a slow source is noticed. Each one that succeeds earns earnedExtensions further ones.
	// At most maxEarned are saved up, and only while pins wait.
	freeExtensions   = 4
	earnedExtensions = 8
	maxEarned        = 64
	// newestEvery says which searches go to the newest pin of an account: every fourth.
	newestEvery = 4
	// maxUnsearched bounds the pins that wait in one lane for their first search.
	maxUnsearched = 128 << 10
	// accountReserve is the number of an account's pins that a full lane still accepts.
	accountReserve = 1024
)

// The triggers are the indexes of their lanes. One more lane has the unavailable pins that were
// changed or requested again, so that they do not wait behind a flood of new pins.
const (
	repeated  = triggerCount
	laneCount = repeated + 1
)

// searchResult says how a search has ended.
type searchResult uint8

const (
	foundSoon searchResult = iota // also any failure that is no timeout
	foundLate                     // the search needed an extension
	inVain
)

// searchLane has the unavailable pins that wait for a search, and bounds the running searches. Most
// searches go to the pin that has waited longest. The others go to the newest pin of each account
// in turn, so that neither old pins nor another account's can keep a new pin waiting.
type searchLane struct {
	running  chan struct{} // has an element for each search, and for each withheld slot
	wake     chan struct{} // has a token when a pin may be waiting
	dequeued syncs.Broadcast

	mu       sync.Mutex
	waiting  map[cid.Cid]*waitingPin
	order    list.List // of *waitingPin, by arrival
	accounts map[string]*accountPins
	turns    list.List // of *accountPins, the next one first
	picks    int
	withheld int // slots that searches in vain have not returned
	extended int // running searches with an extension
	earned   int // unused extensions beyond freeExtensions
}

type waitingPin struct {
	cid     cid.Cid
	created time.Time
	account *accountPins
	element *list.Element // in searchLane.order
	index   int           // in account.pins
}

func newSearchLanes() [laneCount]*searchLane {
	return [...]*searchLane{changed: newSearchLane(newSearches),
		scanned: newSearchLane(scannedSearches), retried: newSearchLane(retrySearches),
		repeated: newSearchLane(repeatedSearches)}
}

func newSearchLane(searches int) *searchLane {
	return &searchLane{running: make(chan struct{}, searches), wake: make(chan struct{}, 1),
		waiting: make(map[cid.Cid]*waitingPin), accounts: make(map[string]*accountPins)}
}

// add appends a pin. A waiting pin keeps its place, but may become the newest of its account.
func (l *searchLane) add(c cid.Cid, account string, created time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if pin := l.waiting[c]; pin != nil {
		if created.After(pin.created) {
			pin.created = created
			heap.Fix(pin.account, pin.index)
		}
		return
	}
	pins := l.accounts[account]
	if pins == nil {
		pins = &accountPins{name: account}
		pins.turn = l.turns.PushBack(pins)
		l.accounts[account] = pins
	}
	pin := &waitingPin{cid: c, created: created, account: pins}
	pin.element = l.order.PushBack(pin)
	heap.Push(pins, pin)
	l.waiting[c] = pin
	syncs.Notify(l.wake)
}

func (l *searchLane) remove(c cid.Cid) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if pin := l.waiting[c]; pin != nil {
		l.unlink(pin)
	}
}

// unlink removes a waiting pin. The caller holds mu.
func (l *searchLane) unlink(pin *waitingPin) {
	delete(l.waiting, pin.cid)
	l.order.Remove(pin.element)
	heap.Remove(pin.account, pin.index)
	if pin.account.Len() == 0 {
		l.turns.Remove(pin.account.turn)
		delete(l.accounts, pin.account.name)
	}
	if len(l.waiting) == 0 {
		l.regain(l.withheld)
		l.earned = 0
	}
	l.dequeued.Wake()
}

// take waits until another search may run, and returns its pin. After a success the caller must
// call done or finish. Only one goroutine may call take.
func (l *searchLane) take(ctx context.Context) (cid.Cid, error) {
	if err := syncs.Send(ctx, l.running, struct{}{}); err != nil {
		return cid.Undef, err
	}
	for ctx.Err() == nil {
		if c, ok := l.pop(); ok {
			return c, nil
		}
		select {
		case <-l.wake:
		case <-ctx.Done():
		}
	}
	l.done()
	return cid.Undef, ctx.Err()
}

func (l *searchLane) pop() (cid.Cid, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) == 0 {
		return cid.Undef, false
	}
	pin := l.order.Front().Value.(*waitingPin)
	if l.picks++; l.picks%newestEvery == 0 {
		turn := l.turns.Front()
		l.turns.MoveToBack(turn)
		pin = turn.Value.(*accountPins).pins[0]
	}
	l.unlink(pin)
	return pin.cid, true
}

// done returns the slot of a search that has not run.
func (l *searchLane) done() { <-l.running }

// extend reports whether a search may run beyond its short timeout. After a success the caller must
// call endExtension.
func (l *searchLane) extend() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.extended >= freeExtensions {
		if l.earned == 0 {
			return false
		}
		l.earned--
	}
	l.extended++
	return true
}

// endExtension ends an extension. found says that its block has arrived.
func (l *searchLane) endExtension(found bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.extended--
	if found && len(l.waiting) > 0 {
		l.earned = min(l.earned+earnedExtensions, maxEarned)
	}
}

// finish ends a search. Searches in vain narrow the lane, because each costs processor time, and
// the waiting pins are probably unavailable too. A slow source widens it slowly, because searches
// that queue for a gateway would run out of time.
func (l *searchLane) finish(result searchResult) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if result == inVain && len(l.waiting) > 0 && cap(l.running)-l.withheld > minSearches {
		l.withheld++
		return
	}
	l.done()
	switch result {
	case foundSoon:
		l.regain(regainedSearches)
	case foundLate:
		l.regain(1)
	}
}

// regain returns up to count withheld slots. The caller holds mu.
func (l *searchLane) regain(count int) {
	for range min(count, l.withheld) {
		l.withheld--
		l.done()
	}
}

func (l *searchLane) has(c cid.Cid) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waiting[c] != nil
}

// len counts the waiting pins.
func (l *searchLane) len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.waiting)
}

// isBusy reports whether another pin would have to wait for its search.
func (l *searchLane) isBusy() bool { return l.len()+len(l.running) > cap(l.running) }

// isFullFor reports whether the lane should get no further pins of an account.
func (l *searchLane) isFullFor(account string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	pins := l.accounts[account]
	return len(l.waiting) >= maxUnsearched && pins != nil && pins.Len() >= accountReserve
}

// awaitCapacity waits until fewer than maxUnsearched pins are waiting.
func (l *searchLane) awaitCapacity(ctx context.Context) error {
	return awaitFewer(ctx, &l.dequeued, maxUnsearched, l.len)
}

// accountPins is a heap of one account's waiting pins, with the newest on top.
type accountPins struct {
	name string
	turn *list.Element // in searchLane.turns
	pins []*waitingPin
}

// Len implements heap.Interface.
func (p *accountPins) Len() int { return len(p.pins) }

// Less implements heap.Interface.
func (p *accountPins) Less(i, j int) bool { return p.pins[i].created.After(p.pins[j].created) }

// Swap implements heap.Interface.
func (p *accountPins) Swap(i, j int) {
	p.pins[i], p.pins[j] = p.pins[j], p.pins[i]
	p.pins[i].index, p.pins[j].index = i, j
}

// Push implements heap.Interface.
func (p *accountPins) Push(added any) {
	pin := added.(*waitingPin)
	pin.index = len(p.pins)
	p.pins = append(p.pins, pin)
}

// Pop implements heap.Interface.
func (p *accountPins) Pop() any {
	last := len(p.pins) - 1
	pin := p.pins[last]
	p.pins[last] = nil
	p.pins = p.pins[:last]
	return pin
}
