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

// This file keeps a request from committing holders on which its content does not fit.

// maxTrials is the number of members that may try in vain to fit one pin. Each fills its disk.
const maxTrials = 2

// correct replaces the members' figures by what the request has found out about content of so many
// bytes. a may be nil.
func (a *arrival) correct(c placement.Cluster, w *placement.Write, self peer.ID,
	bytes uint64) placement.Cluster {
	if a == nil {
		return c
	}
	if a.lender != "" && w.Here == self {
		w.Here = a.lender
	}
	w.Prefer = slices.Concat(a.fits, w.Prefer)
	c.Members = slices.Clone(c.Members)
	for i, m := range c.Members {
		hopeless := m.Size > 0 && m.Size < bytes || len(a.full) >= maxTrials && m.Room < bytes
		switch {
		case m.ID == a.lender || slices.Contains(a.fits, m.ID):
			c.Members[i].Room = max(1, m.Room)
		case m.ID == self && (a.lender == "" || a.roomy): // it has the blocks, or can get them
		case m.ID == self || hopeless || slices.Contains(a.full, m.ID):
			c.Members[i].Room = 0
		}
	}
	return c
}

// uncertainty is the room that a member may have lost since its last greeting.
func uncertainty(m placement.Member) uint64 { return min(m.Size/10, 256<<20) }

// doubt returns a doubtfulHolder if a new holder may have no room for the content. a may be nil.
func (a *arrival) doubt(c placement.Cluster, added []peer.ID, self peer.ID, bytes uint64) error {
	if a == nil {
		return nil
	}
	for _, id := range added {
		m, _ := c.Member(id)
		if id == self && a.roomy {
			return &doubtfulHolder{a, id}
		}
		hasBlocks := id == self || id == a.lender || slices.Contains(a.fits, id)
		if !hasBlocks && borrow.Lends(m) && m.Room < m.Coming+bytes+uncertainty(m) {
			return &doubtfulHolder{a, id}
		}
	}
	return nil
}

// doubtfulHolder stops a commit whose content does not fit on a holder, according to its figures.
// They may be outdated, or it may have most of the blocks, so it gets a trial before the commit.
type doubtfulHolder struct {
	*arrival
	id peer.ID
}

// Error implements error.
func (d *doubtfulHolder) Error() string {
	return fmt.Sprintf("peer %s may have no room for %s", d.id, d.pin.Cid)
}

// try makes the member fetch the content, and notes whether it could.
func (d *doubtfulHolder) try(ctx context.Context, loan *borrow.Loan) error {
	_, err := loan.Hold(ctx, d.id, d.pin)
	switch {
	case err == nil:
		d.fits = append(d.fits, d.id)
	case borrow.IsFull(err), errors.Is(err, borrow.ErrLost):
		d.full = append(d.full, d.id)
	default:
		return err
	}
	return nil
}
