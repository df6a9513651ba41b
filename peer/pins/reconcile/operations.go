package reconcile

import (
	"container/list"
	"errors"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs"
)

// operationSet holds the operations on CIDs, and their counts, because counting them may take long.
// Reconciler.mu guards it.
type operationSet struct {
	operations map[cid.Cid]operation
	// Each CID is in one of these, so that a loop over one kind does not pay for the other.
	available   map[cid.Cid]struct{}
	unavailable unavailableGroups

	byStatus map[clusterapi.TrackerStatus]int // number of operations for each shown status
	full     int                              // operations that have found no space
	faulty   int                              // operations for which operation.faulty is true
	// order holds the time.Time at which each CID became pending, oldest first.
	order list.List
}

func newOperationSet() operationSet {
	return operationSet{operations: make(map[cid.Cid]operation),
		available: make(map[cid.Cid]struct{}), unavailable: make(unavailableGroups),
		byStatus: make(map[clusterapi.TrackerStatus]int)}
}

// at returns the operation on c, or the zero operation.
func (s *operationSet) at(c cid.Cid) operation { return s.operations[c] }

// set replaces the operation on c.
func (s *operationSet) set(c cid.Cid, op operation) {
	if old, known := s.operations[c]; known {
		s.unindex(c, old)
		op.element = old.element
	} else {
		op.element = s.order.PushBack(time.Now())
	}
	s.operations[c] = op
	s.index(c, op)
}

func (s *operationSet) remove(c cid.Cid) {
	if old, known := s.operations[c]; known {
		s.unindex(c, old)
		s.order.Remove(old.element)
		delete(s.operations, c)
	}
}

// index adds an operation to the counts, and to the set of its kind.
func (s *operationSet) index(c cid.Cid, op operation) {
	s.count(op, 1)
	if op.absence == nil {
		s.available[c] = struct{}{}
	} else {
		s.unavailable.add(c, op)
	}
}

// unindex undoes index.
func (s *operationSet) unindex(c cid.Cid, op operation) {
	s.count(op, -1)
	if op.absence == nil {
		delete(s.available, c)
	} else {
		s.unavailable.remove(c, op)
	}
}

func (s *operationSet) unavailableCount() int { return len(s.operations) - len(s.available) }

func (s *operationSet) count(op operation, more int) {
	s.byStatus[op.shownStatus()] += more
	if op.full() {
		s.full += more
	}
	if op.faulty() {
		s.faulty += more
	}
}

// oldest returns the age of the oldest operation.
func (s *operationSet) oldest() time.Duration {
	if first := s.order.Front(); first != nil {
		return time.Since(first.Value.(time.Time))
	}
	return 0
}

// faulty reports whether an operation shows a failure with another cause than missing content.
func (o operation) faulty() bool {
	return o.failed != 0 && o.shownStatus() == o.failed && !errors.Is(o.err, ipfs.ErrNoProgress)
}
