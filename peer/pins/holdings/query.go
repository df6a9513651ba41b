package holdings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

const (
	// statusPage is how many pins are read from the pinset at a time, so that no view of the state
	// stays open for long.
	statusPage = 1024
	// summaryPage is the number of CIDs in one query for summaries.
	summaryPage = 4096
	// summaryTimeout bounds the wait for a member's report in Summarize. A slower member counts as
	// unreachable.
	summaryTimeout = 2 * time.Second
)

// StatusAll calls f with the status of every pin on every member, in the order of the CIDs' bytes.
// It omits a pin if no member's status matches the filter. A holder that fails to report has the
// status cluster_error. It appears in every listed pin that it holds, whatever the filter.
//
// The members' reports have the same order and are merged, so only one page of pins is in memory.
func (h *Holdings) StatusAll(ctx context.Context, filter clusterapi.TrackerStatus,
	f func(pinstatus.Status) error) error {
	pins, err := h.o.Pinset.VisiblePins(ctx)
	if err != nil {
		return err
	}
	return h.statusOfAll(ctx, pins, filter, f)
}

func (h *Holdings) statusOfAll(ctx context.Context, pins consensus.PinReader,
	filter clusterapi.TrackerStatus, f func(pinstatus.Status) error) error {
	aboutAll := func(peer.ID) (_ []clusterapi.Cid, needed bool) { return nil, true }
	reports, end, err := h.openReports(ctx, aboutAll)
	if err != nil {
		return err
	}
	defer end()
	return consensus.EachPage(ctx, pins, statusPage, consensus.AllPins,
		func(page []clusterapi.Pin) error {
			for _, pin := range page {
				info, matches := merge(pin, reports, filter)
				if !matches {
					continue
				}
				if err := f(info); err != nil {
					return err
				}
			}
			return nil
		})
}

// Candidates lists some pins as of a log index, sorted by their bytes. If known is false, all pins
// are candidates.
type Candidates func(index uint64) (_ []clusterapi.Cid, known bool)

// StatusAmong is StatusAll for the candidates only.
func (h *Holdings) StatusAmong(ctx context.Context, candidates Candidates,
	filter clusterapi.TrackerStatus, f func(pinstatus.Status) error) error {
	visible, err := h.o.Pinset.VisiblePins(ctx)
	if err != nil {
		return err
	}
	cids, known := candidates(h.o.Pinset.Applied())
	if !known {
		return h.statusOfAll(ctx, visible, filter, f)
	}
	for page := range slices.Chunk(cids, statusPage) {
		pins, _, err := existingPins(ctx, visible, page)
		if err != nil {
			return err
		}
		infos, err := h.StatusOf(ctx, pins, filter)
		for _, info := range infos {
			if info != nil && err == nil {
				err = f(*info)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// existingPins returns the pins of those CIDs that have one, and their indexes in cids.
func existingPins(ctx context.Context, from consensus.PinReader,
	cids []clusterapi.Cid) (pins []clusterapi.Pin, places []int, _ error) {
	for i, c := range cids {
		pin, err := from.Get(ctx, c)
		if errors.Is(err, state.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, nil, fmt.Errorf("read pin of %s: %w", c, err)
		}
		pins, places = append(pins, pin), append(places, i)
	}
	return pins, places, nil
}

// StatusOf is StatusAll for some pins of the pinset, at most maxQueryCids. It returns one item per
// pin, nil where no member matches the filter. It asks only their holders.
func (h *Holdings) StatusOf(ctx context.Context, pins []clusterapi.Pin,
	filter clusterapi.TrackerStatus) ([]*pinstatus.Status, error) {
	if len(pins) == 0 {
		return nil, nil
	}
	infos := make([]*pinstatus.Status, len(pins))
	err := h.queryHolders(ctx, pins, func(i int, reports []*report) {
		if info, matches := merge(pins[i], reports, filter); matches {
			infos[i] = &info
		}
	})
	if err != nil {
		return nil, err
	}
	return infos, nil
}

// Summarize returns the pinstatus.Summary of each CID's pin. need is how many copies make a pin
// safe. Members that fail or take longer than summaryTimeout count as unreachable.
func (h *Holdings) Summarize(ctx context.Context, cids []clusterapi.Cid,
	need int) ([]pinstatus.Summary, error) {
	found := make([]pinstatus.Summary, len(cids))
	for first := 0; first < len(cids); first += summaryPage {
		last := min(first+summaryPage, len(cids))
		if err := h.summarizePage(ctx, cids[first:last], need, found[first:last]); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// summarizePage fills in the summaries of those CIDs that have a pin.
func (h *Holdings) summarizePage(ctx context.Context, cids []clusterapi.Cid, need int,
	into []pinstatus.Summary) error {
	pins, places, err := existingPins(ctx, h.o.Pinset.Local(), cids)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, summaryTimeout)
	defer cancel()
	return h.queryHolders(ctx, pins, func(i int, reports []*report) {
		status, _ := merge(pins[i], reports, clusterapi.TrackerStatusUndefined)
		into[places[i]] = status.Summary()
		into[places[i]].AckCopies = need
	})
}

// UnpinnedStatus returns the status of a CID that is not in the pinset. It asks no other member.
func (h *Holdings) UnpinnedStatus(ctx context.Context, c clusterapi.Cid) (pinstatus.Status, error) {
	info := clusterapi.GlobalPinInfo{Cid: c, Allocations: []peer.ID{},
		PeerMap: make(map[string]clusterapi.PinInfoShort)}
	members, err := h.o.Pinset.RaftConfig.Peers(ctx)
	if err != nil {
		return pinstatus.Status{}, err
	}
	for _, id := range members {
		member := h.describe(ctx, id)
		member.Status = clusterapi.TrackerStatusUnpinned
		member.TS = time.Now()
		info.PeerMap[id.String()] = member
	}
	return pinstatus.Status{GlobalPinInfo: info}, nil
}

// describe returns the description of a member. For another member it returns the last known
// description, and sends no request.
func (h *Holdings) describe(ctx context.Context, id peer.ID) clusterapi.PinInfoShort {
	if id == h.o.Host.ID() {
		return h.o.Local.Self()
	}
	return h.o.LastKnown(ctx, id)
}

// queryHolders asks the holders of at most maxQueryCids pins. It calls f once per pin, with the
// pin's index and the reports of all members. The calls come in the order of the CIDs' bytes, as
// reports require.
func (h *Holdings) queryHolders(ctx context.Context, pins []clusterapi.Pin,
	f func(i int, reports []*report)) error {
	order := make([]int, len(pins))
	for i := range pins {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		return strings.Compare(pins[i].Cid.KeyString(), pins[j].Cid.KeyString())
	})
	reports, end, err := h.openReports(ctx, func(id peer.ID) (held []clusterapi.Cid, needed bool) {
		for _, i := range order {
			if reconcile.IdleStatus(pins[i], id) != clusterapi.TrackerStatusRemote {
				held = append(held, pins[i].Cid)
			}
		}
		return held, len(held) > 0
	})
	if err != nil {
		return err
	}
	defer end()
	for _, i := range order {
		f(i, reports)
	}
	return nil
}

// openReports returns a report for every member. The callback about says whether to query a member,
// and for which CIDs; an empty list means all pins. An edge is never queried. The returned function
// closes the reports.
func (h *Holdings) openReports(ctx context.Context,
	about func(peer.ID) (cids []clusterapi.Cid, needed bool)) (reports []*report, end func(),
	err error) {
	members, err := h.o.Pinset.RaftConfig.Peers(ctx)
	if err != nil {
		return nil, nil, err
	}
	stores, err := h.withoutEdges(ctx, members)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	index := h.o.Pinset.Applied()
	var running sync.WaitGroup
	reports = syncs.Parallel(members, func(id peer.ID) *report {
		cids, needed := about(id)
		edge := !slices.Contains(stores, id)
		if edge || !needed {
			return &report{id: id, name: id.String(), self: h.describe(ctx, id), edge: edge, complete: true}
		}
		return h.requestReport(ctx, id, reconcile.StatusQuery{Index: index, Cids: cids}, &running)
	})
	return reports, func() { cancel(); running.Wait() }, nil
}

// merge combines the members' status of one pin. It reports whether one of them matches the filter.
func merge(pin clusterapi.Pin, reports []*report,
	filter clusterapi.TrackerStatus) (pinstatus.Status, bool) {
	info := pinstatus.Status{GlobalPinInfo: clusterapi.GlobalPinInfo{
		Cid: pin.Cid, Name: pin.Name, Allocations: pin.Allocations, Origins: pin.Origins,
		Created: pin.Timestamp, Metadata: pin.Metadata, PeerMap: make(map[string]clusterapi.PinInfoShort,
			len(reports)),
	}, Minimum: pin.ReplicationFactorMin}
	matches := false
	for _, r := range reports {
		status, fetched := r.statusOf(pin)
		failed := status.Status == clusterapi.TrackerStatusClusterError
		if status.Status.Match(filter) {
			matches = true
		} else if !failed {
			continue
		}
		info.PeerMap[r.name] = status
		if fetched != (pinstatus.Progress{}) {
			if info.Progress == nil {
				info.Progress = make(map[string]pinstatus.Progress)
			}
			info.Progress[r.name] = fetched
		}
	}
	return info, matches
}
