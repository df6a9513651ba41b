package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/link"
)

const (
	// pendingTimeout limits the wait for a member's list of unfinished pins.
	pendingTimeout = 1500 * time.Millisecond
	// maxPending is the greatest number of unfinished pins in one page.
	maxPending = 1000
)

// pendingSource lists the unfinished pins of this peer.
type pendingSource interface {
	// UnfinishedPins returns up to limit CIDs of pins whose status matches the filter, in byte order.
	// The CIDs follow the CID from, or precede it if backward is set.
	UnfinishedPins(filter clusterapi.TrackerStatus, from clusterapi.Cid, backward bool,
		limit int) (cids []clusterapi.Cid, scanning bool)
}

// PendingQuery selects the unfinished pins after the CID From, or before it if Backward is set. If
// From is undefined, the list begins at its start.
type PendingQuery struct {
	Filter   clusterapi.TrackerStatus
	From     clusterapi.Cid
	Backward bool
	Limit    int
}

// PendingList is a page of pins, sorted by the bytes of the CIDs.
type PendingList struct {
	Cids        []clusterapi.Cid
	More        bool     // there is another page
	Scanning    bool     // a peer is still searching for its unfinished pins
	Unreachable []string // the names of peers that did not reply
}

// pendingRequest is a PendingQuery as it is sent to a member.
type pendingRequest struct {
	Filter   int            `json:"filter,string"`
	From     clusterapi.Cid `json:"from,omitzero"`
	Backward bool           `json:"backward,string"`
	Limit    int            `json:"limit,string"`
}

// pendingReply is one member's page of its unfinished pins.
type pendingReply struct {
	Cids     []clusterapi.Cid `json:"cids"`
	Scanning bool             `json:"scanning"`
}

// pendingLister asks all members for the pins that they do not hold yet, or failed to fetch. Each
// member keeps a table of its unfinished pins, so listing them does not scan the pinset. That table
// may be incomplete just after the member has started. The lister is safe for concurrent use.
type pendingLister struct {
	method *link.Method[pendingRequest, pendingReply]
}

// newPendingLister returns a pendingLister, which also serves other members' requests for this
// peer's unfinished pins.
func newPendingLister(self pendingSource, peers link.Members) *pendingLister {
	handle := func(_ context.Context, q pendingRequest) (a pendingReply, err error) {
		if q.Limit < 1 || q.Limit > maxPending+1 {
			return a, fmt.Errorf("limit: %d is not a number from 1 to %d", q.Limit, maxPending+1)
		}
		a.Cids, a.Scanning = self.UnfinishedPins(clusterapi.TrackerStatus(q.Filter), q.From, q.Backward,
			q.Limit)
		return a, nil
	}
	return &pendingLister{link.NewMethod(peers, "/node/unfinished", pendingTimeout, handle)}
}

// List returns a page of the unfinished pins of all members. It only fails if this peer does not
// know the members.
func (l *pendingLister) List(ctx context.Context, q PendingQuery) (list PendingList, err error) {
	// Ask for one more pin than the limit, to learn whether there is another page.
	replies, err := l.method.CallAll(ctx,
		pendingRequest{int(q.Filter), q.From, q.Backward, q.Limit + 1})
	if err != nil {
		return PendingList{}, fmt.Errorf("list unfinished pins: %w", err)
	}
	for _, a := range replies {
		if a.Err != nil {
			list.Unreachable = append(list.Unreachable, a.Name)
		}
		list.Cids = append(list.Cids, a.Value.Cids...)
		list.Scanning = list.Scanning || a.Value.Scanning
	}
	slices.SortFunc(list.Cids, func(a, b clusterapi.Cid) int {
		return strings.Compare(a.KeyString(), b.KeyString())
	})
	list.Cids = slices.CompactFunc(list.Cids, clusterapi.Cid.Equals)
	if q.Backward {
		slices.Reverse(list.Cids)
	}
	list.More = len(list.Cids) > q.Limit
	list.Cids = list.Cids[:min(q.Limit, len(list.Cids))]
	return list, nil
}
