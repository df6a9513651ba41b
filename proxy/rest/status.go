package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/deliver"
	"github.com/underlay/underlay/internal/pinstatus"
	"github.com/underlay/underlay/internal/request"
)

// global converts this peer's status to the form for all peers.
func global(p api.PinInfo) (any, bool) { return p.ToGlobal(), true }

func (a *handlers) statusAll(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	local, err := local(r)
	if err != nil {
		return err
	}
	if s := q.Get("cids"); s != "" {
		cids, err := cids(s)
		if err != nil {
			return err
		}
		lines := newStatusLines()
		return writeStream(a, w, r, a.statusOf(cids, local), func(info pinstatus.Status) (any, bool) {
			return statusLine{lines, info}, true
		})
	}
	filter, err := statuses(q.Get("filter"))
	if err != nil {
		return err
	}
	if local {
		return writeStream(a, w, r, func(ctx context.Context, out chan<- api.PinInfo) error {
			return a.Cluster.StatusAllLocal(ctx, filter, out)
		}, global)
	}
	selection, all, err := parseSelection(r)
	if err != nil {
		return err
	}
	allPeers, err := boolParam(r, "all-peers")
	if err != nil {
		return err
	}
	lines, peers := newStatusLines(), filter
	if allPeers { // the filter only selects pins
		peers = api.TrackerStatusUndefined
	}
	show := func(info pinstatus.Status) (any, bool) {
		return statusLine{lines, info}, !allPeers || info.Matches(filter)
	}
	if all {
		return writeStream(a, w, r, func(ctx context.Context, out chan<- pinstatus.Status) error {
			return a.Cluster.StatusAll(ctx, peers, out)
		}, show)
	}
	return writeSelected(a, w, r, selection,
		func(ctx context.Context, pins []api.Pin) ([]*pinstatus.Status, error) {
			found, err := a.Cluster.StatusOf(ctx, pins, peers)
			for i, info := range found {
				if info != nil && !info.Matches(filter) {
					found[i] = nil
				}
			}
			return found, err
		}, show)
}

// statusOf looks up several CIDs. An error of one does not affect the others.
func (a *handlers) statusOf(cids []api.Cid,
	local bool) func(context.Context, chan<- pinstatus.Status) error {
	return func(ctx context.Context, out chan<- pinstatus.Status) error {
		return errors.Join(request.Each(ctx, cids, func(c api.Cid) error {
			info, err := a.statusOne(ctx, c, local)
			if err != nil {
				return fmt.Errorf("status of %s: %w", c, err)
			}
			return deliver.To(ctx, out, info)
		})...)
	}
}

func (a *handlers) statusOne(ctx context.Context, c api.Cid, local bool) (pinstatus.Status, error) {
	if local {
		return pinstatus.Status{GlobalPinInfo: a.Cluster.StatusLocal(ctx, c).ToGlobal()}, nil
	}
	return a.Cluster.Status(ctx, c)
}

func (a *handlers) status(r *http.Request) (any, error) {
	c, local, err := cidAndLocal(r)
	if err != nil {
		return nil, err
	}
	info, err := a.statusOne(r.Context(), c, local)
	return statusLine{newStatusLines(), info}, err
}

func (a *handlers) recoverOne(r *http.Request) (any, error) {
	c, local, err := cidAndLocal(r)
	if err != nil {
		return nil, err
	}
	if local {
		info, err := a.Cluster.RecoverLocal(r.Context(), c)
		return info.ToGlobal(), err
	}
	return a.Cluster.Recover(r.Context(), c)
}

func cidAndLocal(r *http.Request) (api.Cid, bool, error) {
	c, err := cidParam(r)
	if err != nil {
		return c, false, err
	}
	local, err := local(r)
	return c, local, err
}

func (a *handlers) recoverAll(w http.ResponseWriter, r *http.Request) error {
	local, err := local(r)
	switch {
	case err != nil:
		return err
	case local:
		return writeStream(a, w, r, a.Cluster.RecoverAllLocal, global)
	}
	return writeStream(a, w, r, a.Cluster.RecoverAll, keep)
}

// rebalance moves pins until all peers hold about the same number, and streams the moves. With
// dry-run it only plans them.
func (a *handlers) rebalance(w http.ResponseWriter, r *http.Request) error {
	dry, err := boolParam(r, "dry-run")
	if err != nil {
		return err
	}
	return writeStream(a, w, r, func(ctx context.Context, out chan<- wire.Move) error {
		return a.Cluster.Rebalance(ctx, dry, func(m wire.Move) error { return deliver.To(ctx, out, m) })
	}, keep)
}
