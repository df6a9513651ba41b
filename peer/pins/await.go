package pins

import (
	"context"
	"errors"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/holdings"
)

// awaitHolders returns a function that waits for the holders of a pin. The member source has the
// blocks, and keeps them until the holders have theirs. The committed claim decides how many copies
// are awaited. The caller must not hold the node's pin lock during the wait.
func (p *Pinset) awaitHolders(pin, claim clusterapi.Pin, index uint64,
	source peer.ID) func(context.Context) error {
	here := source == p.o.ID && !pin.IsRemotePin(p.o.ID)
	committed := holdings.CommittedPin{Pin: pin, Index: index, HeldLocally: here,
		CopyTo: func(ctx context.Context, id peer.ID) error { return p.copyTo(ctx, id, pin) }}
	return func(ctx context.Context) error {
		holders, err := p.o.Holdings.Holders(ctx, pin)
		if err != nil {
			return err
		}
		need := p.Allocator.copiesToAck(pin, claim, holders)
		if !pin.IsPinEverywhere() {
			committed.Substitute = func(ctx context.Context, failing []peer.ID) bool {
				return p.substitute(ctx, pin.Cid, need, source, failing) == nil
			}
		}
		return p.o.Holdings.WaitForCopies(ctx, committed, need)
	}
}

// copyTo gives a holder a trial after the commit. A holder that installs a large snapshot learns of
// the pin only minutes later, and keeps the content as an in-doubt pin until then.
func (p *Pinset) copyTo(ctx context.Context, holder peer.ID, pin clusterapi.Pin) error {
	ctx, w := p.BeginWrite(ctx, WriteOptions{Spill: true})
	defer w.End()
	results := w.spiller.Replicate(ctx, []peer.ID{holder}, []clusterapi.Pin{pin}, p.o.AckTimeout())
	return results[0].Err
}

var errNoSubstitute = errors.New("no other member can hold the pin")

// substitute adds holders to a pin until it has the needed number of working holders. The failing
// holders stay listed until package mover drops them. source is the member that has the blocks.
func (p *Pinset) substitute(ctx context.Context, c clusterapi.Cid, need int, source peer.ID,
	failing []peer.ID) error {
	ctx = authz.AsOperator(authz.AsSideEffect(ctx))
	w := Write{options: consensus.CommitOptions{Maintenance: true}}
	_, err := p.updateEntry(ctx, w, "pin", c, func(e pinset.Entry) (pinset.Entry, error) {
		if !e.Pin.Defined() || e.Pin.IsPinEverywhere() {
			return e, errNoSubstitute
		}
		next, err := p.Allocator.withSubstitutes(ctx, w, e, need, source, failing)
		if err != nil {
			return e, err
		}
		if slices.Equal(next.Pin.Allocations, e.Pin.Allocations) {
			return e, errNoSubstitute
		}
		return next, nil
	})
	return err
}
