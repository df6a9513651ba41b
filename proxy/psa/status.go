package psa

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/pinstatus"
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
		most.Nodes, most.Bytes = max(most.Nodes, h.Nodes), max(most.Bytes, h.Bytes)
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
	case p.Any(api.TrackerStatusPinning):
		info["blocks"], info["bytes"] = strconv.Itoa(most.Nodes), strconv.FormatUint(most.Bytes, 10)
		return result(statusPinning, "%s; fetched so far: %d blocks, %d bytes", p, most.Nodes, most.Bytes)
	case state == pinstatus.Failed && !p.Any(api.TrackerStatusPinQueued):
		return result(statusFailed, "%s; retrying: %s", p, strings.Join(reasons, "; "))
	case state == pinstatus.Stored, state == pinstatus.Unreachable:
		return result(statusQueued, "waiting for %s", human.Plural(p.Away, "unreachable peer"))
	}
	return result(statusQueued, "waiting in a queue; %s", p)
}

// tracker finds the status of requests. It queries the peers only about CIDs that are not known to
// be held, and once about each.
type tracker struct {
	*Service
	pins    consensus.Pins
	waiting map[api.Cid]bool    // CIDs that are not known to be held
	gone    map[api.Cid]bool    // CIDs that are no longer pinned
	known   map[api.Cid]outcome // outcomes of waiting CIDs
}

func (s *Service) newTracker(pins consensus.Pins) *tracker {
	return &tracker{Service: s, pins: pins, waiting: make(map[api.Cid]bool),
		gone: make(map[api.Cid]bool), known: make(map[api.Cid]outcome)}
}

// load loads the state of one CID.
func (t *tracker) load(ctx context.Context, c api.Cid) error {
	note, failed := t.notes.Get(ctx, c.String())
	pinned, err := t.pins.Has(ctx, c)
	t.waiting[c], t.gone[c] = note.Revision != 0, !pinned
	return cmp.Or(failed, err)
}

// loadAll loads the state of all CIDs.
func (t *tracker) loadAll(ctx context.Context) (err error) {
	if t.gone, err = t.orphansNow(ctx); err != nil {
		return err
	}
	return eachValue(ctx, t.state, waitSpace, waitSpace+"\x7f", each(func(v consensus.Value) error {
		c, err := waitingCid(v)
		t.waiting[c] = true
		return err
	}))
}

// outcomes returns the outcomes of requests, in their order.
func (t *tracker) outcomes(ctx context.Context, requests []record) ([]outcome, error) {
	var ask []api.Cid
	for _, r := range requests {
		c := r.pin.Cid
		if _, known := t.known[c]; t.waiting[c] && !known {
			t.known[c] = outcome{}
			ask = append(ask, c)
		}
	}
	if len(ask) > 0 {
		found, err := t.cluster.Summaries(ctx, ask)
		if err != nil {
			return nil, err
		}
		for i, pin := range found {
			t.known[ask[i]] = outcomeOf(pin)
		}
	}
	outcomes := make([]outcome, len(requests))
	for i, r := range requests {
		switch c := r.pin.Cid; {
		case t.gone[c]:
			outcomes[i] = outcomeOf(pinstatus.Summary{})
		case t.waiting[c]:
			outcomes[i] = t.known[c]
		default:
			outcomes[i].status = statusPinned
		}
	}
	return outcomes, nil
}

// PinStatus is a request in the form of the API.
type PinStatus struct {
	RequestID string            `json:"requestid"`
	Status    status            `json:"status"`
	Created   string            `json:"created"`
	Pin       Pin               `json:"pin"`
	Delegates []api.Multiaddr   `json:"delegates"`
	Info      map[string]string `json:"info,omitempty"`
}

// maxDelegates is the limit of the specification.
const maxDelegates = 20

// createdFormat has the full precision of a request.
const createdFormat = "2006-01-02T15:04:05.000000Z"

// show converts requests to the form of the API.
func (s *Service) show(ctx context.Context, pins consensus.Pins, requests []record,
	outcomes []outcome) ([]PinStatus, error) {
	nodes, err := s.cluster.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	everywhere := delegates(nodes, nil)
	shown := make([]PinStatus, len(requests))
	for i, r := range requests {
		shown[i] = PinStatus{
			RequestID: r.id.String(), Status: outcomes[i].status, Created: r.created().Format(createdFormat),
			Pin:       r.pin,
			Delegates: everywhere, Info: outcomes[i].info,
		}
		pin, err := pins.Get(ctx, r.pin.Cid)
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

// delegates returns addresses of the holders' nodes, or of all nodes if no holder is known. The
// limit is shared fairly between the nodes.
func delegates(nodes map[peer.ID][]api.Multiaddr, holders []peer.ID) []api.Multiaddr {
	holders = slices.DeleteFunc(slices.Clone(holders),
		func(id peer.ID) bool { return len(nodes[id]) == 0 })
	if len(holders) == 0 {
		holders = slices.Sorted(maps.Keys(nodes))
	}
	addrs := []api.Multiaddr{}
	for round := 0; ; round++ {
		more := false
		for _, id := range holders {
			if round < len(nodes[id]) && len(addrs) < maxDelegates {
				addrs, more = append(addrs, nodes[id][round]), true
			}
		}
		if !more {
			return addrs
		}
	}
}
