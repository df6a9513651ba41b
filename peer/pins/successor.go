package pins

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins/spill"
)

// A successor is content that replaces other content in one commit. If it had only one copy at that
// moment, the loss of one disk would destroy both versions. Its holders therefore fetch it before
// the commit, in trials.

// replacesContent reports whether a commit with these uses makes its gained content a successor.
func replacesContent(uses []records.Use) bool {
	return slices.ContainsFunc(uses, func(u records.Use) bool {
		return u.Release || u.Supersedes || u.Previous.Defined()
	})
}

// replicateSuccessor returns a *trialNeeded until as many holders have synced a successor as the
// acknowledgement of the owner's claim needs. It then returns the entry, with substitutes for the
// holders that have failed. An entry whose content the write has not gathered needs no trial.
func (a *Allocator) replicateSuccessor(ctx context.Context, w Write, e pinset.Entry,
	owner string) (pinset.Entry, error) {
	g := w.gathered[e.Cid]
	if g == nil || !e.PinOf(owner).Defined() {
		return e, nil
	}
	source := w.gathered.source(e.Cid, a.self)
	holders, err := a.holdings.Holders(ctx, e.Pin)
	if err != nil {
		return e, err
	}
	need := max(1, min(a.copiesToAck(e.Pin, e.PinOf(owner), holders), len(holders)))
	synced, untried := g.sortHolders(holders, source)
	if synced+len(untried) < need && !e.Pin.IsPinEverywhere() {
		e, err = a.withSubstitutes(ctx, w, e, need, source, slices.Concat(g.full, g.failed))
		if err != nil {
			return e, err
		}
		holders, err = a.holdings.Holders(ctx, e.Pin)
		if err != nil {
			return e, err
		}
		synced, untried = g.sortHolders(holders, source)
	}
	switch {
	case synced >= need:
		return e, nil
	case synced+len(untried) >= need:
		return e, g.needsTrialOn(a.holdings.QuickestFirst(untried)...)
	}
	return e, g.refuseSuccessor(need)
}

// sortHolders counts the holders that have synced the content, and lists the ones without a trial.
func (g *gatheredPin) sortHolders(holders []peer.ID,
	source peer.ID) (synced int, untried []peer.ID) {
	for _, id := range holders {
		switch {
		case id == source || slices.Contains(g.passedTrial, id):
			synced++
		case !slices.Contains(g.full, id) && !slices.Contains(g.failed, id):
			untried = append(untried, id)
		}
	}
	return synced, untried
}

// refuseSuccessor returns the error for a successor that too few holders could store. Its status is
// 507 if all the others are full, and otherwise 503.
func (g *gatheredPin) refuseSuccessor(need int) error {
	reason := g.trialErr
	if reason == nil {
		reason = errors.New("too few members store content")
	}
	err := fmt.Errorf("the earlier version stays, because fewer than %d peers could store %s: %w",
		need, g.pin.Cid, reason)
	if spill.IsFull(reason) {
		return err
	}
	return tooFewPeers{err}
}
