package overview

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// summaryRounds is how often the members are asked for summaries, before they list all pins.
const summaryRounds = 3

// backlogClient asks members for their backlogs.
type backlogClient struct {
	summarize  *link.Method[reconcile.BacklogQuery, reconcile.Backlog]
	candidates *link.Method[candidateQuery, candidateList]
}

func newBacklogClient(pins Pins, peers link.Members) backlogClient {
	return backlogClient{
		summarize:  link.NewMethod(peers, "/node/backlog-summary", link.CallTimeout, pins.BacklogAt),
		candidates: link.NewMethod(peers, "/node/candidates", link.CallTimeout, serveCandidates(pins)),
	}
}

// backlogReport is a member's backlog.
type backlogReport struct {
	memberState
	// name is the member's ID as text.
	name string
	reconcile.Backlog
}

func (b backlogClient) fetchAll(ctx context.Context, states []memberState,
	q reconcile.BacklogQuery) []backlogReport {
	return syncs.Parallel(states, func(s memberState) backlogReport { return b.fetch(ctx, s, q) })
}

// fetch requests a member's backlog. If the request fails, the report marks the member as
// unreachable.
func (b backlogClient) fetch(ctx context.Context, s memberState,
	q reconcile.BacklogQuery) backlogReport {
	r := backlogReport{memberState: s, name: s.id.String()}
	if !s.reachable {
		return r
	}
	var err error
	r.Backlog, err = b.summarize.Call(ctx, s.id, q)
	r.reachable = err == nil
	return r
}

// collectBacklogs returns the members' backlogs, and the summed-up pins that all holders lack. It
// asks again until the summaries agree. The reports are nil if a backlog is unknown.
func (c *counter) collectBacklogs(ctx context.Context, states []memberState,
	index uint64) ([]backlogReport, []agreedPins, error) {
	q := reconcile.BacklogQuery{Index: index}
	for round := 1; ; round++ {
		reports := c.backlogs.fetchAll(ctx, states, q)
		unknown := func(r backlogReport) bool { return r.reachable && !r.Known }
		if ctx.Err() != nil || slices.ContainsFunc(reports, unknown) {
			return nil, nil, ctx.Err()
		}
		agreed, differing, err := c.compareSummaries(ctx, reports, index)
		switch {
		case err != nil:
			return nil, nil, err
		case differing == 0:
			return reports, agreed, nil
		case round > summaryRounds:
			return nil, nil, errors.New("a member has not listed its unavailable pins")
		case round == summaryRounds:
			differing = reconcile.AllPartitions
		}
		q.Listed |= differing
		for i, r := range reports { // a member that has timed out is not awaited again
			if !r.reachable {
				states = slices.Clone(states)
				states[i].reachable = false
			}
		}
	}
}

// agreedPins are unavailable pins of one group, which all their reachable holders lack.
type agreedPins struct {
	example  pinset.Entry
	byMember map[string]reconcile.UnavailablePins
}

// compareSummaries returns the pins for which all holders have sent the same digest, and the
// partitions of the others.
func (c *counter) compareSummaries(ctx context.Context, reports []backlogReport,
	index uint64) (agreed []agreedPins, differing reconcile.Partitions, _ error) {
	byDigest := make(map[uint64]map[string]reconcile.UnavailablePins)
	for _, r := range reports {
		for _, pins := range r.Unavailable {
			if byDigest[pins.Digest] == nil {
				byDigest[pins.Digest] = make(map[string]reconcile.UnavailablePins)
			}
			byDigest[pins.Digest][r.name] = pins
		}
	}
	for _, byMember := range byDigest {
		pins := slices.Collect(maps.Values(byMember))[0]
		cid, err := clusterapi.CastCid(pins.Example)
		if err != nil {
			return nil, 0, fmt.Errorf("read a member's backlog: %w", err)
		}
		e, err := c.pins.AppliedEntry(ctx, cid)
		if err != nil {
			return nil, 0, err
		}
		e.Pin.Timestamp = time.Time{} // as in the totals
		found := agreedPins{e, byMember}
		if e.Revision == 0 || e.Revision > index || !found.hasAllHolders(reports) {
			differing |= pins.Partition
			continue
		}
		agreed = append(agreed, found)
	}
	return agreed, differing, nil
}

// hasAllHolders reports whether exactly the reachable holders have reported the pins.
func (a agreedPins) hasAllHolders(reports []backlogReport) bool {
	for id, info := range idleStatus(a.example.Pin, reports).PeerMap {
		if _, reported := a.byMember[id]; reported != (info.Status == clusterapi.TrackerStatusPinned) {
			return false
		}
	}
	return true
}

// correct corrects a count for the pins, and consumes their numbers. The holders search in about
// the same order, so it assumes that their failed pins overlap as far as possible. It assumes
// the same of the pins that they report as on no member, which is the careful choice.
func (a agreedPins) correct(found *count, reports []backlogReport) {
	reported := 0
	for _, summary := range a.byMember {
		reported = max(reported, summary.OnNoMember)
	}
	for {
		statuses, pins := make(map[string]clusterapi.TrackerStatus), math.MaxInt
		for id, summary := range a.byMember {
			if len(summary.ByStatus) == 0 {
				return
			}
			status := slices.Min(slices.Collect(maps.Keys(summary.ByStatus))) // errors come first
			statuses[id], pins = clusterapi.TrackerStatus(status), min(pins, summary.ByStatus[status])
		}
		if reported > 0 {
			pins = min(pins, reported)
		}
		found.correct(a.example, evidenceOf(a.example, reported > 0), statuses, reports, pins)
		reported -= pins
		for id, summary := range a.byMember {
			addTo(summary.ByStatus, int(statuses[id]), -pins)
		}
	}
}
