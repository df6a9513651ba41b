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
	d.inherit()
	d.fill()
	d.release()
	d.trim(len(d.kept))
	if d.step.Why == Nothing && len(d.leaving) == 0 && c.Aim >= Spread && c.Settled() {
		d.improve()
	}
	return d.step
}

// draft is a step in the making.
type draft struct {
	Pin
	cluster Cluster
	kept    []Member // the holders that count, with the added ones
	leaving []Member // the other holders that are still listed
	step    Step
}

func newDraft(pin Pin, c Cluster) *draft {
	d := &draft{Pin: pin, cluster: c, kept: make([]Member, 0, len(pin.Holders)+1)}
	for _, id := range pin.Holders {
		m, _ := c.Member(id)
		stays := m.Stores() || pin.Write != nil && m.Draining // a request leaves drains to the mover
		if stays && !slices.Contains(pin.Failing, id) {
			d.kept = append(d.kept, m)
		} else {
			d.leaving = append(d.leaving, m)
		}
	}
	return d
}

func (d *draft) add(m Member, why Reason) {
	d.kept = append(d.kept, m)
	d.step.Add = append(d.step.Add, m.ID)
	d.because(why)
}

func (d *draft) drop(id peer.ID, why Reason) {
	dropped := func(m Member) bool { return m.ID == id }
	d.kept = slices.DeleteFunc(d.kept, dropped)
	d.leaving = slices.DeleteFunc(d.leaving, dropped)
	d.step.Drop = append(d.step.Drop, id)
	d.because(why)
}

func (d *draft) because(why Reason) {
	if d.step.Why == Nothing || why < d.step.Why {
		d.step.Why = why
	}
}

func (d *draft) lists(id peer.ID) bool {
	return slices.Contains(d.Holders, id) || slices.Contains(d.step.Add, id)
}

// inherit adds the heirs of former holders. They have the blocks, so they need no room.
func (d *draft) inherit() {
	for _, old := range d.leaving {
		heir, _ := d.cluster.Member(d.cluster.Heirs[old.ID])
		if heir.Stores() && !d.lists(heir.ID) {
			d.add(heir, Repair)
		}
	}
}

// fill adds holders. A pin below its minimum gets its maximum. Any other pin gets a holder for each
// one that is leaving, unless that one is lost.
func (d *draft) fill() {
	draining, replaced := 0, 0
	for _, m := range d.leaving {
		if m.Presence != Lost {
			replaced++
		}
		if m.Draining && m.Presence != Lost {
			draining++
		}
	}
	want, why := min(d.Max, len(d.kept)+replaced), Drain
	if len(d.kept)+draining < d.Min {
		want, why = d.Max, Repair
	}
	if d.Size == 0 && len(d.Failing) >= d.Max {
		return // it may be too large for any member, and must not fill one after the other
	}
	for len(d.kept) < want {
		m, found := d.best(d.kept, d.hasRoom)
		if !found {
			return
		}
		d.add(m, why)
	}
}

// release drops the leaving holders, if enough others remain. A lost member may return, so it stays
// until it is replaced.
func (d *draft) release() {
	if len(d.kept) < d.Min {
		return
	}
	for _, m := range slices.Clone(d.leaving) {
		_, member := d.cluster.Member(m.ID)
		switch {
		case m.Draining:
			d.drop(m.ID, Drain)
		case m.Presence != Lost || !member || len(d.kept) >= d.Max || len(d.step.Add) > 0:
			d.drop(m.ID, Trim)
		}
	}
}

// trim drops the worst holders while more than the maximum are counted.
func (d *draft) trim(counted int) {
	for ; counted > d.Max; counted-- {
		d.drop(d.worst().ID, Trim)
	}
}

// Crowded reports whether two holders of a pin share a zone, although a member in another zone
// holds no copy.
func Crowded(pin Pin, c Cluster) bool {
	d := newDraft(pin, c)
	for i, holder := range d.kept {
		rest := slices.Delete(slices.Clone(d.kept), i, i+1)
		if slices.Contains(pin.binding(), holder.ID) || crowding(holder, rest) == (crowd{}) {
			continue
		}
		if slices.ContainsFunc(c.Members, func(m Member) bool {
			return m.Stores() && !d.lists(m.ID) && crowding(m, rest).less(crowding(holder, rest))
		}) {
			return true
		}
	}
	return false
}
