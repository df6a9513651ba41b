package mover

import (
	"context"
	"maps"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
)

// overhead is added to the bytes of each pin, for the work and the records that it costs.
const overhead = 4 << 10

// planner finds the moves of one pass over the pins.
type planner struct {
	env   Env
	stage stage
	// forecast has the use of each member when a later stage began, changed by the moves since. The
	// members' reports would show only some of those moves.
	forecast map[peer.ID]uint64
	sizeAll  bool                         // otherwise only pins that may move are measured
	stuck    map[clusterapi.Cid][]peer.ID // the members on which a pin does not fit
	families families                     // as found by the last planning pass
	noPins   bool                         // no pin can have a move, so the pass reads none

	siblingSteps map[string]placement.Step     // the first step of each family in this pass
	missingBytes map[string]map[peer.ID]uint64 // bytes missing on each member, by pinGroup.key
}

func (p planner) newPass() *planner {
	p.siblingSteps = make(map[string]placement.Step)
	p.missingBytes = make(map[string]map[peer.ID]uint64)
	p.forecast = maps.Clone(p.forecast)
	return &p
}

// begin sets the stage. last is the latest plan summary.
func (p *planner) begin(next stage, s ClusterState, last planSummary) {
	p.stage, p.families, p.forecast = next, last.families, make(map[peer.ID]uint64)
	for _, m := range s.Members {
		p.forecast[m.ID] = m.Used + m.Reserved
		if next == stageListed {
			p.forecast[m.ID] = last.listed[m.ID]
		}
	}
}

// view returns the cluster state as this stage sees it.
func (p *planner) view(s ClusterState) ClusterState {
	s.Members = slices.Clone(s.Members)
	switch p.stage {
	case stageCopies:
		s.Goal = placement.Copies
		return s
	case stageSpread:
		s.Goal = placement.Spread
	case stageLevel:
		s.Goal = placement.Level
	case stageListed:
		s.Goal = placement.Spread
		s.Tolerance = 0
	}
	for i := range s.Members {
		m := &s.Members[i]
		m.Used = p.forecast[m.ID]
		m.FreeSpace = min(m.FreeSpace-min(m.FreeSpace, m.Reserved), m.Size-min(m.Size, m.Used))
		m.Reserved = 0
	}
	return s
}

// plan returns the move of a pin. It is empty if the pin is as it should be.
func (p *planner) plan(stored pinset.Entry, s ClusterState) move {
	mv, placed := p.prepare(stored, s)
	pin := p.withSizes(mv.Entry, s)
	if placed {
		pin.Failing = mv.failing
		pin.SiblingStep = p.siblingSteps[pin.Key]
		if pin.SiblingStep.Reason != placement.Nothing && p.stage != stageCopies {
			pin.Size, pin.MissingBytes = overhead, nil // the first step has counted the whole family
		}
		mv.step = placement.Next(pin, s.Cluster)
		if mv.postponed = gainsByWaiting(pin, mv.step, s.Cluster); mv.postponed {
			mv.step = placement.Step{}
		}
	}
	for _, id := range mv.step.Add {
		mv.gains = append(mv.gains, max(overhead, pin.SpaceNeeded(id)))
	}
	mv.frees = max(overhead, pin.Size)
	if len(pin.SiblingStep.Drop) > 0 && slices.Equal(pin.SiblingStep.Drop, mv.step.Drop) {
		mv.frees = overhead
	}
	return mv
}

// planAtBest returns the move of a pin if every member had all its blocks. It has no sizes.
func (p *planner) planAtBest(stored pinset.Entry, s ClusterState) move {
	mv, placed := p.prepare(stored, s)
	if placed {
		pin := placement.PinOf(mv.Entry)
		pin.Size = min(pin.Size, 1)
		pin.Failing = mv.failing
		pin.SiblingStep = p.siblingSteps[pin.Key]
		c, _ := withoutReservations(s.Cluster, pin)
		mv.step = placement.Next(pin, c)
	}
	return mv
}

// prepare returns a move with the pin's current number of copies. placed reports whether placement
// chooses its step.
func (p *planner) prepare(stored pinset.Entry, s ClusterState) (mv move, placed bool) {
	if stored.Pin.Type == clusterapi.MetaType {
		return move{}, false
	}
	mv.Entry, mv.copiesChanged = s.Rules.Apply(stored)
	if mv.Pin.IsPinEverywhere() {
		if !stored.Pin.IsPinEverywhere() {
			mv.step = toEverywhere(stored, s)
			mv.Pin.Allocations = []peer.ID{}
		}
		return mv, false
	}
	if stored.Pin.IsPinEverywhere() {
		mv.Pin.Allocations = s.StoringMembers()
	}
	mv.failing = p.stuck[stored.Cid]
	return mv, true
}

// gainsByWaiting reports whether other moves keep a pin from a copy that it needs, or from a member
// that shares its blocks. Their sizes are reserved until they have arrived, but they may need less.
func gainsByWaiting(pin placement.Pin, step placement.Step, c placement.Cluster) bool {
	c, changed := withoutReservations(c, pin)
	if !changed {
		return false
	}
	later := placement.Next(pin, c)
	return later.Reason.Needed() && (len(later.Add) > len(step.Add) ||
		slices.ContainsFunc(later.Add,
			func(id peer.ID) bool { return pin.SharesBlocks(id) && !slices.Contains(step.Add, id) }))
}

// withoutReservations returns a cluster without the reservations that leave too little space for a
// pin.
func withoutReservations(c placement.Cluster,
	pin placement.Pin) (_ placement.Cluster, changed bool) {
	reserved := func(m placement.Member) bool {
		return m.Reserved > 0 && !m.Fits(pin.SpaceNeeded(m.ID))
	}
	if !slices.ContainsFunc(c.Members, reserved) {
		return c, false
	}
	c.Members = slices.Clone(c.Members)
	for i, m := range c.Members {
		if reserved(m) {
			c.Members[i].Reserved = 0
		}
	}
	return c, true
}

// toEverywhere returns the step of a pin whose default has become every peer. All members fetch it
// in any case; the step lets the mover wait for them.
func toEverywhere(stored pinset.Entry, s ClusterState) placement.Step {
	step := placement.Step{Reason: placement.Repair}
	for _, m := range s.Members {
		if !m.Edge && m.Presence == placement.Alive && stored.Pin.IsRemotePin(m.ID) {
			step.Add = append(step.Add, m.ID)
		}
	}
	return step
}

// take returns the move of a pin, and counts it as made in s. The pin has been measured.
func (p *planner) take(stored pinset.Entry, s ClusterState) move {
	mv := p.plan(stored, s)
	if stored.Bytes == 0 && !mv.step.Reason.Needed() {
		mv.step = placement.Step{} // no holder has the content, so a transfer is useless
	}
	mv.gains = mv.gains[:len(mv.step.Add)]
	mv.project(s.Cluster)
	mv.eachUsageChange(func(id peer.ID, bytes int64) {
		p.forecast[id] = uint64(max(0, int64(p.forecast[id])+bytes))
	})
	if mv.step.Reason != placement.Nothing && p.families.has(stored) {
		if key := placement.PinOf(stored).Key; p.siblingSteps[key].Reason == placement.Nothing {
			p.siblingSteps[key] = mv.step
		}
	}
	return mv
}

// page reads the pins after a CID, and measures those that may move.
func (p *planner) page(ctx context.Context, after clusterapi.Cid,
	s ClusterState) ([]pinset.Entry, error) {
	if p.noPins {
		return nil, nil
	}
	page, err := p.env.Entries(ctx, after, pageSize)
	if err != nil {
		return nil, err
	}
	var unknown, doubtful []*pinset.Entry
	for i := range page {
		e := &page[i]
		if len(p.stuck[e.Cid]) > 0 { // a low size estimate may have put the pin on a full member
			doubtful = append(doubtful, e)
		} else if p.needsSize(*e, s) {
			e.Bytes = 0
			unknown = append(unknown, e)
		}
	}
	p.querySizes(ctx, unknown, s, false)
	p.querySizes(ctx, doubtful, s, true)
	maps.DeleteFunc(p.missingBytes, func(key string, _ map[peer.ID]uint64) bool {
		return p.stage == stageCopies || len(p.families[key].cids) == 0 // the pin groups of earlier pages
	})
	p.queryMissingBytes(ctx, page, s)
	return page, ctx.Err()
}

// needsSize reports whether the holders must be asked for the size of a pin. Before a transfer
// that is not needed, that also shows whether one of them has it.
func (p *planner) needsSize(e pinset.Entry, s ClusterState) bool {
	if e.Bytes > 0 && p.stage == stageCopies {
		return false
	}
	reason := p.planAtBest(e, s).step.Reason
	if e.Bytes > 0 {
		return reason != placement.Nothing && !reason.Needed()
	}
	return reason != placement.Nothing || p.sizeAll && !e.Pin.IsPinEverywhere()
}

// querySizes asks one holder after the other for the sizes of pins. A size that none knows stays as
// it is.
func (p *planner) querySizes(ctx context.Context, open []*pinset.Entry, s ClusterState,
	exact bool) {
	for _, m := range s.Members {
		var queried, rest []*pinset.Entry
		var cids []clusterapi.Cid
		for _, e := range open {
			if m.Presence != placement.Alive || m.Edge || e.Pin.IsRemotePin(m.ID) {
				rest = append(rest, e)
				continue
			}
			queried = append(queried, e)
			cids = append(cids, e.Cid)
		}
		if len(queried) == 0 {
			continue
		}
		sizes, err := p.env.PinSizes(ctx, m.ID, cids, exact)
		if err != nil {
			continue // another holder may reply
		}
		for i, e := range queried {
			if sizes[i] == 0 {
				rest = append(rest, e)
			} else {
				e.Bytes = sizes[i]
			}
		}
		open = rest
	}
}

// stuckPins asks the members for the pins that do not fit on them.
func stuckPins(ctx context.Context, w Env, s ClusterState) map[clusterapi.Cid][]peer.ID {
	stuck := make(map[clusterapi.Cid][]peer.ID)
	for _, m := range s.Members {
		if !m.HasStuckPins || m.Presence != placement.Alive {
			continue
		}
		cids, err := w.StuckPins(ctx, m.ID)
		if err != nil {
			continue // this member's pins are not moved until a later round
		}
		for _, c := range cids {
			stuck[c] = append(stuck[c], m.ID)
		}
	}
	return stuck
}
