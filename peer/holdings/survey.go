package holdings

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/ask"
	"github.com/underlay/underlay/internal/deliver"
	"github.com/underlay/underlay/internal/pinstatus"
	"github.com/underlay/underlay/peer/reconcile"
)

// surveyPage is how many pins are read from the pinset at a time, so that no view of the state
// stays open for long.
const surveyPage = 1024

// StatusAll sends the status of every pin on every member, in the order of the CIDs' bytes, and
// closes out. A pin is left out if no member's status matches the filter. A member that fails has
// the status cluster_error. It is part of an item only beside a member that matches.
//
// The members' answers have the same order and are merged, so one page of pins is in memory.
func (h *Holdings) StatusAll(ctx context.Context, filter api.TrackerStatus,
	out chan<- pinstatus.Status) error {
	defer close(out)
	pins, err := h.o.Pinset.Shown(ctx)
	if err != nil {
		return err
	}
	reports, end, err := h.openReports(ctx, nil)
	if err != nil {
		return err
	}
	defer end()
	return consensus.EachPage(ctx, pins, surveyPage, consensus.Every, func(page []api.Pin) error {
		for _, pin := range page {
			info, matches := merge(pin, reports, filter)
			if !matches {
				continue
			}
			if err := deliver.To(ctx, out, info); err != nil {
				return err
			}
		}
		return nil
	})
}

// StatusOf is StatusAll for some pins of the pinset, at most maxSurveyed. It returns one item per
// pin, nil where no member matches the filter.
func (h *Holdings) StatusOf(ctx context.Context, pins []api.Pin,
	filter api.TrackerStatus) ([]*pinstatus.Status, error) {
	if len(pins) == 0 {
		return nil, nil
	}
	cids := make([]api.Cid, len(pins))
	for i, pin := range pins {
		cids[i] = pin.Cid
	}
	infos := make([]*pinstatus.Status, len(pins))
	err := h.surveyOf(ctx, cids, func(i int, reports []*report) error {
		if info, matches := merge(pins[i], reports, filter); matches {
			infos[i] = &info
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return infos, nil
}

// Unpinned returns the status of a CID that is not in the pinset. It asks no other member.
func (h *Holdings) Unpinned(ctx context.Context, c api.Cid) (pinstatus.Status, error) {
	info := api.GlobalPinInfo{Cid: c, Allocations: []peer.ID{},
		PeerMap: make(map[string]api.PinInfoShort)}
	members, err := h.o.Pinset.Peers(ctx)
	for _, id := range members {
		var member api.PinInfoShort
		if id == h.o.Host.ID() {
			member = h.o.Local.Self()
		} else {
			member = h.o.LastKnown(ctx, id)
		}
		member.Status, member.TS = api.TrackerStatusUnpinned, time.Now()
		info.PeerMap[id.String()] = member
	}
	return pinstatus.Status{GlobalPinInfo: info}, err
}

// surveyOf asks every member about some CIDs, at most maxSurveyed. It calls f once per CID, with
// the CID's index and all reports, in the order that the reports need.
func (h *Holdings) surveyOf(ctx context.Context, cids []api.Cid,
	f func(i int, reports []*report) error) error {
	order := make([]int, len(cids))
	for i := range cids {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		return strings.Compare(cids[i].KeyString(), cids[j].KeyString())
	})
	sorted := make([]api.Cid, len(cids))
	for n, i := range order {
		sorted[n] = cids[i]
	}
	reports, end, err := h.openReports(ctx, sorted)
	if err != nil {
		return err
	}
	defer end()
	for _, i := range order {
		if err := f(i, reports); err != nil {
			return err
		}
	}
	return nil
}

// openReports asks every member for the status of some CIDs, or of all pins if cids is empty. end
// closes the reports.
func (h *Holdings) openReports(ctx context.Context,
	cids []api.Cid) (reports []*report, end func(), err error) {
	members, err := h.o.Pinset.Peers(ctx)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	question := reconcile.Survey{Index: h.o.Pinset.Applied(), Cids: cids}
	var running sync.WaitGroup
	reports = ask.Each(members, func(id peer.ID) *report {
		return h.askSurvey(ctx, id, question, &running)
	})
	return reports, func() { cancel(); running.Wait() }, nil
}

// merge combines the members' status of one pin. It reports whether one of them matches the filter.
func merge(pin api.Pin, reports []*report, filter api.TrackerStatus) (pinstatus.Status, bool) {
	info := pinstatus.Status{GlobalPinInfo: api.GlobalPinInfo{
		Cid: pin.Cid, Name: pin.Name, Allocations: pin.Allocations, Origins: pin.Origins,
		Created: pin.Timestamp, Metadata: pin.Metadata, PeerMap: make(map[string]api.PinInfoShort,
			len(reports)),
	}}
	matches := false
	for _, a := range reports {
		status, fetched := a.of(pin)
		failed := status.Status == api.TrackerStatusClusterError
		if status.Status.Match(filter) {
			matches = true
		} else if !failed {
			continue
		}
		info.PeerMap[a.name] = status
		if fetched != (pinstatus.Progress{}) {
			if info.Progress == nil {
				info.Progress = make(map[string]pinstatus.Progress)
			}
			info.Progress[a.name] = fetched
		}
	}
	return info, matches
}
