package holdings

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// LastCopies describes the pins of which one member may have the only copy.
type LastCopies struct {
	Count   int
	Example clusterapi.Cid
	// Sole lists the members that have the only other copy of one of its pins.
	Sole []peer.ID
}

// LastCopies finds the pins of which the member id may have the only copy, because no other member
// reports them as pinned. Copies on the members in leaving do not count.
func (h *Holdings) LastCopies(ctx context.Context, id peer.ID,
	leaving []peer.ID) (LastCopies, error) {
	ignored := append(clusterapi.PeersToStrings(leaving), id.String())
	runs := id == h.o.Host.ID() || h.o.Alive(id)
	var found LastCopies
	sole := make(map[string]bool)
	err := h.StatusAll(ctx, clusterapi.TrackerStatusUndefined, func(s pinstatus.Status) (err error) {
		var others []string
		for member, info := range s.PeerMap {
			if info.Status == clusterapi.TrackerStatusSharded {
				return nil
			}
			if info.Status == clusterapi.TrackerStatusPinned && !slices.Contains(ignored, member) {
				others = append(others, member)
			}
		}
		if len(others) == 1 && s.PeerMap[id.String()].Status != clusterapi.TrackerStatusRemote {
			sole[others[0]] = true
		}
		if len(others) > 0 {
			return nil
		}
		last := true // a stopped member may have a surplus copy, even if it is no holder
		if runs {
			last, err = h.mayHave(ctx, id, s)
		}
		if err != nil {
			return fmt.Errorf("ask for its copy of %s: %w", s.Cid, err)
		}
		if last {
			found.Count++
			found.Example = s.Cid
		}
		return nil
	})
	found.Sole = clusterapi.StringsToPeers(slices.Collect(maps.Keys(sole)))
	return found, err
}

// mayHave reports whether a member has a copy of a pin, even one that has lost blocks. If that is
// unknown, it reports true.
func (h *Holdings) mayHave(ctx context.Context, id peer.ID, s pinstatus.Status) (bool, error) {
	switch s.PeerMap[id.String()].Status {
	case clusterapi.TrackerStatusPinned, clusterapi.TrackerStatusClusterError:
		return true, nil
	case clusterapi.TrackerStatusRemote:
		reply, err := h.Await(ctx, id, reconcile.AwaitRequest{Cid: s.Cid,
			Index: h.o.Pinset.Applied(), Timeout: awaitTimeout})
		if err == nil && reply.Error != "" {
			err = errors.New(reply.Error)
		}
		return !reply.Gone && !reply.Missing || reply.Surplus, err
	case clusterapi.TrackerStatusPinQueued, clusterapi.TrackerStatusPinning,
		clusterapi.TrackerStatusUnexpectedlyUnpinned, clusterapi.TrackerStatusPinError:
		reply, err := h.Await(ctx, id, reconcile.AwaitRequest{Cid: s.Cid,
			Timeout: time.Millisecond})
		return reply.Held || reply.Unchecked || reply.Surplus, err
	}
	return false, nil
}
