package readahead

import (
	"container/list"
	"time"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/semaphore"
)

const (
	// maxPlanned bounds the links of one plan.
	maxPlanned = 1 << 15
	// ownSteps do not count toward the service's limit, so that other readers cannot take them.
	ownSteps = 256
	// maxCIDBytes leaves out long CIDs, which contain their blocks.
	maxCIDBytes = 80
)

// plan lists the known blocks that a reader has yet to read, depth first. The reader may skip some,
// and return to them later.
type plan struct {
	order  list.List // of *step
	steps  map[cid.Cid]*step
	cursor *list.Element // the reader's position; nil: the end
	budget *semaphore.Weighted
}

// step is a block of a plan. Its Scope becomes nil when its links have entered the plan.
type step struct {
	Link
	element   *list.Element
	requested time.Time // zero: nobody has asked the exchange
	fetch     *fetch    // nil: it is not read ahead
	cold      bool      // it is requested from the store's place
	unread    int64     // share of Reader.unread
}

// insert adds as many links as fit after a step, or at the end if that is nil.
func (p *plan) insert(links []Link, after *step) {
	previous := p.order.Back()
	if after != nil {
		previous = after.element
	}
	for _, link := range links {
		if p.steps[link.Cid] != nil || link.Cid.ByteLen() > maxCIDBytes {
			continue
		}
		if len(p.steps) == maxPlanned || len(p.steps) >= ownSteps && !p.budget.TryAcquire(1) {
			return
		}
		s := &step{Link: link}
		s.element = p.order.PushBack(s)
		if previous != nil {
			p.order.MoveAfter(s.element, previous)
		}
		p.steps[link.Cid] = s
		previous = s.element
	}
}

// isCrowded reports whether more links would fill over half of the plan. The rest is reserved for
// the next reads.
func (p *plan) isCrowded(more int) bool { return len(p.steps)+more > maxPlanned/2 }

// dropSkipped removes steps before the cursor from a crowded plan, such as repeated blocks.
func (p *plan) dropSkipped() {
	for p.isCrowded(0) && p.order.Front() != p.cursor {
		p.remove(p.order.Front().Value.(*step))
	}
}

func (p *plan) remove(s *step) {
	if p.cursor == s.element {
		p.cursor = s.element.Next()
	}
	p.order.Remove(s.element)
	delete(p.steps, s.Cid)
	if len(p.steps) >= ownSteps {
		p.budget.Release(1)
	}
}

func (p *plan) clear() {
	for _, s := range p.steps {
		p.remove(s)
	}
}
