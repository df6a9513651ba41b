package pins

import (
	"context"
	"fmt"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
)

// wish is what a request knows about the holders that its pin should get.
type wish struct {
	placement.Write
	chosen  []peer.ID // by this request; they come before those of other claims
	failing []peer.ID // holders that cannot get the pin
}

// wishFor returns the wish of a request that names some members with the blocks of an entry. If
// this peer is among them, it has received an upload. A family stays with its holders in any case.
func (p *Pinset) wishFor(e pinset.Entry, need int, withBlocks []peer.ID) wish {
	w := wish{Write: placement.Write{Need: need}}
	for _, id := range withBlocks {
		if id == p.o.ID && e.Family == "" {
			w.Here = id
		} else {
			w.Prefer = append(w.Prefer, id)
		}
	}
	return w
}

// withFamily returns a new entry in the family of the pin that it updates.
func (p *Pinset) withFamily(ctx context.Context, e pinset.Entry,
	updated api.Cid) (pinset.Entry, error) {
	if e.Pin.Defined() || !updated.Defined() {
		return e, nil
	}
	old, err := p.o.Consensus.Local().Entry(ctx, updated)
	if err == nil && old.Pin.Defined() {
		e.Previous = updated
		e.Family = placement.PinOf(old).Key
	}
	return e, err
}

// withHolders returns an entry with the holders that placement.Next gives it. before is the pin
// before the change.
func (p *Pinset) withHolders(ctx context.Context, e pinset.Entry, before api.Pin,
	w wish) (pinset.Entry, error) {
	if e.Pin.IsPinEverywhere() {
		e.Pin.Allocations = []peer.ID{} // clients need a list
		return e, nil
	}
	cluster, err := p.o.Cluster(ctx)
	if err != nil {
		return e, err
	}
	if restoringOf(ctx) != nil {
		w.Need = min(w.Need, 1)
	}
	if before.Defined() && before.IsPinEverywhere() {
		e.Pin.Allocations = cluster.Stores()
	}
	if w.Need > 0 && (e.Bytes == 0 || before.Defined() && before.MaxDepth != e.Pin.MaxDepth) {
		e.Bytes, err = p.weigh(ctx, e.Pin)
		if err != nil {
			return e, err
		}
	}
	arrived := arrivalOf(ctx, e.Cid)
	cluster = arrived.correct(cluster, &w.Write, p.o.ID, e.Bytes)
	pin := placement.PinOf(e)
	pin.Chosen = slices.Concat(w.chosen, pin.Chosen)
	pin.Write = &w.Write
	if w.Need > 0 {
		pin.Failing = slices.Concat(w.failing, p.fullAndLacking(ctx, e.Pin, cluster))
	}
	step := placement.Next(pin, cluster)
	if err := placement.CheckWrite(pin, cluster, step); err != nil {
		return e, refusalOf(pin, cluster, fmt.Errorf("choose holders of %s: %w", e.Cid, err))
	}
	if err := arrived.doubt(cluster, step.Add, p.o.ID, e.Bytes); err != nil {
		return e, err
	}
	p.o.Promise(slices.DeleteFunc(slices.Clone(step.Add), func(id peer.ID) bool {
		return e.Family != "" && slices.Contains(w.Prefer, id) // it has the earlier version
	}), e.Bytes)
	e.Pin.Allocations = step.Done(pin.Holders)
	return e, nil
}

// fullAndLacking lists the full holders that a pin did not fit on.
func (p *Pinset) fullAndLacking(ctx context.Context, pin api.Pin,
	cluster placement.Cluster) (ids []peer.ID) {
	for _, id := range pin.Allocations {
		m, _ := cluster.Member(id)
		if m.Presence == placement.Alive && (m.Room == 0 || m.Stuck) &&
			p.o.Holdings.Lacks(ctx, id, pin.Cid) {
			ids = append(ids, id)
		}
	}
	return ids
}

// TrimHolders removes surplus holders from an entry that has lost claims. It keeps them when it
// cannot choose.
func (p *Pinset) TrimHolders(ctx context.Context, e pinset.Entry) pinset.Entry {
	if !e.Pin.Defined() {
		return e
	}
	before := api.Pin{}
	if len(e.Pin.Allocations) == 0 && e.Revision > 0 { // it has been on every peer
		before = api.PinWithOpts(e.Cid, api.PinOptions{ReplicationFactorMin: -1,
			ReplicationFactorMax: -1})
	}
	trimmed, err := p.withHolders(ctx, e, before, wish{})
	if err != nil {
		return e
	}
	return trimmed
}
