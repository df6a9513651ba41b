package placement

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Next returns the change that brings the holders of a pin closest to what they should be.
func Next(pin Pin, c Cluster) Step {
	d := newDraft(pin, c)
	if pin.Write != nil {
		d.forWrite()
		return d.step
	}
	d.addRejoined()
	d.addHolders()
	d.dropLeaving()
	d.trim(len(d.staying))
	if d.step.Reason == Nothing && len(d.leaving) == 0 && c.Goal >= Spread && c.CanRebalance() {
		d.improve()
	}
	return d.step
}

// draft is a Step under construction.
type draft struct {
	Pin
	cluster Cluster
	staying []Member // the holders that keep the pin, including added ones
	leaving []Member // the other holders that are still listed
	step    Step
}

func newDraft(pin Pin, c Cluster) *draft {
	d := &draft{Pin: pin, cluster: c, staying: make([]Member, 0, len(pin.Holders)+1)}
	for _, id := range pin.Holders {
		m, _ := c.Member(id)
		stays := m.Stores() || pin.Write != nil && m.Draining // a request leaves drains to the mover
		if stays && !slices.Contains(pin.Failing, id) {
			d.staying = append(d.staying, m)
		} else {
			d.leaving = append(d.leaving, m)
		}
	}
	return d
}

func (d *draft) add(m Member, why Reason) {
	d.staying = append(d.staying, m)
	d.step.Add = append(d.step.Add, m.ID)
	d.noteReason(why)
}

func (d *draft) drop(id peer.ID, why Reason) {
	dropped := func(m Member) bool { return m.ID == id }
	d.staying = slices.DeleteFunc(d.staying, dropped)
	d.leaving = slices.DeleteFunc(d.leaving, dropped)
	d.step.Drop = append(d.step.Drop, id)
	d.noteReason(why)
}

func (d *draft) noteReason(why Reason) {
	if d.step.Reason == Nothing || why < d.step.Reason {
		d.step.Reason = why
	}
}

func (d *draft) lists(id peer.ID) bool {
	return slices.Contains(d.Holders, id) || slices.Contains(d.step.Add, id)
}

// addRejoined adds former holders under their new IDs. They have the blocks, so they need no space.
func (d *draft) addRejoined() {
	for _, old := range d.leaving {
		rejoined, _ := d.cluster.Member(d.cluster.NewIDs[old.ID])
		if rejoined.Stores() && !d.lists(rejoined.ID) {
			d.add(rejoined, Repair)
		}
	}
}

// addHolders adds holders. A pin below its minimum gets its maximum. Any other pin gets a holder
// for each one that is leaving, unless that one is lost.
func (d *draft) addHolders() {
	draining, replaced := 0, 0
	for _, m := range d.leaving {
		if m.Presence != Lost {
			replaced++
		}
		if m.Draining && m.Presence != Lost {
			draining++
		}
	}
	want, why := min(d.Max, len(d.staying)+replaced), Drain
	if len(d.staying)+draining < d.Min {
		want, why = d.Max, Repair
	}
	if d.Size == 0 && len(d.Failing) >= d.Max {
		return // a pin of unknown size may fit nowhere, and must not fill one disk after another
	}
	for len(d.staying) < want {
		m, found := d.best(d.staying, d.hasSpace)
		if !found {
			return
		}
		d.add(m, why)
	}
}

// dropLeaving drops the leaving holders, if enough others remain. A lost member may return, so it
// stays until it is replaced. A sick member stays until it recovers or is drained.
func (d *draft) dropLeaving() {
	if len(d.staying) < d.Min {
		return
	}
	for _, m := range slices.Clone(d.leaving) {
		_, member := d.cluster.Member(m.ID)
		switch {
		case m.Draining:
			d.drop(m.ID, Drain)
		case m.Sick:
		case m.Presence != Lost || !member || len(d.staying) >= d.Max || len(d.step.Add) > 0:
			d.drop(m.ID, Trim)
		}
	}
}

// trim drops the worst holders while more than the maximum are counted.
func (d *draft) trim(counted int) {
	for ; counted > d.Max; counted-- {
		d.drop(d.worstOf(d.staying).ID, Trim)
	}
}

// PoorlySpread reports whether two holders of a pin share a zone, although a member in another zone
// holds no copy.
func PoorlySpread(pin Pin, c Cluster) bool {
	d := newDraft(pin, c)
	for i, holder := range d.staying {
		rest := slices.Delete(slices.Clone(d.staying), i, i+1)
		if slices.Contains(pin.requiredHolders(), holder.ID) || overlapWith(holder, rest) == (overlap{}) {
			continue
		}
		if slices.ContainsFunc(c.Members, func(m Member) bool {
			return m.Stores() && !d.lists(m.ID) && overlapWith(m, rest).less(overlapWith(holder, rest))
		}) {
			return true
		}
	}
	return false
}
