package mover

import (
	"fmt"
	"testing"
	"time"
)

// sizes are those of nine hosts in MiB, three in each zone.
func sizes(w *world) (all []uint64) {
	for range 9 {
		all = append(all, uint64(500+w.rand.IntN(1500)))
	}
	return all
}

func zoneOf(i int) string { return fmt.Sprint("zone ", i%3) }

// fillTo uploads through the first host until so many bytes are stored, or several uploads in a row
// are refused. It returns the bytes of one copy.
func (w *world) fillTo(m *Mover, most uint64) (stored uint64) {
	for refused := 0; stored < most && refused < 5; {
		size := uint64(1+w.rand.IntN(8<<10)) << 10
		if w.upload(w.hosts[0], size, size) {
			stored += size
			refused = 0
		} else {
			refused++
		}
		w.fetching = false // it has all its copies, unless the mover says otherwise
		w.pass(50 * time.Millisecond)
		if m != nil {
			w.step(m)
		}
	}
	return stored
}

// Unequal disks fill through one host, without any transfer.
func TestRoomIsUsable(t *testing.T) {
	for seed := range uint64(4) {
		w := newWorld(t, seed, 2)
		var total uint64
		zones := make(map[string]uint64)
		for i, size := range sizes(w) {
			w.join(zoneOf(i), size*mib)
			total += size * mib
		}
		stored := w.fillTo(nil, total*45/100)
		poorlySpread := 0
		for _, e := range w.pins {
			clear(zones)
			for _, id := range e.Pin.Allocations {
				zones[w.host(id).zone]++
			}
			if len(zones) < 2 {
				poorlySpread++
			}
		}
		t.Logf("stored %.2f, spread %.2f, crowded %d", float64(2*stored)/float64(total), w.spread(),
			poorlySpread)
		if stored < total*45/100 || poorlySpread > 0 {
			t.Errorf("seed %d: %d of %d bytes are stored twice, %d pins in one zone", seed, stored, total,
				poorlySpread)
		}
	}
}

// A cluster grows from three hosts to nine and shrinks to four. The disks end level, and little
// more than the necessary bytes move.
func TestGrowAndShrink(t *testing.T) {
	for seed := range uint64(4) {
		w := newWorld(t, seed, 2)
		m, all := w.newMover(), sizes(w)
		all[3] = min(all[3], 900) // otherwise its zone has more than half of the free space at the end
		for i := range 3 {
			w.join(zoneOf(i), 1000*mib)
		}
		w.fillTo(nil, 1000*mib)
		change := func(what string, do func()) {
			before, moved := make(map[*host]uint64), w.received()
			do()
			for _, h := range w.hosts {
				before[h] = h.used
			}
			w.settle(m)
			var needed uint64
			for _, h := range w.hosts {
				needed += h.used - min(h.used, before[h])
			}
			moved = w.received() - moved
			t.Logf("%s: spread %.3f, moved %.2f", what, w.spread(), float64(moved)/float64(needed))
			if w.spread() > 0.1 || float64(moved) > 1.3*float64(needed) {
				t.Errorf("seed %d, %s: the fill differs by %.2f; %d bytes have moved for %d", seed, what,
					w.spread(), moved, needed)
			}
		}
		change("growing", func() {
			for i := 3; i < 9; i++ {
				w.join(zoneOf(i), all[i]*mib)
			}
		})
		change("shrinking", func() {
			for _, h := range w.hosts[4:] {
				h.draining = true
			}
		})
		for _, d := range m.Status().Drains {
			if !d.Done {
				t.Errorf("seed %d: a drain has not ended: %+v", seed, d)
			}
		}
	}
}
