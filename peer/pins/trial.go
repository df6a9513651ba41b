package pins

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/spill"
)

// In a trial, a holder fetches and syncs content before the commit. A new holder gets one if it
// seems too small: its report may be outdated, or it may have most of the blocks already. The
// holders of a successor get one too; see successor.go.

// maxTrials is the number of members that may fail the trial for one pin. It is small, because a
// failed trial fills the member's disk.
const maxTrials = 2

// correctFreeSpace returns c with each member's reported free space corrected: a spill target or a
// member that passed a trial has space, and a member that failed a trial is full or counts as away.
//
// bytes is the size of the pin. correctFreeSpace also makes the request prefer the members that
// have the blocks. g may be nil.
func (g *gatheredPin) correctFreeSpace(c placement.Cluster, request *placement.Write, self peer.ID,
	bytes uint64) placement.Cluster {
	if g == nil {
		return c
	}
	if g.spillTarget != "" && request.Receiver == self {
		request.Receiver = g.spillTarget
	}
	request.Prefer = slices.Concat(g.passedTrial, request.Prefer)
	c.Members = slices.Clone(c.Members)
	for i, m := range c.Members {
		hopeless := m.Size > 0 && m.Size < bytes || len(g.full) >= maxTrials && m.FreeSpace < bytes
		switch {
		case m.ID == g.spillTarget || slices.Contains(g.passedTrial, m.ID):
			c.Members[i].FreeSpace = max(1, m.FreeSpace)
		case slices.Contains(g.failed, m.ID):
			c.Members[i].Presence = max(m.Presence, placement.Away)
		// This peer has the blocks, or has space to fetch them.
		case m.ID == self && (g.spillTarget == "" || g.spilledForBase):
		case m.ID == self || hopeless || slices.Contains(g.full, m.ID):
			c.Members[i].FreeSpace = 0
		}
	}
	return c
}

// spaceMargin estimates how much free space a member may have lost since its last report.
func spaceMargin(m placement.Member) uint64 { return min(m.Size/10, 256<<20) }

// checkNewHolders returns a *trialNeeded if a new holder may have no space for a pin of so many
// bytes. g may be nil.
func (g *gatheredPin) checkNewHolders(c placement.Cluster, added []peer.ID, self peer.ID,
	bytes uint64) error {
	if g == nil {
		return nil
	}
	for _, id := range added {
		m, _ := c.Member(id)
		if id == self && g.spilledForBase {
			return g.needsTrialOn(id)
		}
		hasBlocks := id == self || id == g.spillTarget || slices.Contains(g.passedTrial, id)
		if !hasBlocks && spill.CanBeTarget(m) && m.FreeSpace < m.Reserved+bytes+spaceMargin(m) {
			return g.needsTrialOn(id)
		}
	}
	return nil
}

// takeUnreserved returns the members on which the write has not reserved space yet, and notes them
// as reserved. A commit is decided again after each trial. g may be nil.
func (g *gatheredPin) takeUnreserved(ids []peer.ID) []peer.ID {
	if g == nil {
		return ids
	}
	ids = slices.DeleteFunc(ids, func(id peer.ID) bool { return slices.Contains(g.reservedOn, id) })
	g.reservedOn = append(g.reservedOn, ids...)
	return ids
}

// trialNeeded is the error that interrupts a commit until one of the candidates has passed a trial,
// or all have failed. The trial runs outside the locks of CIDs.
type trialNeeded struct {
	*gatheredPin
	candidates []peer.ID      // the best first
	joined     []*gatheredPin // further pins of the commit, which pass or fail with the first
}

func (g *gatheredPin) needsTrialOn(candidates ...peer.ID) *trialNeeded {
	return &trialNeeded{gatheredPin: g, candidates: candidates}
}

// join adds the pin of another trial that has the same candidates. A commit of many pins is then
// decided again once for each set of candidates, and not for each pin.
func (t *trialNeeded) join(other *trialNeeded) {
	if len(t.candidates) == len(other.candidates) && containsAll(t.candidates, other.candidates) {
		t.joined = append(t.joined, other.gatheredPin)
	}
}

func containsAll(ids, wanted []peer.ID) bool {
	return !slices.ContainsFunc(wanted, func(id peer.ID) bool { return !slices.Contains(ids, id) })
}

// Error implements error.
func (t *trialNeeded) Error() string {
	return fmt.Sprintf("one of the peers %v must fetch %s first", t.candidates, t.pin.Cid)
}

// run makes a candidate fetch the content, and records the results. timeout bounds a candidate's
// wait for a block.
func (t *trialNeeded) run(ctx context.Context, spiller *spill.Spiller,
	timeout time.Duration) error {
	all := append(t.joined, t.gatheredPin)
	pins := make([]clusterapi.Pin, len(all))
	for i, g := range all {
		pins[i] = g.pin
	}
	for _, result := range spiller.Replicate(ctx, t.candidates, pins, timeout) {
		for _, g := range all {
			g.noteTrial(result.Member, result.Err)
		}
	}
	return ctx.Err()
}

// transactWithTrials is consensus.Transact for a decision that may fail with a *trialNeeded.
func (p *Pinset) transactWithTrials(ctx context.Context, w Write,
	decide func(context.Context) ([]pinset.Op, error)) (consensus.Commit, error) {
	var trial *trialNeeded
	done, err := p.o.Consensus.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		ops, err := decide(ctx)
		if errors.As(err, &trial) {
			return nil, nil // an error would cost a barrier, which a trial does not need
		}
		return ops, err
	}, w.options)
	if trial != nil {
		return consensus.Commit{}, trial
	}
	return done, err
}

// noteTrial records the result of a member's trial.
func (g *gatheredPin) noteTrial(id peer.ID, err error) {
	switch {
	case err == nil:
		g.passedTrial = append(g.passedTrial, id)
	case spill.IsFull(err):
		g.full = append(g.full, id)
		g.trialErr = cmp.Or(g.trialErr, err)
	default:
		g.failed = append(g.failed, id)
		g.trialErr = err
	}
}
