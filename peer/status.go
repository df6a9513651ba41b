package peer

import (
	"context"
	"errors"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/internal/pinstatus"
)

// StatusAll sends the status of every pin on every member and closes out; see holdings.Holdings.
func (a API) StatusAll(ctx context.Context, filter api.TrackerStatus,
	out chan<- pinstatus.Status) error {
	return a.peer.status.StatusAll(ctx, filter, out)
}

// StatusOf is StatusAll for some pins of the pinset, at most
// holdings.MaxStatusOf. It returns one item per
// pin, nil where no member matches the filter.
func (a API) StatusOf(ctx context.Context, pins []api.Pin,
	filter api.TrackerStatus) ([]*pinstatus.Status, error) {
	return a.peer.status.StatusOf(ctx, pins, filter)
}

// Status returns the status of a CID on every member, pinned or not.
func (a API) Status(ctx context.Context, c api.Cid) (pinstatus.Status, error) {
	pin, err := a.PinGet(ctx, c)
	if errors.Is(err, state.ErrNotFound) {
		return a.peer.status.Unpinned(ctx, c)
	}
	if err != nil {
		return pinstatus.Status{}, err
	}
	found, err := a.StatusOf(ctx, []api.Pin{pin}, api.TrackerStatusUndefined)
	if err != nil {
		return pinstatus.Status{}, err
	}
	return *found[0], nil
}

// UnfinishedPins lists the open work on this peer; see reconcile.Reconciler.
func (p *Peer) UnfinishedPins(filter api.TrackerStatus, from api.Cid, backward bool,
	limit int) (cids []api.Cid, scanning bool) {
	return p.reconciler.UnfinishedPins(filter, from, backward, limit)
}
