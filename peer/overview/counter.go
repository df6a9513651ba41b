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
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// backlogCost, multiplied by the number of pins in the members' backlogs, is how long a count stays
// cached. A long backlog is slow to count, so it is counted less often.
const backlogCost = 500 * time.Microsecond

// Pins reads the pins on this peer and their status on all peers.
type Pins interface {
	// Totals returns the number of pins for each set of holders, from this peer's copy of the pinset.
	Totals() (_ pinset.Totals, counted bool)
	// AppliedEntry returns a pin from this peer's copy of the pinset.
	AppliedEntry(ctx context.Context, c clusterapi.Cid) (pinset.Entry, error)
	// BacklogAt waits until this peer has applied the log up to the given index, and returns its
	// backlog.
	BacklogAt(ctx context.Context, index uint64) (reconcile.Backlog, error)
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
// member. If the totals or a backlog are unknown, it falls back on a recount. It is safe for
// concurrent use.
type counter struct {
	pins     Pins
	backlogs *link.Method[uint64, reconcile.Backlog]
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
	// backlog is the number of pins that are in at least one member's backlog.
	backlog int
}

func newCounter(pins Pins, peers link.Members, logger *slog.Logger) *counter {
	return &counter{pins: pins, logger: logger, recount: newRecounter(pins, logger),
		backlogs:  link.NewMethod(peers, "/node/backlog", link.CallTimeout, pins.BacklogAt),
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
		return found
	}
	return c.recount.recent(ctx, states)
}

// fromTotals derives a count from the totals and the backlogs, or returns a cached one. It returns
// nil if the totals or a backlog are unknown.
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
	totals, counted := c.pins.Totals()
	if !counted {
		return nil, nil
	}
	if c.last.valid(called, states, totals.Index) {
		return c.last.count, nil
	}
	next, err := c.derive(ctx, totals, states)
	if err != nil || next.count == nil {
		return nil, err
	}
	next.began = began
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
	return age <= time.Duration(d.backlog)*backlogCost ||
		d.backlog == 0 && d.index == index && age < maxAge
}

// derive first counts every pin as stored on all its holders. It then corrects the count for each
// pin that is in a member's backlog.
func (c *counter) derive(ctx context.Context, totals pinset.Totals,
	states []memberState) (derivedCount, error) {
	reports := syncs.Parallel(states, func(s memberState) backlogReport {
		return c.fetchBacklog(ctx, s, totals.Index)
	})
	if ctx.Err() != nil {
		return derivedCount{}, ctx.Err()
	}
	if slices.ContainsFunc(reports, func(r backlogReport) bool { return r.reachable && !r.Known }) {
		return derivedCount{}, nil
	}
	found := newCount()
	for _, group := range totals.Groups {
		found.add(idleStatus(group.Template, reports), group.Pins)
	}
	missing := byPin(reports)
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
		status := idleStatus(e.Pin, reports)
		found.add(status, -1)
		for id, actual := range statuses {
			if status.PeerMap[id].Status == clusterapi.TrackerStatusPinned {
				status.PeerMap[id] = clusterapi.PinInfoShort{Status: actual}
			}
		}
		found.add(status, 1)
		// A pin has a size only if the cluster has seen its content.
		if e.Bytes > 0 {
			found.noteIfLost(status.Summary())
		}
	}
	return derivedCount{count: found, states: states, index: totals.Index, backlog: len(missing)}, nil
}

// backlogReport is a member's backlog.
type backlogReport struct {
	memberState
	// name is the member's ID as text.
	name string
	reconcile.Backlog
}

// fetchBacklog requests a member's backlog. If the request fails, the report marks the member as
// unreachable.
func (c *counter) fetchBacklog(ctx context.Context, s memberState, index uint64) backlogReport {
	r := backlogReport{memberState: s, name: s.id.String()}
	if s.reachable {
		var err error
		r.Backlog, err = c.backlogs.Call(ctx, s.id, index)
		r.reachable = err == nil
	}
	return r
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
