package pins

import (
	"context"
	"errors"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/pins/spill"
)

// gatherer brings all blocks of a pin onto one member. From the fetch until the outcome of the
// commit is known, a hold or a local pin protects them. It takes the holds first, then the locks of
// all CIDs at once; fetches and trials run outside those locks.
type gatherer struct {
	self       peer.ID
	state      *consensus.Consensus
	node       *ipfs.LocalPins
	reconciler *reconcile.Reconciler
	inDoubt    *inDoubtPins
	cluster    func(context.Context) (placement.Cluster, error)
	ackTimeout func() time.Duration
}

// gatheredPin is a pin that a write is about to commit. This peer or a spill target has all its
// blocks.
type gatheredPin struct {
	pin   clusterapi.Pin
	bases []clusterapi.Cid // the local pins whose blocks the fetch has skipped

	spillTarget peer.ID    // the member that has the blocks; empty if this peer has them
	size        spill.Size // the content's size, as measured by the spill target
	// spilledForBase is set if the spill target was chosen because it has the earlier version.
	// Otherwise it was chosen because this peer has no space.
	spilledForBase bool

	passedTrial []peer.ID // members that fetched and synced the content in a trial
	full        []peer.ID // members that failed a trial for lack of space
	failed      []peer.ID // members that failed a trial for another reason
	trialErr    error     // a trial's error; "no space" only if there was no other
	reservedOn  []peer.ID // members on which an earlier attempt to commit has reserved space
}

// gatheredPins are the pins of one commit.
type gatheredPins map[clusterapi.Cid]*gatheredPin

// source returns the member that has the blocks of a pin.
func (all gatheredPins) source(c clusterapi.Cid, self peer.ID) peer.ID {
	if g := all[c]; g != nil && g.spillTarget != "" {
		return g.spillTarget
	}
	return self
}

// spilledSize returns the size of a pin if a spill target has measured it in the same mode.
func (all gatheredPins) spilledSize(pin clusterapi.Pin) (size spill.Size, measured bool) {
	g := all[pin.Cid]
	if g == nil || g.spillTarget == "" || (g.pin.MaxDepth == 0) != (pin.MaxDepth == 0) {
		return spill.Size{}, false
	}
	return g.size, true
}

// withSpilledSizes adds the exact sizes that spill targets have measured to the operations of a
// commit. Quotas need these sizes, and this peer cannot measure them without the blocks.
func (all gatheredPins) withSpilledSizes(ops ...pinset.Op) []pinset.Op {
	for i, op := range ops {
		if size, measured := all.spilledSize(op.Pin); measured && !size.Estimated {
			ops[i] = op.WithKnownSize(size.Bytes)
		}
	}
	return ops
}

// These constants name the values of commitContent's parameter "stored".
const (
	allStored    = true  // the write has stored every block of its pins
	partlyStored = false // the write may be missing blocks, which must then be fetched
)

// commitStep commits the claims on gathered pins, and returns once this peer has applied them. It
// must make the claims with the given Write. It may be called again after it has failed, for
// example after a trial.
type commitStep = func(context.Context, Write) error

// commitContent gathers the content of some pins, and protects it while commit runs. It fetches
// missing blocks, unless stored is true. A pin's PinUpdate names an earlier version, which may
// share most blocks with the pin.
func (ga *gatherer) commitContent(ctx context.Context, w Write, pins []clusterapi.Pin, stored bool,
	commit commitStep) (gatheredPins, error) {
	if len(pins) == 0 {
		return nil, commit(ctx, w)
	}
	// Never divert fetched blocks to a spill target, because a local pin needs its blocks on this
	// peer.
	ctx = blocks.WithoutOverflow(ctx)
	for _, pin := range pins {
		defer ga.node.Hold(pin.Cid.Cid)()
	}
	for {
		all, err := ga.gatherAndCommit(ctx, w, pins, stored, commit)
		if !errors.Is(err, ipfs.ErrBaseGone) {
			return all, err
		}
	}
}

// gatherAndCommit is one attempt of commitContent.
func (ga *gatherer) gatherAndCommit(ctx context.Context, w Write, pins []clusterapi.Pin,
	stored bool, commit commitStep) (_ gatheredPins, err error) {
	all := make(gatheredPins, len(pins))
	for _, pin := range pins {
		all[pin.Cid], err = ga.gather(ctx, w, pin, stored)
		if err != nil {
			return nil, err
		}
	}
	// Only a write with a spiller can have a spill target or run a trial.
	if w.spiller != nil {
		w.gathered = all
	}
	for {
		err := ga.withLocalPins(ctx, all, func() error { return commit(ctx, w) })
		if errors.Is(err, ipfs.ErrBaseGone) {
			return nil, err
		}
		trial, needed := errors.AsType[*trialNeeded](err)
		if !needed {
			w.noteCommit(err)
			return all, err
		}
		// This peer is needed as a holder, so it must fetch the content itself.
		if trial.spilledForBase && slices.Contains(trial.candidates, ga.self) {
			trial.pin.PinUpdate = clusterapi.CidUndef
			all[trial.pin.Cid], err = ga.gather(ctx, w, trial.pin, stored)
		} else {
			err = trial.run(ctx, w.spiller, ga.ackTimeout())
		}
		if err != nil {
			return nil, err
		}
	}
}

// gather makes one member have all blocks of a pin: this peer, or a spill target if this peer has
// no space or is missing the earlier version.
func (ga *gatherer) gather(ctx context.Context, w Write, pin clusterapi.Pin,
	stored bool) (*gatheredPin, error) {
	g := &gatheredPin{pin: pin}
	var refusal error
	if w.SpillTarget() == "" {
		if !stored {
			refusal = ga.fetchVersion(ctx, w, g)
		}
		if w.spiller == nil || !spill.IsFull(refusal) {
			return g, refusal
		}
	}
	entry, err := ga.state.Local().Entry(ctx, pin.Cid)
	if err != nil {
		return nil, err
	}
	likely := slices.Concat(entry.Pin.Allocations, pin.Allocations)
	g.spillTarget, g.size, err = w.spiller.HoldAnywhere(ctx, w.options.PayerFor(ctx), pin, likely,
		refusal)
	return g, err
}

// withLocalPins adds local pins for the content that was gathered on this peer, and then calls
// commit. If commit fails, the reconciler removes the local pins that the pinset does not need.
func (ga *gatherer) withLocalPins(ctx context.Context, all gatheredPins,
	commit func() error) (err error) {
	var here, bases []clusterapi.Cid
	for c, g := range all {
		if g.spillTarget == "" {
			here = append(here, c)
			bases = append(bases, g.bases...)
		}
	}
	// Lock the CIDs, so that their local pins are not removed before this peer applies the commit.
	defer ga.node.LockAll(here, bases...)()
	for _, c := range here {
		if err := ga.checkBasesInPinset(ctx, all[c].bases...); err != nil {
			return err
		}
		if err := ga.pinOnto(ctx, all[c].pin, all[c].bases); err != nil {
			return err
		}
		defer func() {
			if err != nil {
				ga.inDoubt.recheckLocalPin(all[c].pin, err)
			}
		}()
	}
	return commit()
}

// pinOnto adds a local pin, but never turns a recursive one into a direct one. The caller holds the
// locks of all its CIDs.
func (ga *gatherer) pinOnto(ctx context.Context, pin clusterapi.Pin, bases []clusterapi.Cid) error {
	if pin.MaxDepth == 0 {
		status, err := ga.node.Status(ctx, pin.Cid.Cid)
		if err != nil || status == clusterapi.IPFSPinStatusRecursive {
			return err
		}
	}
	return ga.node.PinOnto(ctx, pin, bases...)
}

// fetchMissing fetches the missing blocks of a pin, as FetchOnto does. It gives up when the payer's
// quota is exceeded. The caller protects the pin's root with a hold.
func (ga *gatherer) fetchMissing(ctx context.Context, payer authz.Owner, pin clusterapi.Pin,
	o ipfs.FetchOptions) error {
	whole, err := ga.node.Has(ctx, pin)
	// A raw CID is a single block, which needs no fetch session.
	if !whole && err == nil && pin.Cid.Type() == cid.Raw {
		whole, err = ga.node.IsSingleStoredBlock(ctx, pin)
	}
	if whole || err != nil {
		return err
	}
	checkIdle := o.Watch
	if checkIdle == nil {
		checkIdle = ipfs.GiveUpWhenStalled
	}
	o.Progress = new(merkledag.ProgressTracker)
	o.Watch = func(idle time.Duration) error {
		fetched := o.Progress.ProgressStat().Bytes
		if err := ga.state.Quotas.CheckSize(payer, fetched); err != nil {
			return err
		}
		return checkIdle(idle)
	}
	return ga.node.FetchOnto(ctx, pin, o)
}

// hasDAG reports whether this peer has all blocks below a CID.
func (ga *gatherer) hasDAG(ctx context.Context, c clusterapi.Cid) (bool, error) {
	_, whole, err := ga.node.Size(blocks.WithoutOverflow(ctx), clusterapi.PinCid(c), 0)
	return whole, err
}
