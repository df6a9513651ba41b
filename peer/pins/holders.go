package pins

import (
	"context"
	"fmt"
	"math"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/spill"
)

// holderRequest is what a write asks for when the holders of its pin are chosen.
type holderRequest struct {
	placement.Write
	chosen  []peer.ID // holders that this request names; they outrank those of other claims
	failing []peer.ID // holders that cannot get the pin
}

// holderRequestFor returns a request for the needed number of holders, preferring the members that
// have the blocks. If this peer has them and the entry has no family, the request marks this peer
// as the receiver of the upload.
func (a *Allocator) holderRequestFor(e pinset.Entry, need int, withBlocks []peer.ID) holderRequest {
	request := holderRequest{Write: placement.Write{Need: need}}
	for _, id := range withBlocks {
		if id == a.self && e.Family == "" {
			request.Receiver = id
		} else {
			request.Prefer = append(request.Prefer, id)
		}
	}
	return request
}

// withFamily records a new entry as the next version of an earlier pin, and adds the entry to that
// pin's family. It leaves an existing entry unchanged.
func (a *Allocator) withFamily(ctx context.Context, e pinset.Entry,
	updated clusterapi.Cid) (pinset.Entry, error) {
	if e.Pin.Defined() || !updated.Defined() {
		return e, nil
	}
	old, err := a.local.Entry(ctx, updated)
	if err == nil && old.Pin.Defined() {
		e.Previous = updated
		e.Family = placement.PinOf(old).Key
	}
	return e, err
}

// withHolders returns an entry with the holders that placement.Next gives it. before is the pin
// before the change.
func (a *Allocator) withHolders(ctx context.Context, w Write, e pinset.Entry, before clusterapi.Pin,
	request holderRequest) (pinset.Entry, error) {
	if e.Pin.IsPinEverywhere() {
		e.Pin.Allocations = []peer.ID{} // clients expect an empty list, not null
		return e, nil
	}
	cluster, err := a.cluster(ctx)
	if err != nil {
		return e, err
	}
	if w.restoring {
		request.Need = min(request.Need, 1)
	}
	if w.anyHolders {
		request.Need = 0
	}
	if before.Defined() && before.IsPinEverywhere() {
		e.Pin.Allocations = cluster.StoringMembers()
	}
	if request.Need > 0 && needsSize(e, before) {
		e.Bytes, err = a.estimateSize(ctx, w, e.Pin)
		if err != nil {
			return e, err
		}
	}
	gathered := w.gathered[e.Cid]
	cluster = gathered.correctFreeSpace(cluster, &request.Write, a.self, e.Bytes)
	pin := placement.PinOf(e)
	pin.Chosen = slices.Concat(request.chosen, pin.Chosen)
	pin.Write = &request.Write
	if request.Need > 0 && !w.inheritsHolders {
		pin.Failing = slices.Concat(request.failing, a.fullWithoutCopy(ctx, e.Pin, cluster))
	}
	step := placement.Next(pin, cluster)
	if err := placement.CheckWrite(pin, cluster, step); err != nil {
		return e, placementError(pin, cluster, fmt.Errorf("choose holders of %s: %w", e.Cid, err))
	}
	if err := gathered.checkNewHolders(cluster, step.Add, a.self, e.Bytes); err != nil {
		return e, err
	}
	growing := slices.DeleteFunc(slices.Clone(step.Add), func(id peer.ID) bool {
		// A holder of the earlier version has most blocks already.
		return e.Family != "" && slices.Contains(request.Prefer, id)
	})
	a.reserveFor(w, gathered.takeUnreserved(growing), e.Bytes)
	e.Pin.Allocations = step.Apply(pin.Holders)
	return e, nil
}

// reserveFor reserves the bytes of a pin on new holders. The holders of a log need only those of
// its new entry.
func (a *Allocator) reserveFor(w Write, holders []peer.ID, bytes uint64) {
	for _, id := range w.appendsTo.holders {
		if i := slices.Index(holders, id); i >= 0 {
			holders = slices.Delete(holders, i, i+1)
			a.reserve([]peer.ID{id}, bytes-min(bytes, w.appendsTo.bytes))
		}
	}
	a.reserve(holders, bytes)
}

// withSubstitutes returns an entry with the needed number of holders apart from the failing ones.
// source is the member that has the blocks.
func (a *Allocator) withSubstitutes(ctx context.Context, w Write, e pinset.Entry, need int,
	source peer.ID, failing []peer.ID) (pinset.Entry, error) {
	request := a.holderRequestFor(e, need, []peer.ID{source})
	request.failing = failing
	return a.withHolders(ctx, w, e, e.Pin, request)
}

// fullWithoutCopy lists the holders of a pin that are full and do not have its blocks.
func (a *Allocator) fullWithoutCopy(ctx context.Context, pin clusterapi.Pin,
	cluster placement.Cluster) (ids []peer.ID) {
	for _, id := range pin.Allocations {
		m, _ := cluster.Member(id)
		if m.Presence == placement.Alive && (m.FreeSpace == 0 || m.HasStuckPins) &&
			a.holdings.IsMissing(ctx, id, pin.Cid) {
			ids = append(ids, id)
		}
	}
	return ids
}

// TrimHolders removes surplus holders from an entry that has lost claims. It keeps all holders if
// the placement fails.
func (a *Allocator) TrimHolders(ctx context.Context, w Write, e pinset.Entry) pinset.Entry {
	if !e.Pin.Defined() {
		return e
	}
	before := clusterapi.Pin{}
	// A stored pin without listed holders was replicated to every peer.
	if len(e.Pin.Allocations) == 0 && e.Revision > 0 {
		before = clusterapi.PinWithOpts(e.Cid, clusterapi.PinOptions{ReplicationFactorMin: -1,
			ReplicationFactorMax: -1})
	}
	trimmed, err := a.withHolders(ctx, w, e, before, holderRequest{})
	if err != nil {
		return e
	}
	return trimmed
}

// storingMembers lists the members that are not edges.
func (a *Allocator) storingMembers(ctx context.Context) ([]peer.ID, error) {
	everywhere := clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1}
	return a.holdings.Holders(ctx, clusterapi.Pin{PinOptions: everywhere})
}

// checkChosen returns an error if a request chooses an edge as a holder. It accepts an edge that
// the pin had already chosen, so that the pin's other options can still be changed.
func (a *Allocator) checkChosen(ctx context.Context, chosen, before []peer.ID) error {
	if len(chosen) == 0 {
		return nil
	}
	cluster, err := a.cluster(ctx)
	if err != nil {
		return err
	}
	for _, id := range chosen {
		m, _ := cluster.Member(id)
		if m.Edge && !slices.Contains(before, id) {
			return badPin("user-allocations names %s, which is an edge and holds no pins; choose "+
				"another peer", id)
		}
	}
	return nil
}

// CheckSpace returns an error if the members have no space for new content of the given size, in
// the default number of copies. It assumes that the content can be spread over them in any way.
func (a *Allocator) CheckSpace(ctx context.Context, bytes uint64) error {
	wanted, _, err := a.copiesFor(ctx, Write{}, "", clusterapi.PinOptions{})
	if err != nil {
		return err
	}
	cluster, err := a.cluster(ctx)
	if err != nil {
		return err
	}
	var stores int
	var freeSpace uint64
	for _, m := range cluster.Members {
		if !m.Stores() {
			continue
		}
		free := m.FreeSpace
		if m.Size == 0 { // a member that has not reported its disk size counts as unlimited
			free = math.MaxUint64
		}
		stores++
		freeSpace += min(free, bytes) // a member holds one copy at most
	}
	copies := min(wanted.Min, stores)
	if copies < 0 {
		copies = stores
	}
	if needed := uint64(copies) * bytes; freeSpace < needed {
		return fmt.Errorf("the peers lack %s of room for the copies; run \"underlay gc\", raise "+
			"storage.max (with cold packs, storage.cold_max), or add peers",
			human.Size(needed-freeSpace))
	}
	return nil
}

// Emptiest returns the member with the most free space, and its free bytes. That is this peer if no
// member has any.
func (a *Allocator) Emptiest(ctx context.Context) (member peer.ID, freeSpace uint64, _ error) {
	cluster, err := a.cluster(ctx)
	if err != nil {
		return "", 0, err
	}
	member = a.self
	for _, m := range cluster.Members {
		if spill.CanBeTarget(m) && m.Stores() && m.FreeSpace > freeSpace {
			member, freeSpace = m.ID, m.FreeSpace
		}
	}
	// The free space counts as unlimited if no live member, apart from edges, has reported its disk
	// size.
	if !slices.ContainsFunc(cluster.Members, spill.CanBeTarget) {
		freeSpace = math.MaxUint64
	}
	return member, freeSpace, nil
}

// Alive returns those of some members that reply.
func (a *Allocator) Alive(members []peer.ID) []peer.ID {
	return slices.DeleteFunc(slices.Clone(members), func(id peer.ID) bool { return !a.alive(id) })
}

// MaxFreeSpace returns the free bytes of the member with the most free space.
func (a *Allocator) MaxFreeSpace(ctx context.Context) (uint64, error) {
	_, freeSpace, err := a.Emptiest(ctx)
	return freeSpace, err
}

// estimateSize estimates the size in bytes of a pin that a write is committing. 0 means unknown.
func (a *Allocator) estimateSize(ctx context.Context, w Write, pin clusterapi.Pin) (uint64, error) {
	if size, measured := w.gathered.spilledSize(pin); measured {
		return max(1, size.Bytes), nil
	}
	return a.node.EstimateSizeWith(ctx, pin, sizesIn(a.local))
}

// needsSize reports whether an entry has no size, or the size of the earlier pin's other mode.
func needsSize(e pinset.Entry, before clusterapi.Pin) bool {
	return e.Bytes == 0 || before.Defined() && before.MaxDepth != e.Pin.MaxDepth
}

// sizeIfWhole is estimateSize if the write has gathered the content or this peer holds it, and
// otherwise 0. A pin on every peer needs no size for its placement, but the size is the cluster's
// only record that the content has existed. A failure therefore refuses no write.
func (a *Allocator) sizeIfWhole(ctx context.Context, w Write, pin clusterapi.Pin) uint64 {
	if _, spilled := w.gathered.spilledSize(pin); !spilled {
		if whole, _ := a.node.Has(ctx, pin); !whole {
			return 0
		}
	}
	bytes, _ := a.estimateSize(ctx, w, pin)
	return bytes
}

// sizeOnAnyHolder returns the bytes of a pin, or 0 if no connected holder has all its blocks.
func (a *Allocator) sizeOnAnyHolder(ctx context.Context, pin clusterapi.Pin) uint64 {
	if bytes, known, err := a.node.Size(ctx, pin, 0); known && err == nil {
		return bytes
	}
	holders, _ := a.holdings.Holders(ctx, pin) // on an error no other member is asked for the size
	for _, id := range holders {
		if id == a.self || !a.alive(id) {
			continue
		}
		if bytes, err := a.sizeOn(ctx, id, pin.Cid); err == nil && bytes > 0 {
			return bytes
		}
	}
	return 0
}
