package mover

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

// series is a kind of content: a folder of 20 files, which is pinned again after each change.
type series struct {
	name    string
	named   bool // each pin is a version of the one before
	changed int  // files from pin to pin
}

func allSeries() []series {
	return []series{{"versions", true, 1}, {"rewritten versions", true, 20}, {"snapshots", false, 1}}
}

// storeSeries stores so many pins of one folder, and reports whether all were acknowledged.
func (w *world) storeSeries(s series, size uint64, pins int) bool {
	files := make(content, 20)
	for i := range files {
		files[i] = &part{size / 20}
	}
	via := w.hosts[w.rand.IntN(len(w.hosts))]
	var previous pinset.Entry
	for range pins {
		files = slices.Clone(files)
		for i := range s.changed {
			files[i] = &part{size / 20}
		}
		stored := w.store(via, files, size, previous)
		if !stored.Cid.Defined() {
			return false
		}
		if s.named {
			previous = stored
		}
	}
	w.pass(reportEvery)
	return true
}

// outcome describes how the mover has reacted to a change.
type outcome struct {
	// moved is the bytes that the hosts have received. necessary is the bytes of the distinct blocks
	// that each host has at rest, and did not have before: no mover reaches that state with less.
	moved, necessary uint64
	// fillError is the largest difference between a host's reported and real fill, at rest or when a
	// round of balancing begins.
	fillError float64
}

// react makes a change, and runs a mover until it rests.
func (w *world) react(m *Mover, change func()) (o outcome) {
	change()
	w.fetching = true
	var gains []func() uint64
	for _, h := range w.hosts {
		gains = append(gains, h.gains())
	}
	compare := func() {
		for _, h := range w.hosts {
			if !h.draining {
				reported := float64(h.report.Used) / float64(h.size)
				o.fillError = max(o.fillError, math.Abs(reported-h.fill()))
			}
		}
	}
	w.onRound = func() {
		if m.schedule.stage != stageCopies {
			compare()
		}
	}
	before := w.received()
	w.settle(m)
	compare()
	o.moved = w.received() - before
	for _, gained := range gains {
		o.necessary += gained()
	}
	return o
}

// inflation returns the stored bytes, as a multiple of those that the copies need at least.
func (w *world) inflation() float64 {
	var all []content
	for _, e := range w.pins {
		all = append(all, w.contents[e.Cid])
	}
	var stored uint64
	for _, h := range w.hosts {
		stored += h.used
	}
	return float64(stored) / float64(
		new(host).missingBytes(all...)) / float64(w.policy.Rules.Default.Max)
}

// A cluster with pins that share blocks grows, changes its number of copies, drains a host and
// loses one. Its hosts take up to half a minute to measure what they have freed. Each time the
// mover comes to rest within 1.3 times the necessary bytes, and acts on figures that are within
// five points of the truth. The name of a subtest ends with its seed.
func TestSharedBlocks(t *testing.T) {
	for _, s := range allSeries() {
		for seed := range testkit.Scaled(2, 100) {
			t.Run(fmt.Sprint(s.name, " ", seed), func(t *testing.T) { liveWith(t, s, uint64(seed)) })
		}
	}
}

func liveWith(t *testing.T, s series, seed uint64) {
	w := newWorld(t, seed, 2)
	zones := []int{1, 3}[seed%2]
	join := func(n int) {
		for range n {
			h := w.join(zoneOf(len(w.hosts)%zones), uint64(1000+w.rand.IntN(500))*mib)
			h.walkEvery = time.Duration(5+w.rand.IntN(25)) * time.Second
		}
	}
	join(3)
	for w.hosts[0].fill() < 0.5 {
		pins := 2 + w.rand.IntN(10)
		size := uint64(10+w.rand.IntN(60)) * mib * 20 / uint64(20+(pins-1)*s.changed)
		w.storeSeries(s, size, pins)
		w.upload(w.hosts[0], size/4, size/4)
	}
	m := w.newMover()
	w.settle(m)
	var all outcome
	for _, change := range []struct {
		name string
		do   func()
	}{
		{"growing", func() { join(3) }},
		{"more copies", func() { w.setCopies(3, 3) }},
		{"fewer copies", func() { w.setCopies(2, 2) }},
		{"a drain", func() { w.hosts[0].draining = true }},
		{"a loss", func() { w.remove(w.hosts[1]) }},
	} {
		o := w.react(m, change.do)
		t.Logf("%s: moved %d MiB for %d, error of fill %.3f, spread %.3f, inflation %.2f", change.name,
			o.moved/mib, o.necessary/mib, o.fillError, w.spread(), w.inflation())
		all = outcome{all.moved + o.moved, all.necessary + o.necessary, max(all.fillError, o.fillError)}
		if s.named && w.inflation() > 1.1 {
			t.Errorf("%s: scattered versions take %.2f times their space", change.name, w.inflation())
		}
		w.checkPins()
	}
	ratio := float64(all.moved) / float64(all.necessary)
	t.Logf("in all: ratio %.3f, error of fill %.3f", ratio, all.fillError)
	if ratio > 1.3 || all.fillError > 0.05 {
		t.Errorf("%.2f times the necessary bytes have moved, and a fill was wrong by %.0f points", ratio,
			100*all.fillError)
	}
}

// All pins of a folder fit on a host together, but no two of them would by their sizes.
func TestSpaceForMissingBlocksIsEnough(t *testing.T) {
	for name, change := range map[string]func(*world){
		"a loss":      func(w *world) { w.remove(w.hosts[0]) },
		"a drain":     func(w *world) { w.hosts[0].draining = true },
		"more copies": func(w *world) { w.setCopies(3, 3) },
		"zones":       func(w *world) { w.hosts[2].zone = "other" },
	} {
		for _, s := range []series{{"versions", true, 1}, {"snapshots", false, 1}} {
			t.Run(name+" with "+s.name, func(t *testing.T) {
				w := newWorld(t, 1, 2)
				w.join("", 200*mib)
				w.join("", 200*mib)
				if !w.storeSeries(s, 120*mib, 6) {
					t.Fatal("a pin is refused")
				}
				w.join("", 200*mib)
				change(w)
				m := w.newMover()
				w.runFor(m, 2*time.Minute, func() {
					if got := m.Status(); got != nil && (got.Unplaced > 0 ||
						len(got.Drains) > 0 && got.Drains[0].NoRoom > 0) {
						t.Fatalf("the status reports a lack of room: %+v", got)
					}
				})
				w.checkPins()
			})
		}
	}
}

// Content that does not fit is reported, and fills no disk in vain.
func TestNoSpaceIsReported(t *testing.T) {
	for _, s := range allSeries() {
		w := newWorld(t, 1, 2)
		w.join("", 900*mib)
		w.join("", 900*mib)
		w.storeSeries(s, 120*mib, 6)
		small := w.join("", 100*mib)
		w.hosts[0].draining = true
		m := w.newMover()
		w.settle(m)
		drain := m.Status().Drains[0]
		if drain.NoRoom != 6 || drain.Bytes > w.hosts[0].used || len(small.full) > 0 {
			t.Errorf("%s: the drain is %+v, and %d pins were tried", s.name, drain, len(small.full))
		}
	}
}

// A rebalance on request does not take the sizes of pins for the use of a disk.
func TestRebalanceLeavesLevelDisksAlone(t *testing.T) {
	w := newWorld(t, 1, 1)
	w.join("", 1000*mib)
	w.storeSeries(series{"snapshots", false, 1}, 100*mib, 4)
	w.hosts[0].draining = true
	other := w.join("", 1000*mib)
	for range 23 {
		w.upload(other, 5*mib, 5*mib)
	}
	w.hosts[0].draining = false
	w.pass(reportEvery)
	m := w.newMover()
	l := m.addListener()
	for done := false; !done && w.received() == 0; _, done = m.takeUnsent(l) {
		w.step(m)
	}
	if w.received() > 0 {
		t.Errorf("%d MiB have moved, and the disks differ by %.2f", w.received()/mib, w.spread())
	}
}
