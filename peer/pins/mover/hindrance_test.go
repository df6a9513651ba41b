package mover

import (
	"testing"
	"time"
)

// A pin that fits on no member does not keep its holders from leaving.
func TestDrainIgnoresWhatNeverFitted(t *testing.T) {
	w := newWorld(t, 1, 2)
	for range 3 {
		w.join("", 100*mib)
	}
	w.upload(w.hosts[0], mib, mib)
	pin := &w.pins[0]
	w.contents[pin.Cid], pin.Bytes = content{{500 * mib}}, 0
	for _, id := range pin.Pin.Allocations {
		h := w.host(id)
		h.discard(pin.Cid)
		h.full[pin.Cid] = true
		h.sendReport(w.now)
	}
	w.host(pin.Pin.Allocations[0]).draining = true
	m := w.newMover()
	w.runFor(m, 2*time.Minute, func() {})
	if drains := m.Status().Drains; len(drains) != 1 || !drains[0].Done {
		t.Errorf("got the drains %+v, want one that is done", drains)
	}
}

// An owner who keeps changing the copies of a bucket does not stop the balancing.
func TestChangesOfOwnersStarveNothing(t *testing.T) {
	w := newWorld(t, 1, 2)
	for range 3 {
		w.join("", 200*mib)
	}
	w.fillTo(nil, 200*mib)
	w.join("", 200*mib)
	w.runFor(w.newMover(), 2*time.Minute, func() { w.policy.Revision++ })
	if spread := w.spread(); spread > 0.1 {
		t.Errorf("the disks differ by %.0f points", 100*spread)
	}
}

// runFor steps a mover for a time, and calls before ahead of each step.
func (w *world) runFor(m *Mover, d time.Duration, before func()) {
	for end := w.now.Add(d); w.now.Before(end); {
		before()
		w.step(m)
		w.pass(100 * time.Millisecond)
	}
}

// A rebalance on request has no limit, so its rounds follow each other faster than the members
// report. It must not count a transfer twice and undo it. It also works while a member is away.
func TestRebalanceUndoesNothing(t *testing.T) {
	for seed := range uint64(40) {
		w := newWorld(t, seed, 2)
		w.policy.Pace.Balance = false
		for i, size := range []uint64{200, 120, 160, 200} {
			w.join(zoneOf(i), size*mib)
		}
		for range 80 {
			w.upload(w.hosts[0], mib, mib)
		}
		small := w.join(zoneOf(1), 60*mib)
		w.join("", 100*mib).up = seed%2 == 0
		w.pass(reportEvery)
		w.pass(time.Duration(w.rand.Int64N(int64(reportEvery))))
		m := w.newMover()
		l := m.addListener()
		for done := false; !done; _, done = m.takeUnsent(l) {
			w.step(m)
		}
		if small.received > small.used+mib {
			t.Errorf("seed %d: the new host has received %d MiB, and kept %d", seed, small.received/mib,
				small.used/mib)
		}
		if small.fill() < 0.1 {
			t.Errorf("seed %d: the new host is filled to %.0f %%", seed, 100*small.fill())
		}
	}
}

// Pins on every peer are read only after a change of the policy. A late write with the earlier
// default is still found.
func TestRestingMoverReadsNoPins(t *testing.T) {
	w := newWorld(t, 1, -1)
	for i := range 3 {
		w.join(zoneOf(i), 1000*mib)
	}
	w.upload(w.hosts[0], mib, mib)
	m := w.newMover()
	w.settle(m)
	if w.reads > 0 {
		t.Errorf("a new leader reads %d pages", w.reads)
	}
	w.setCopies(-1, -1)
	w.runFor(m, time.Minute, func() {})
	before := w.reads
	w.runFor(m, 10*time.Minute, func() {})
	if before == 0 || w.reads != before {
		t.Errorf("%d pages are read after the change, and %d at rest", before, w.reads-before)
	}
	current := w.policy
	w.setCopies(2, 2)
	w.upload(w.hosts[0], mib, mib)
	w.policy = current
	if w.AllEverywhere() {
		t.Fatal("the late write is on every peer")
	}
	w.runFor(m, time.Hour, func() {})
	if !w.AllEverywhere() {
		t.Error("the late write keeps its two copies")
	}
}
