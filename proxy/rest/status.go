package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// asGlobal returns an emit function that converts this peer's status to the form for all peers.
func asGlobal(emit func(clusterapi.GlobalPinInfo) error) func(clusterapi.PinInfo) error {
	return func(p clusterapi.PinInfo) error { return emit(p.ToGlobal()) }
}

func (a *handlers) statusAll(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	local, err := localParam(r)
	if err != nil {
		return err
	}
	if s := q.Get("cids"); s != "" {
		cids, err := cids(s)
		if err != nil {
			return err
		}
		return Stream(a.Logger, w, r, a.statusOf(cids, local))
	}
	filter, err := statuses(q.Get("filter"))
	if err != nil {
		return err
	}
	if local {
		return Stream(a.Logger, w, r, func(ctx context.Context,
			emit func(clusterapi.GlobalPinInfo) error) error {
			return a.Cluster.StatusAllLocal(ctx, filter, asGlobal(emit))
		})
	}
	selection, all, err := parseSelection(r)
	if err != nil {
		return err
	}
	allPeers, err := boolParam(r, "all-peers")
	if err != nil {
		return err
	}
	peers := filter
	if allPeers { // the filter only selects pins
		peers = clusterapi.TrackerStatusUndefined
	}
	if all {
		matches := func(info pinstatus.Status) bool { return !allPeers || info.Matches(filter) }
		return Stream(a.Logger, w, r, func(ctx context.Context, emit func(pinstatus.Status) error) error {
			candidates := func(index uint64) ([]clusterapi.Cid, bool) {
				return a.Candidates(ctx, index, filter)
			}
			return a.Cluster.StatusAmong(ctx, candidates, peers, filtered(matches, emit))
		})
	}
	return writeSelected(a, w, r, selection,
		func(ctx context.Context, pins []clusterapi.Pin) ([]*pinstatus.Status, error) {
			found, err := a.Cluster.StatusOf(ctx, pins, peers)
			if err != nil {
				return nil, err
			}
			for i, info := range found {
				if info != nil && !info.Matches(filter) {
					found[i] = nil
				}
			}
			return found, nil
		})
}

// statusOf looks up several CIDs. An error for one does not affect the others.
func (a *handlers) statusOf(cids []clusterapi.Cid, local bool) producer[pinstatus.Status] {
	return func(ctx context.Context, emit func(pinstatus.Status) error) error {
		return errors.Join(request.Each(ctx, cids, func(c clusterapi.Cid) error {
			info, err := a.statusOne(ctx, c, local)
			if err != nil {
				return fmt.Errorf("status of %s: %w", c, err)
			}
			return emit(info)
		})...)
	}
}

func (a *handlers) statusOne(ctx context.Context, c clusterapi.Cid,
	local bool) (pinstatus.Status, error) {
	if local {
		return pinstatus.Status{GlobalPinInfo: a.Cluster.StatusLocal(ctx, c).ToGlobal()}, nil
	}
	return a.Cluster.Status(ctx, c)
}

func (a *handlers) status(r *http.Request, c clusterapi.Cid) (any, error) {
	local, err := localParam(r)
	if err != nil {
		return nil, err
	}
	info, err := a.statusOne(r.Context(), c, local)
	if err != nil {
		return nil, err
	}
	line, err := new(statusEncoder).line(info)
	return json.RawMessage(line), err
}

func (a *handlers) recoverOne(r *http.Request, c clusterapi.Cid) (any, error) {
	local, err := localParam(r)
	if err != nil {
		return nil, err
	}
	if local {
		info, err := a.Cluster.RecoverLocal(r.Context(), c)
		if err != nil {
			return nil, err
		}
		return info.ToGlobal(), nil
	}
	return a.Cluster.Recover(r.Context(), c)
}

func (a *handlers) recoverAll(w http.ResponseWriter, r *http.Request) error {
	local, err := localParam(r)
	switch {
	case err != nil:
		return err
	case local:
		return Stream(a.Logger, w, r, func(ctx context.Context,
			emit func(clusterapi.GlobalPinInfo) error) error {
			return a.Cluster.RecoverAllLocal(ctx, asGlobal(emit))
		})
	}
	return Stream(a.Logger, w, r, a.Cluster.RecoverAll)
}

// rebalance transfers pins until all peers hold about the same number, and streams each one. With
// dry-run it only plans them.
func (a *handlers) rebalance(w http.ResponseWriter, r *http.Request) error {
	dry, err := boolParam(r, "dry-run")
	if err != nil {
		return err
	}
	return Stream(a.Logger, w, r, func(ctx context.Context, emit func(api.Move) error) error {
		return a.Cluster.Rebalance(ctx, dry, emit)
	})
}
