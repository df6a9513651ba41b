package reconcile

import (
	"context"
	"errors"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// Self describes this peer in every status.
func (r *Reconciler) Self() clusterapi.PinInfoShort {
	return clusterapi.PinInfoShort{PeerName: r.name, IPFS: r.node.ID(),
		IPFSAddresses: r.node.Addrs()}
}

// fetched returns the progress of a fetch.
func (o operation) fetched() pinstatus.Progress {
	if o.status != clusterapi.TrackerStatusPinning || o.progress == nil {
		return pinstatus.Progress{}
	}
	stat := o.progress.ProgressStat()
	return pinstatus.Progress{Nodes: stat.Nodes, Bytes: stat.Bytes}
}

// StatusQuery selects pins: those of the given CIDs, or all if Cids is empty. The state must have
// applied Index.
type StatusQuery struct {
	Index uint64
	Cids  []clusterapi.Cid
}

// EachPending calls differs with every pin of the query whose status differs from IdleStatus. It
// also calls passed periodically, with the last CID that it checked. Pins come in the order of the
// given CIDs, or in byte order if all are queried.
func (r *Reconciler) EachPending(ctx context.Context, s StatusQuery,
	differs func(clusterapi.PinInfo, pinstatus.Progress) error,
	passed func(clusterapi.Cid) error) error {
	if err := r.feed.WaitApplied(ctx, s.Index); err != nil {
		return err
	}
	looked, self := 0, r.Self()
	visit := func(pin clusterapi.Pin) error {
		if op, settled := r.stateOf(ctx, pin); op.shownStatus() != IdleStatus(pin, r.id) {
			if err := differs(r.statusOf(self, pin, op, settled), op.fetched()); err != nil {
				return err
			}
		}
		looked++
		if looked%scanPage == 0 {
			return passed(pin.Cid)
		}
		return nil
	}
	if len(s.Cids) == 0 {
		return r.eachPin(ctx, visit)
	}
	return r.eachOf(ctx, s.Cids, visit)
}

// eachOf calls f for the existing pins of the given CIDs.
func (r *Reconciler) eachOf(ctx context.Context, cids []clusterapi.Cid,
	f func(clusterapi.Pin) error) error {
	for _, c := range cids {
		pin, err := r.feed.Local().Get(ctx, c)
		if errors.Is(err, state.ErrNotFound) {
			continue
		}
		if err == nil {
			err = f(pin)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
