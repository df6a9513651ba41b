package reconcile

import (
	"container/list"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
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
	// order holds the time.Time at which each CID became pending, oldest first.
	order list.List
}

func newOperationSet() operationSet {
	return operationSet{operations: make(map[cid.Cid]operation),
		available: make(map[cid.Cid]struct{}), unavailable: make(unavailableGroups),
		byStatus: make(map[clusterapi.TrackerStatus]int)}
}

// at returns the operation on c, or the zero operation.
func (u *operationSet) at(c cid.Cid) operation { return u.operations[c] }

// set replaces the operation on c.
func (u *operationSet) set(c cid.Cid, op operation) {
	if old, known := u.operations[c]; known {
		u.unindex(c, old)
		op.element = old.element
	} else {
		op.element = u.order.PushBack(time.Now())
	}
	u.operations[c] = op
	u.index(c, op)
}

func (u *operationSet) remove(c cid.Cid) {
	if old, known := u.operations[c]; known {
		u.unindex(c, old)
		u.order.Remove(old.element)
		delete(u.operations, c)
	}
}

// index adds an operation to the counts, and to the set of its kind.
func (u *operationSet) index(c cid.Cid, op operation) {
	u.count(op, 1)
	if op.absence == nil {
		u.available[c] = struct{}{}
	} else {
		u.unavailable.add(c, op)
	}
}

// unindex undoes index.
func (u *operationSet) unindex(c cid.Cid, op operation) {
	u.count(op, -1)
	if op.absence == nil {
		delete(u.available, c)
	} else {
		u.unavailable.remove(c, op)
	}
}

func (u *operationSet) unavailableCount() int { return len(u.operations) - len(u.available) }

func (u *operationSet) count(op operation, more int) {
	u.byStatus[op.shownStatus()] += more
	if op.full() {
		u.full += more
	}
}

// oldest returns the age of the oldest operation.
func (u *operationSet) oldest() time.Duration {
	if first := u.order.Front(); first != nil {
		return time.Since(first.Value.(time.Time))
	}
	return 0
}
