package mover

import (
	"context"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
)

// overhead is added to the bytes of each pin, for the work and the records that it costs.
const overhead = 4 << 10

// planner finds the moves of one pass over the pins.
type planner struct {
	world World
	stage stage
	// listed has the bytes that the pinset lists for each member. It is set for stageListed.
	listed   map[peer.ID]uint64
	weighAll bool                          // otherwise only pins that may move are weighed
	stuck    map[api.Cid][]peer.ID         // the members on which a pin does not fit
	families map[string]placement.Transfer // the transfers of this pass
	gained   map[peer.ID]bool              // members that balancing has given pins in this pass
}

// fresh returns the planner for another pass.
func (p planner) fresh() *planner {
	p.families = make(map[string]placement.Transfer)
	p.gained = make(map[peer.ID]bool)
	return &p
}

// view returns the situation as this stage sees it.
func (p *planner) view(s Situation) Situation {
	s.Members = slices.Clone(s.Members)
	switch p.stage {
	case stageCopies:
		s.Aim = placement.Copies
	case stageSpread:
		s.Aim = placement.Spread
	case stageLevel:
		s.Aim = placement.Level
	case stageListed:
		s.Aim = placement.Spread
		s.Band = 0
		for i, m := range s.Members {
			s.Members[i].Used = p.listed[m.ID]
			s.Members[i].Coming = 0
		}
	}
	return s
}

// plan returns the move of a pin. It is empty if the pin is as it should be.
func (p *planner) plan(stored pinset.Entry, s Situation) move {
	if stored.Pin.Type == api.MetaType {
		return move{}
	}
	mv := move{Entry: stored, weight: stored.Bytes + overhead}
	mv.Entry, mv.renumbered = s.Rules.Apply(stored)
	if mv.Pin.IsPinEverywhere() {
		if !stored.Pin.IsPinEverywhere() {
			mv.step = toEverywhere(stored, s)
			mv.Pin.Allocations = []peer.ID{}
		}
		return mv
	}
	if stored.Pin.IsPinEverywhere() {
		mv.Pin.Allocations = s.Stores()
	}
	mv.failing = p.stuck[stored.Cid]
	pin := placement.PinOf(mv.Entry)
	pin.Size = mv.weight
	if stored.Bytes == 0 {
		pin.Size = 0
	}
	pin.Failing = mv.failing
	pin.Along = p.families[stored.Family]
	mv.step = placement.Next(pin, s.Cluster)
	if pin.Along.From != "" && slices.Contains(mv.step.Add, pin.Along.To) {
		mv.weight = overhead // the blocks have moved with an earlier version
	}
	return mv
}

// toEverywhere returns the step of a pin whose default has become every peer. All members fetch it
// in any case; the step lets the mover wait for them.
func toEverywhere(stored pinset.Entry, s Situation) placement.Step {
	step := placement.Step{Why: placement.Repair}
	for _, m := range s.Members {
		if !m.Edge && m.Presence == placement.Alive && stored.Pin.IsRemotePin(m.ID) {
			step.Add = append(step.Add, m.ID)
		}
	}
	return step
}

// take returns the move of a pin, and counts it as made in s. The pin has been weighed.
func (p *planner) take(stored pinset.Entry, s Situation) move {
	mv := p.plan(stored, s)
	if stored.Bytes == 0 && !mv.step.Why.Needed() {
		mv.step = placement.Step{} // nobody has it, so a transfer gains nothing
	}
	if mv.step.Why == placement.Balance {
		if p.gained[mv.step.Drop[0]] && p.families[stored.Family].From == "" {
			mv.step = placement.Step{} // its reports may count the gain a second time
		} else {
			p.gained[mv.step.Add[0]] = true
		}
	}
	mv.project(s.Cluster)
	if stored.Family != "" && len(mv.step.Add) == 1 && len(mv.step.Drop) == 1 {
		p.families[stored.Family] = placement.Transfer{From: mv.step.Drop[0], To: mv.step.Add[0]}
	}
	return mv
}

// page reads the pins after a CID, with the sizes of those that may move.
func (p *planner) page(ctx context.Context, after api.Cid, s Situation) ([]pinset.Entry, error) {
	page, err := p.world.Entries(ctx, after, pageSize)
	if err != nil {
		return nil, err
	}
	var unknown, doubtful []*pinset.Entry
	for i := range page {
		e := &page[i]
		if len(p.stuck[e.Cid]) > 0 { // its estimate may be why it was given to a full member
			doubtful = append(doubtful, e)
		} else if p.needsWeight(*e, s) {
			e.Bytes = 0
			unknown = append(unknown, e)
		}
	}
	p.weigh(ctx, unknown, s, false)
	p.weigh(ctx, doubtful, s, true)
	return page, ctx.Err()
}

// needsWeight reports whether the holders must be asked for the size of a pin. Before a transfer
// that is not needed, that also shows whether one of them has it.
func (p *planner) needsWeight(e pinset.Entry, s Situation) bool {
	if e.Bytes > 0 && p.stage == stageCopies {
		return false
	}
	why := p.plan(e, s).step.Why
	if e.Bytes > 0 {
		return why != placement.Nothing && !why.Needed()
	}
	return why != placement.Nothing || p.weighAll && !e.Pin.IsPinEverywhere()
}

// weigh asks one holder after the other for the sizes of pins. A size that none knows stays as it
// is.
func (p *planner) weigh(ctx context.Context, open []*pinset.Entry, s Situation, exact bool) {
	for _, m := range s.Members {
		var asked, rest []*pinset.Entry
		var cids []api.Cid
		for _, e := range open {
			if m.Presence != placement.Alive || m.Edge || e.Pin.IsRemotePin(m.ID) {
				rest = append(rest, e)
				continue
			}
			asked = append(asked, e)
			cids = append(cids, e.Cid)
		}
		if len(asked) == 0 {
			continue
		}
		sizes, err := p.world.Weigh(ctx, m.ID, cids, exact)
		if err != nil {
			continue // another holder may answer
		}
		for i, e := range asked {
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
func stuckPins(ctx context.Context, w World, s Situation) map[api.Cid][]peer.ID {
	stuck := make(map[api.Cid][]peer.ID)
	for _, m := range s.Members {
		if !m.Stuck || m.Presence != placement.Alive {
			continue
		}
		cids, err := w.Stuck(ctx, m.ID)
		if err != nil {
			continue // its pins stay where they are until a later round
		}
		for _, c := range cids {
			stuck[c] = append(stuck[c], m.ID)
		}
	}
	return stuck
}
