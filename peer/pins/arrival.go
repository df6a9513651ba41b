package pins

import (
	"context"
	"errors"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/borrow"
)

// arrival is the content of a pin that a request is about to commit. One member has all its blocks.
type arrival struct {
	pin    api.Pin
	base   api.Cid     // the local pin whose blocks the fetch has skipped; may be undefined
	lender peer.ID     // that member, unless it is this peer
	roomy  bool        // this peer may have room, but the lender has the earlier version
	size   borrow.Size // as measured by the lender
	fits   []peer.ID   // further members that have fetched it, to prove that they have room
	full   []peer.ID   // members that have failed to
}

// arrivals are the content of one commit.
type arrivals map[api.Cid]*arrival

type arrivalsKey struct{}

// arrivalOf returns the content that the commit of ctx brings for a pin, or nil.
func arrivalOf(ctx context.Context, c api.Cid) *arrival {
	all, _ := ctx.Value(arrivalsKey{}).(arrivals)
	return all[c]
}

// source returns the member that has the blocks of a pin.
func (all arrivals) source(c api.Cid, self peer.ID) peer.ID {
	if a := all[c]; a != nil && a.lender != "" {
		return a.lender
	}
	return self
}

// Borrow returns the context for a request that stores or fetches the content of pins with these
// options. If this peer has no room, the content goes to a member that has. The caller calls end
// after its commits.
func (p *Pinset) Borrow(ctx context.Context, o api.PinOptions) (_ context.Context, end func()) {
	return p.borrowFor(ctx, "", o)
}

func (p *Pinset) borrowFor(ctx context.Context, owner string,
	o api.PinOptions) (_ context.Context, end func()) {
	ctx, loan := borrow.Begin(ctx, borrow.Options{ID: p.o.ID, Blocks: p.o.Blocks,
		Transport: p.o.Transport, Cluster: p.o.Cluster, Alive: p.o.Alive,
		OverQuota: p.o.Consensus.OverBytes,
		Optional:  func(ctx context.Context) (bool, error) { return p.needNotHold(ctx, owner, o) }})
	return ctx, loan.End
}

// needNotHold reports whether an owner's pin with these options can do without this peer.
func (p *Pinset) needNotHold(ctx context.Context, owner string, o api.PinOptions) (bool, error) {
	copies, _, err := p.copiesFor(ctx, owner, o)
	if err != nil {
		return false, err
	}
	cluster, err := p.o.Cluster(ctx)
	if err != nil {
		return false, err
	}
	stores := cluster.Stores()
	return copies.Min > 0 && copies.Min < len(stores) || !slices.Contains(stores, p.o.ID), nil
}

// mayLack is the argument stored for content that the request has not stored wholly.
const mayLack = false

// commitContent brings the content of some pins together, and protects it while commit runs. commit
// returns once this peer has applied it, and may be called again after a refusal. Missing blocks
// are fetched, unless the request has stored all; a pin's PinUpdate names an earlier version that
// may have most of them.
func (p *Pinset) commitContent(ctx context.Context, pins []api.Pin, stored bool,
	commit func(context.Context) error) (arrivals, error) {
	if len(pins) == 0 {
		return nil, commit(ctx)
	}
	ctx = blocks.WithOverflow(ctx, nil) // a local pin needs local blocks
	for _, pin := range pins {
		defer p.o.Node.Hold(pin.Cid.Cid)()
	}
	for {
		all, err := p.gatherAndCommit(ctx, pins, stored, commit)
		if !errors.Is(err, ipfs.ErrBaseGone) {
			return all, err
		}
	}
}

// gatherAndCommit is one attempt of commitContent.
func (p *Pinset) gatherAndCommit(ctx context.Context, pins []api.Pin, stored bool,
	commit func(context.Context) error) (_ arrivals, err error) {
	loan := borrow.Of(ctx)
	all := make(arrivals, len(pins))
	for _, pin := range pins {
		all[pin.Cid], err = p.gather(ctx, loan, pin, stored)
		if err != nil {
			return nil, err
		}
	}
	if loan == nil {
		return all, p.commitLocked(ctx, all, commit)
	}
	ctx = context.WithValue(ctx, arrivalsKey{}, all)
	for {
		err := p.commitLocked(ctx, all, commit)
		if errors.Is(err, ipfs.ErrBaseGone) {
			return nil, err
		}
		doubt, inDoubt := errors.AsType[*doubtfulHolder](err)
		if !inDoubt {
			loan.Committed(errors.Is(err, consensus.ErrUnknownOutcome))
			return all, err
		}
		if doubt.id == p.o.ID { // it is needed as a holder, so it fetches the content after all
			doubt.pin.PinUpdate = api.CidUndef
			all[doubt.pin.Cid], err = p.gather(ctx, loan, doubt.pin, stored)
		} else {
			err = doubt.try(ctx, loan)
		}
		if err != nil {
			return nil, err
		}
	}
}

// gather makes one member have all blocks of a pin: this peer, or a lender if it has no room or
// lacks the earlier version.
func (p *Pinset) gather(ctx context.Context, loan *borrow.Loan, pin api.Pin,
	stored bool) (*arrival, error) {
	a := &arrival{pin: pin}
	var refusal error
	if !loan.Used() {
		if !stored {
			refusal = p.fetchVersion(ctx, loan, a)
		}
		if loan == nil || !borrow.IsFull(refusal) {
			return a, refusal
		}
	}
	entry, err := p.o.Consensus.Local().Entry(ctx, pin.Cid)
	if err != nil {
		return nil, err
	}
	likely := slices.Concat(entry.Pin.Allocations, pin.Allocations)
	a.lender, a.size, err = loan.HoldAnywhere(ctx, pin, likely, refusal)
	return a, err
}

// commitLocked calls commit while the content that is on this peer has local pins.
func (p *Pinset) commitLocked(ctx context.Context, all arrivals,
	commit func(context.Context) error) (err error) {
	var here, bases []api.Cid
	for c, a := range all {
		if a.lender == "" {
			here = append(here, c)
			bases = append(bases, a.base)
		}
	}
	// The locks keep the local pins until this peer has applied the commit.
	defer p.o.Node.LockAll(slices.Concat(here, bases))()
	for _, c := range here {
		if err := p.checkBase(ctx, all[c].pin, all[c].base); err != nil {
			return err
		}
		if err := p.o.Node.PinOnto(ctx, all[c].pin, all[c].base); err != nil {
			return err
		}
		defer func() {
			if err != nil {
				p.rollBack(all[c].pin, err)
			}
		}()
	}
	return commit(ctx)
}

// PinSize returns the bytes of a pin that is being committed, if this peer or its lender has all
// blocks. It may stop counting above most.
func (p *Pinset) PinSize(ctx context.Context, pin api.Pin, most uint64) (bytes uint64, known bool) {
	if a := arrivalOf(ctx, pin.Cid); a.measures(pin) && !a.size.Estimated {
		return a.size.Bytes, true
	}
	bytes, known, err := p.o.Node.Size(ctx, pin, most)
	return bytes, known && err == nil
}

// weigh estimates the bytes of a pin that is being committed; 0: unknown.
func (p *Pinset) weigh(ctx context.Context, pin api.Pin) (uint64, error) {
	if a := arrivalOf(ctx, pin.Cid); a.measures(pin) {
		return max(1, a.size.Bytes), nil
	}
	return p.o.Node.Weigh(ctx, pin)
}

// measures reports whether a lender has measured a pin. a may be nil.
func (a *arrival) measures(pin api.Pin) bool {
	return a != nil && a.lender != "" && (a.pin.MaxDepth == 0) == (pin.MaxDepth == 0)
}
