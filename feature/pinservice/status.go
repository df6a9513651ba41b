package pinservice

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// status is a status of the specification.
type status string

const (
	statusQueued  status = "queued"
	statusPinning status = "pinning"
	statusPinned  status = "pinned"
	statusFailed  status = "failed"
)

func statuses() []status {
	return []status{statusQueued, statusPinning, statusPinned, statusFailed}
}

// statusSet is a set of statuses.
type statusSet uint8

const allStatuses statusSet = 1<<4 - 1

func (s statusSet) with(one status) statusSet { return s | 1<<slices.Index(statuses(), one) }

func (s statusSet) has(one status) bool { return s&statusSet(0).with(one) != 0 }

// outcome is the status of a request with details.
type outcome struct {
	status status
	info   map[string]string
}

// outcomeOf converts the summary of a pin. Clients give up on a failed request, so a request only
// fails when no holder is still working on it.
func outcomeOf(p pinstatus.Summary) outcome {
	if !p.Pinned {
		return outcome{statusFailed, map[string]string{"status_details": "the pin was removed through " +
			"another API; request it again"}}
	}
	info := map[string]string{
		"peers_pinned": strconv.Itoa(p.Held()),
		"peers_wanted": strconv.Itoa(p.Wanted()),
	}
	var most pinstatus.Progress
	var reasons []string
	for _, h := range p.Holders {
		most.Nodes = max(most.Nodes, h.Nodes)
		most.Bytes = max(most.Bytes, h.Bytes)
		if h.Error != "" && !slices.Contains(reasons, h.Error) {
			reasons = append(reasons, h.Error)
		}
	}
	result := func(s status, format string, args ...any) outcome {
		info["status_details"] = fmt.Sprintf(format, args...)
		return outcome{s, info}
	}
	switch state := p.State(); {
	case p.Safe():
		return result(statusPinned, "%s", p)
	case p.Any(clusterapi.TrackerStatusPinning):
		info["blocks"] = strconv.Itoa(most.Nodes)
		info["bytes"] = strconv.FormatUint(most.Bytes, 10)
		return result(statusPinning, "%s; fetched so far: %d blocks, %d bytes", p, most.Nodes, most.Bytes)
	case state == pinstatus.Failed && !p.Any(clusterapi.TrackerStatusPinQueued):
		return result(statusFailed, "%s; retrying: %s", p, strings.Join(reasons, "; "))
	case state == pinstatus.Stored, state == pinstatus.Unreachable:
		return result(statusQueued, "waiting for %s", human.Plural(p.Away, "unreachable peer"))
	}
	return result(statusQueued, "waiting in a queue; %s", p)
}

// subject identifies the records that share an outcome. A request keeps the status pinned, while a
// plain claim on the same CID always has the current status.
type subject struct {
	cid   clusterapi.Cid
	plain bool
}

func (r record) subject() subject { return subject{r.pin.Cid, r.isPlain()} }

// tracker finds the status of requests. It queries the peers only about CIDs that are not known to
// be held.
type tracker struct {
	*Service
	pins consensus.PinReader
	// pending has the CIDs that are not known to be held. An outcome is empty until fetchOutcomes.
	pending map[subject]outcome
	// overQuota has the owners of the requests that a quota has refused. Others may hold their CIDs.
	overQuota map[string]bool
}

// newTracker returns a tracker that sees all changes that were acknowledged before the call. With
// the returned context, further reads see them too, without another query to the leader.
func (s *Service) newTracker(ctx context.Context) (context.Context, *tracker, error) {
	pins, err := s.state.Pins(ctx)
	if err != nil {
		return ctx, nil, err
	}
	return consensus.WithStale(ctx), &tracker{s, pins, make(map[subject]outcome),
		make(map[string]bool)}, nil
}

// load loads the state of requests. It keeps the outcomes that the tracker already has.
func (t *tracker) load(ctx context.Context, requests ...record) error {
	return perItem(func(r record) error { return t.loadOne(ctx, r) })(requests)
}

func (t *tracker) loadOne(ctx context.Context, r record) error {
	if r.isPlain() { // it has no marker, so only the holders know its status
		if _, known := t.pending[r.subject()]; !known {
			t.pending[r.subject()] = outcome{}
		}
		return nil
	}
	refusal, err := t.refusals.Get(ctx, r.owner())
	if err != nil {
		return err
	}
	if refusal.Revision != 0 {
		t.overQuota[r.owner()] = true
	}
	c := r.pin.Cid
	if _, known := t.pending[r.subject()]; known {
		return nil
	}
	marker, err := t.markers.Get(ctx, c.String())
	if err != nil {
		return err
	}
	pinned, err := t.pins.Has(ctx, c)
	if err != nil {
		return err
	}
	if !pinned {
		t.pending[r.subject()] = outcomeOf(pinstatus.Summary{})
	} else if marker.Revision != 0 {
		t.pending[r.subject()] = outcome{}
	}
	return nil
}

// keepOnly forgets the outcomes of all other requests, so that a long list needs little memory.
func (t *tracker) keepOnly(requests []record) {
	kept := make(map[subject]outcome)
	for _, r := range requests {
		if o, ok := t.pending[r.subject()]; ok {
			kept[r.subject()] = o
		}
	}
	t.pending = kept
}

// fetchOutcomes queries the peers for the missing outcomes of requests.
func (t *tracker) fetchOutcomes(ctx context.Context, requests []record) error {
	var subjects []subject
	var cids []clusterapi.Cid
	for _, r := range requests {
		if t.outcome(r).status == "" {
			t.pending[r.subject()] = outcome{status: statusQueued} // so that a CID is listed once
			subjects, cids = append(subjects, r.subject()), append(cids, r.pin.Cid)
		}
	}
	found, err := t.summaries(ctx, cids)
	if err != nil {
		return err
	}
	for i, pin := range found {
		t.pending[subjects[i]] = outcomeOf(pin)
	}
	return nil
}

// outcome returns the outcome of a request, after fetchOutcomes.
func (t *tracker) outcome(r record) outcome {
	if len(t.overQuota) > 0 && t.overQuota[r.owner()] {
		return outcome{statusFailed, map[string]string{"status_details": "the content exceeds the " +
			"account's quota (max_bytes); make room, and request it again"}}
	}
	if o, ok := t.pending[r.subject()]; ok {
		return o
	}
	return outcome{status: statusPinned}
}

// PinStatus is a request in the form of the API.
type PinStatus struct {
	RequestID string                 `json:"requestid"`
	Status    status                 `json:"status"`
	Created   string                 `json:"created"`
	Pin       Pin                    `json:"pin"`
	Delegates []clusterapi.Multiaddr `json:"delegates"`
	Info      map[string]string      `json:"info,omitempty"`
}

// maxDelegates is the specification's limit.
const maxDelegates = 20

// pinStatuses converts requests to the form of the API.
func (t *tracker) pinStatuses(ctx context.Context, requests []record) ([]PinStatus, error) {
	if err := t.fetchOutcomes(ctx, requests); err != nil {
		return nil, err
	}
	nodes, err := t.cluster.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	everywhere := delegates(nodes, nil)
	shown := make([]PinStatus, len(requests))
	for i, r := range requests {
		o := t.outcome(r)
		id, created := r.shown()
		shown[i] = PinStatus{RequestID: id, Status: o.status, Created: created, Pin: r.pin,
			Delegates: everywhere, Info: o.info}
		pin, err := t.pins.Get(ctx, r.pin.Cid)
		switch {
		case errors.Is(err, state.ErrNotFound):
		case err != nil:
			return nil, err
		case !pin.IsPinEverywhere():
			shown[i].Delegates = delegates(nodes, pin.Allocations)
		}
	}
	return shown, nil
}

func (t *tracker) pinStatus(ctx context.Context, r record) (any, error) {
	shown, err := t.pinStatuses(ctx, []record{r})
	if err != nil {
		return nil, err
	}
	return shown[0], nil
}

// delegates returns addresses of the holders' nodes, or of all nodes if no holder is known. The
// limit is shared fairly between the nodes.
func delegates(nodes map[peer.ID][]clusterapi.Multiaddr, holders []peer.ID) []clusterapi.Multiaddr {
	holders = slices.DeleteFunc(slices.Clone(holders),
		func(id peer.ID) bool { return len(nodes[id]) == 0 })
	if len(holders) == 0 {
		holders = slices.Sorted(maps.Keys(nodes))
	}
	addrs := []clusterapi.Multiaddr{}
	for round := 0; ; round++ {
		more := false
		for _, id := range holders {
			if round < len(nodes[id]) && len(addrs) < maxDelegates {
				addrs = append(addrs, nodes[id][round])
				more = true
			}
		}
		if !more {
			return addrs
		}
	}
}
