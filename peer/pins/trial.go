package pins

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/borrow"
	"github.com/underlay/underlay/peer/pins/placement"
)

// This file keeps a write from committing holders on which its content does not fit. A holder that
// seems too small gets a trial: it fetches the content before the commit.

// maxTrials is the number of members that may fail the trial for one pin. It is small, because a
// failed trial fills the member's disk.
const maxTrials = 2

// correctRoom returns c with each member's reported room corrected: a lender or a member that
// passed a trial has room, and a member that failed a trial has none.
//
// bytes is the size of the pin. correctRoom also makes the request prefer the members that have the
// blocks. g may be nil.
func (g *gatheredPin) correctRoom(c placement.Cluster, request *placement.Write, self peer.ID,
	bytes uint64) placement.Cluster {
	if g == nil {
		return c
	}
	if g.lender != "" && request.Here == self {
		request.Here = g.lender
	}
	request.Prefer = slices.Concat(g.passedTrial, request.Prefer)
	c.Members = slices.Clone(c.Members)
	for i, m := range c.Members {
		hopeless := m.Size > 0 && m.Size < bytes || len(g.failedTrial) >= maxTrials && m.Room < bytes
		switch {
		case m.ID == g.lender || slices.Contains(g.passedTrial, m.ID):
			c.Members[i].Room = max(1, m.Room)
		// This peer has the blocks, or has room to fetch them.
		case m.ID == self && (g.lender == "" || g.lentForBase):
		case m.ID == self || hopeless || slices.Contains(g.failedTrial, m.ID):
			c.Members[i].Room = 0
		}
	}
	return c
}

// roomMargin estimates how much room a member may have lost since it last reported its room.
func roomMargin(m placement.Member) uint64 { return min(m.Size/10, 256<<20) }

// checkNewHolders returns a *trialNeeded if a new holder may have no room for a pin of so many
// bytes. g may be nil.
func (g *gatheredPin) checkNewHolders(c placement.Cluster, added []peer.ID, self peer.ID,
	bytes uint64) error {
	if g == nil {
		return nil
	}
	for _, id := range added {
		m, _ := c.Member(id)
		if id == self && g.lentForBase {
			return &trialNeeded{g, id}
		}
		hasBlocks := id == self || id == g.lender || slices.Contains(g.passedTrial, id)
		if !hasBlocks && borrow.Lends(m) && m.Room < m.Coming+bytes+roomMargin(m) {
			return &trialNeeded{g, id}
		}
	}
	return nil
}

// trialNeeded is the error that interrupts a commit, because a new holder reports too little room
// for a pin. The report may be outdated, or the holder may have most of the blocks already.
type trialNeeded struct {
	*gatheredPin
	holder peer.ID
}

// Error implements error.
func (t *trialNeeded) Error() string {
	return fmt.Sprintf("peer %s may have no room for %s", t.holder, t.pin.Cid)
}

// run makes the holder fetch the content, and records whether it could.
func (t *trialNeeded) run(ctx context.Context, loan *borrow.Loan) error {
	_, err := loan.Hold(ctx, t.holder, t.pin)
	switch {
	case err == nil:
		t.passedTrial = append(t.passedTrial, t.holder)
	case borrow.IsFull(err), errors.Is(err, borrow.ErrLost):
		t.failedTrial = append(t.failedTrial, t.holder)
	default:
		return err
	}
	return nil
}
