package mover

import (
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
)

// pageSize is the number of pins that are read together.
const pageSize = 512

// planSummary is the result of planning a whole pass without committing anything.
type planSummary struct {
	pins   int    // number of pins that have a move
	bytes  uint64 // total bytes that the moves copy
	reason placement.Reason

	listed       map[peer.ID]uint64 // bytes of the pins that name a peer, with their overhead
	families     families
	drains       map[peer.ID]*api.Drain
	movable      bool // some pins are not on every peer
	waiting      int  // pins whose moves are postponed
	unplaced     int  // see api.Transfers
	poorlySpread int  // pins whose holders share a zone, and that this pass does not separate
	offChosen    int  // pins that a chosen member does not hold
}

// summarizePlan plans all moves of a pass, and calls each with them.
func summarizePlan(ctx context.Context, p *planner, s ClusterState,
	each func(move) error) (planSummary, error) {
	s = p.view(s)
	found := planSummary{listed: make(map[peer.ID]uint64), families: make(families),
		drains: make(map[peer.ID]*api.Drain)}
	for _, m := range s.Members {
		if m.Draining {
			found.drains[m.ID] = &api.Drain{Peer: m.ID.String(), Done: true}
		}
	}
	for after := clusterapi.CidUndef; ; {
		page, err := p.page(ctx, after, s)
		if err != nil || len(page) == 0 {
			return found, err
		}
		after = page[len(page)-1].Cid
		for _, e := range page {
			mv := p.take(e, s)
			found.count(e, mv, s)
			if mv.empty() {
				continue
			}
			if err := each(mv); err != nil {
				return found, err
			}
		}
	}
}

// count adds a pin and its move.
func (p *planSummary) count(stored pinset.Entry, mv move, s ClusterState) {
	if !mv.empty() {
		p.pins++
		p.bytes += mv.bytesToCopy()
		if p.reason == placement.Nothing || mv.reason() < p.reason {
			p.reason = mv.reason()
		}
	}
	if stored.Pin.Type == clusterapi.MetaType || mv.Pin.IsPinEverywhere() {
		return
	}
	p.movable = true
	p.families.add(stored)
	if mv.postponed {
		p.waiting++
	}
	after := placement.PinOf(mv.Entry)
	after.Holders = mv.step.Apply(mv.Pin.Allocations)
	for _, id := range mv.Pin.Allocations {
		p.listed[id] += stored.Bytes + overhead
		// A member has no copy to give away if the pin did not fit on it.
		if drain := p.drains[id]; drain != nil && !slices.Contains(mv.failing, id) {
			countDrain(drain, after, slices.Contains(after.Holders, id) && !mv.postponed, s)
		}
	}
	counting := 0
	for _, id := range after.Holders {
		if m, _ := s.Member(id); m.Presence != placement.Lost && !slices.Contains(mv.failing, id) {
			counting++
		}
	}
	if counting < after.Min && !mv.postponed {
		p.unplaced++
	}
	if placement.PoorlySpread(after, s.Cluster) {
		p.poorlySpread++
	}
	if slices.ContainsFunc(after.Chosen, func(id peer.ID) bool { return mv.Pin.IsRemotePin(id) }) {
		p.offChosen++
	}
}

// countDrain adds a pin to the drain of one of its holders.
func countDrain(d *api.Drain, pin placement.Pin, stays bool, s ClusterState) {
	d.Done = false
	d.Pins++
	d.Bytes += pin.Size
	if !stays {
		return
	}
	others := 0
	for _, m := range s.Members {
		if !m.Edge && !m.Draining {
			others++
		}
	}
	if others < pin.Min {
		d.NoPeer++
	} else if s.measured { // otherwise a member may have more free space than it knows
		d.NoRoom++
	}
}

// sizesMatchUsage reports whether the listed bytes of the members are about their measured use.
// They are more if pins share blocks.
func (p planSummary) sizesMatchUsage(s ClusterState) bool {
	return !slices.ContainsFunc(s.Members, func(m placement.Member) bool {
		return m.Size > 0 && float64(
			p.listed[m.ID]) > float64(m.Used)+placement.Tolerance/4*float64(m.Size)
	})
}

// blocked reports whether pins wait for space or for members.
func (p planSummary) blocked() bool {
	for _, d := range p.drains {
		if !d.Done {
			return true
		}
	}
	return p.pins > 0 || p.waiting > 0 || p.unplaced > 0 || p.poorlySpread > 0
}
