package overview

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

const (
	// backlogCost, multiplied by the number of pins in the members' backlogs, is how long a count
	// stays cached. A long backlog is slow to count, so it is counted less often.
	backlogCost = 500 * time.Microsecond
	// slowCost is the most time for each of those pins that a count may take without shortening its
	// time in the cache. A count that takes longer has probably waited for a frozen member.
	slowCost = 2 * time.Millisecond
)

// Pins reads the pins on this peer and their status on all peers.
type Pins interface {
	// Totals returns the number of pins for each set of holders, from this peer's copy of the pinset.
	Totals() pinset.Totals
	// AppliedEntry returns a pin from this peer's copy of the pinset.
	AppliedEntry(ctx context.Context, c clusterapi.Cid) (pinset.Entry, error)
	// BacklogAt waits until this peer has applied the log up to the given index, and returns its
	// backlog.
	BacklogAt(ctx context.Context, q reconcile.BacklogQuery) (reconcile.Backlog, error)
	// CandidatesAt waits like BacklogAt, and lists the pins whose status here may match filter.
	CandidatesAt(ctx context.Context, index uint64,
		filter clusterapi.TrackerStatus) (_ []clusterapi.Cid, known bool, _ error)
	// StatusAll reads every pin on every member.
	StatusAll(ctx context.Context, filter clusterapi.TrackerStatus,
		f func(pinstatus.Status) error) error
}

// memberState describes a member for a count: whether it responds, and whether it is an edge.
type memberState struct {
	id              peer.ID
	reachable, edge bool
}

// counter counts the copies of all pins, from the totals of the pinset and the backlog of each
// member. If a backlog is unknown, it falls back on a recount. It is safe for concurrent use.
type counter struct {
	pins     Pins
	backlogs backlogClient
	recount  *recounter
	logger   *slog.Logger

	// countLock is a lock that a context can stop waiting for. It is held during a count, and guards
	// the field last.
	countLock chan struct{}
	last      derivedCount
}

// derivedCount is a count that is computed from the totals and the backlogs.
type derivedCount struct {
	*count
	states []memberState
	// index is the last log entry that is included in the totals.
	index uint64
	began time.Time
	took  time.Duration
	// backlog is the number of pins that are in at least one member's list.
	backlog int
}

func newCounter(pins Pins, peers link.Members, logger *slog.Logger) *counter {
	return &counter{pins: pins, logger: logger, recount: newRecounter(pins, logger),
		backlogs:  newBacklogClient(pins, peers),
		countLock: make(chan struct{}, 1)}
}

// count returns the count of all pins, or nil if it is not known in time. The members in states
// must be sorted by ID.
func (c *counter) count(ctx context.Context, states []memberState) *count {
	found, err := c.fromTotals(ctx, states)
	if err != nil {
		c.logger.Debug("cannot count the copies of the pins", "error", err)
		return nil
	}
	if found != nil {
		c.recount.abandon()
		return found
	}
	return c.recount.recent(ctx, states)
}

// fromTotals derives a count from the totals and the backlogs, or returns a cached one. It returns
// nil if a backlog is unknown.
func (c *counter) fromTotals(ctx context.Context, states []memberState) (*count, error) {
	called := time.Now()
	select {
	case c.countLock <- struct{}{}:
		defer func() { <-c.countLock }()
	case <-time.After(link.CallTimeout + countTimeout):
		return nil, nil // the running count waits for this peer's own disk
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	began := time.Now()
	totals := c.pins.Totals()
	if c.last.valid(called, states, totals.Index) {
		return c.last.count, nil
	}
	next, err := c.derive(ctx, totals, states)
	if err != nil || next.count == nil {
		return nil, err
	}
	next.began, next.took = began, time.Since(began)
	c.last = next
	return next.count, nil
}

// valid reports whether a cached count can serve a request; called is the time of that request. If
// all backlogs were empty, the count expires as soon as the log advances, so that a client sees its
// own writes.
func (d derivedCount) valid(called time.Time, states []memberState, index uint64) bool {
	age := called.Sub(d.began)
	if d.count == nil || !slices.Equal(d.states, states) {
		return false
	}
	return age <= d.lifetime() || d.backlog == 0 && d.index == index && age < maxAge
}

// lifetime is how long a count stays cached, from its start. It includes the time of the counting.
// On a busy host a count would otherwise expire before it ends, and no caution would ever get one.
func (d derivedCount) lifetime() time.Duration {
	pins := time.Duration(d.backlog)
	return min(d.took, pins*slowCost) + pins*backlogCost
}

// derive first counts every pin as stored on all its holders. It then corrects the count for each
// pin that is in a member's backlog.
func (c *counter) derive(ctx context.Context, totals pinset.Totals,
	states []memberState) (derivedCount, error) {
	reports, agreed, err := c.collectBacklogs(ctx, states, totals.Index)
	if err != nil || reports == nil {
		return derivedCount{}, err
	}
	found := newCount()
	for _, group := range totals.Groups {
		found.add(idleStatus(group.Template, reports), noEvidence, group.Pins)
	}
	for _, pins := range agreed {
		pins.correct(found, reports)
	}
	missing, reported := byPin(reports), listedOnNoMember(reports)
	for key, statuses := range missing {
		cid, err := clusterapi.CastCid([]byte(key))
		if err != nil {
			return derivedCount{}, fmt.Errorf("read a member's backlog: %w", err)
		}
		e, err := c.pins.AppliedEntry(ctx, cid)
		if err != nil {
			return derivedCount{}, err
		}
		if e.Revision == 0 || e.Revision > totals.Index {
			// Skip a pin that was removed or changed after the totals were read, because it is unknown under
			// which holders the totals counted it.
			continue
		}
		found.correct(e, evidenceOf(e, reported[key]), statuses, reports, 1)
	}
	return derivedCount{count: found, states: states, index: totals.Index, backlog: len(missing)}, nil
}

// correct counts pins like e again, with the statuses of their holders, by member ID. They were
// counted as stored on all holders.
func (c *count) correct(e pinset.Entry, known evidence,
	statuses map[string]clusterapi.TrackerStatus, reports []backlogReport, pins int) {
	status := idleStatus(e.Pin, reports)
	c.add(status, noEvidence, -pins)
	for id, actual := range statuses {
		if status.PeerMap[id].Status == clusterapi.TrackerStatusPinned {
			status.PeerMap[id] = clusterapi.PinInfoShort{Status: actual}
		}
	}
	c.add(status, known, pins)
}

// byPin indexes the statuses in the backlogs: first by the pin's binary CID, then by member ID.
func byPin(reports []backlogReport) map[string]map[string]clusterapi.TrackerStatus {
	all := make(map[string]map[string]clusterapi.TrackerStatus)
	for _, r := range reports {
		for status, cids := range r.Pins {
			for _, c := range cids {
				if all[string(c)] == nil {
					all[string(c)] = make(map[string]clusterapi.TrackerStatus)
				}
				all[string(c)][r.name] = clusterapi.TrackerStatus(status)
			}
		}
	}
	return all
}

// listedOnNoMember returns the binary CIDs that some backlog lists as on no member.
func listedOnNoMember(reports []backlogReport) map[string]bool {
	all := make(map[string]bool)
	for _, r := range reports {
		for _, c := range r.OnNoMember {
			all[string(c)] = true
		}
	}
	return all
}

// idleStatus returns the status of a pin that is in no backlog.
func idleStatus(pin clusterapi.Pin, reports []backlogReport) pinstatus.Status {
	s := pinstatus.Status{Minimum: pin.ReplicationFactorMin}
	s.Allocations = pin.Allocations
	s.Created = pin.Timestamp
	s.PeerMap = make(map[string]clusterapi.PinInfoShort, len(reports))
	for _, r := range reports {
		status := reconcile.IdleStatus(pin, r.id)
		if r.edge && status == clusterapi.TrackerStatusPinned {
			status = clusterapi.TrackerStatusRemote
		}
		if !r.reachable && status != clusterapi.TrackerStatusRemote {
			status = clusterapi.TrackerStatusClusterError
		}
		s.PeerMap[r.name] = clusterapi.PinInfoShort{Status: status}
	}
	return s
}
