package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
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

func (h *handlers) statusAll(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	local, err := localParam(r)
	if err != nil {
		return err
	}
	filter, err := statuses(q.Get("filter"))
	if err != nil {
		return err
	}
	selection, all, err := parseSelection(r)
	if err != nil {
		return err
	}
	allPeers, err := BoolParam(r, "all-peers")
	if err != nil {
		return err
	}
	peers := filter
	if allPeers { // the filter only selects pins
		peers = clusterapi.TrackerStatusUndefined
	}
	switch listed := q.Get("cids"); {
	case !all && (local || listed != ""):
		return badRequest("parameters invalid: with cids or local, this list does not apply name, " +
			"name-prefix, meta-KEY, limit or after; leave out either kind")
	case listed != "":
		cids, err := cids(listed)
		if err != nil {
			return err
		}
		return Stream(h.Logger, w, r, h.statusOf(cids, local, filter, peers))
	case local:
		return Stream(h.Logger, w, r, func(ctx context.Context,
			emit func(clusterapi.GlobalPinInfo) error) error {
			return h.Cluster.StatusAllLocal(ctx, filter, asGlobal(emit))
		})
	case all:
		matches := func(info pinstatus.Status) bool { return !allPeers || info.Matches(filter) }
		return Stream(h.Logger, w, r, func(ctx context.Context, emit func(pinstatus.Status) error) error {
			candidates := func(index uint64) ([]clusterapi.Cid, bool) {
				return h.Candidates(ctx, index, filter)
			}
			return h.Cluster.StatusAmong(ctx, candidates, peers, filtered(matches, emit))
		})
	}
	return writeSelected(h, w, r, selection, h.matchingStatuses(filter, peers))
}

// matchingStatuses returns the conversion for writeSelected that skips the pins whose status does
// not match filter. A status has only the peers that match peers.
func (h *handlers) matchingStatuses(filter, peers clusterapi.TrackerStatus) func(context.Context,
	[]clusterapi.Pin) ([]*pinstatus.Status, error) {
	return func(ctx context.Context, pins []clusterapi.Pin) ([]*pinstatus.Status, error) {
		found, err := h.Cluster.StatusOf(ctx, pins, peers)
		if err != nil {
			return nil, err
		}
		for i, info := range found {
			if info != nil && !info.Matches(filter) {
				found[i] = nil
			}
		}
		return found, nil
	}
}

// statusOf looks up several CIDs, with the filters of matchingStatuses. An error for one CID does
// not affect the others.
func (h *handlers) statusOf(cids []clusterapi.Cid, local bool,
	filter, peers clusterapi.TrackerStatus) producer[pinstatus.Status] {
	return func(ctx context.Context, emit func(pinstatus.Status) error) error {
		return errors.Join(request.Each(ctx, cids, func(c clusterapi.Cid) error {
			info, err := h.statusOne(ctx, c, local)
			if err != nil {
				return fmt.Errorf("status of %s: %w", c, err)
			}
			if filter != clusterapi.TrackerStatusUndefined && !info.Matches(filter) {
				return nil
			}
			maps.DeleteFunc(info.PeerMap, func(_ string, p clusterapi.PinInfoShort) bool {
				return !p.Status.Match(peers)
			})
			return emit(info)
		})...)
	}
}

func (h *handlers) statusOne(ctx context.Context, c clusterapi.Cid,
	local bool) (pinstatus.Status, error) {
	if local {
		return pinstatus.Status{GlobalPinInfo: h.Cluster.StatusLocal(ctx, c).ToGlobal()}, nil
	}
	return h.Cluster.Status(ctx, c)
}

func (h *handlers) status(r *http.Request, c clusterapi.Cid) (any, error) {
	local, err := localParam(r)
	if err != nil {
		return nil, err
	}
	info, err := h.statusOne(r.Context(), c, local)
	if err != nil {
		return nil, err
	}
	line, err := new(statusEncoder).line(info)
	return json.RawMessage(line), err
}

func (h *handlers) recoverOne(r *http.Request, c clusterapi.Cid) (any, error) {
	local, err := localParam(r)
	if err != nil {
		return nil, err
	}
	if local {
		info, err := h.Cluster.RecoverLocal(r.Context(), c)
		if err != nil {
			return nil, err
		}
		return info.ToGlobal(), nil
	}
	return h.Cluster.Recover(r.Context(), c)
}

func (h *handlers) recoverAll(w http.ResponseWriter, r *http.Request) error {
	local, err := localParam(r)
	switch {
	case err != nil:
		return err
	case local:
		return Stream(h.Logger, w, r, func(ctx context.Context,
			emit func(clusterapi.GlobalPinInfo) error) error {
			return h.Cluster.RecoverAllLocal(ctx, asGlobal(emit))
		})
	}
	return Stream(h.Logger, w, r, h.Cluster.RecoverAll)
}

// rebalance transfers pins until all peers hold about the same number, and streams each one. With
// dry-run it only plans them.
func (h *handlers) rebalance(w http.ResponseWriter, r *http.Request) error {
	dry, err := BoolParam(r, "dry-run")
	if err != nil {
		return err
	}
	return Stream(h.Logger, w, r, func(ctx context.Context, emit func(api.Move) error) error {
		return h.Cluster.Rebalance(ctx, dry, emit)
	})
}
