package placement

import (
	"fmt"
	"slices"
)

// forWrite gives a pin enough holders that reply. It drops only holders beyond the maximum, as when
// the request has lowered the number of copies.
func (d *draft) forWrite() {
	need := d.Write.Need
	want := need // absent holders are not replaced for the sake of another claim
	if need >= d.Min || len(d.staying) < d.Min && need > 0 {
		want = d.Max
	}
	if d.count(Alive) < need || len(d.staying) < d.Min && need > 0 {
		d.addUntil(want, Alive, d.hasSpace)
	}
	// The figures may be outdated, so any member that may have space is better than a refusal.
	d.addUntil(need, Silent, func(m Member) bool { return d.hasSomeSpace(m) && !m.Draining })
	d.addUntil(need, Silent, d.hasSomeSpace)
	for { // a draining holder leaves only when the others have confirmed their copies
		staying := slices.DeleteFunc(slices.Clone(d.staying),
			func(m Member) bool { return m.Presence != Alive || m.Draining })
		if len(staying) <= d.Max {
			return
		}
		d.drop(d.worstOf(staying).ID, Trim)
	}
}

// count returns the number of holders with at least the given presence.
func (d *draft) count(least Presence) (n int) {
	for _, m := range d.staying {
		if m.Presence <= least {
			n++
		}
	}
	return n
}

// addUntil adds eligible members until so many holders have a presence, or none is left.
func (d *draft) addUntil(want int, least Presence, eligible func(Member) bool) {
	for d.count(least) < want {
		present := slices.DeleteFunc(slices.Clone(d.staying), func(m Member) bool {
			return m.Presence > least
		})
		m, found := d.best(present, eligible)
		if !found {
			return
		}
		d.add(m, Repair)
	}
}

// hasSomeSpace selects the connected members that are not known to be full.
func (d *draft) hasSomeSpace(m Member) bool { return m.Connected() && !m.Edge && m.FreeSpace > 0 }

// CheckWrite returns an error if a step leaves fewer connected holders than a request needs.
func CheckWrite(pin Pin, c Cluster, s Step) error {
	pin.Holders = s.Apply(pin.Holders)
	if have := newDraft(pin, c).count(Silent); have < pin.Write.Need {
		return fmt.Errorf("%d peers must hold it, but only %d are connected and have room",
			pin.Write.Need, have)
	}
	return nil
}
