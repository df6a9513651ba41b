package mover

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/test/testkit"
)

// Under random schedules of joins, drains, full disks, outages and changes of leader, no move
// leaves fewer real copies than the minimum (world.Commit checks that). Once the members stay as
// they are, the mover comes to rest with every pin as it should be. The name of a subtest is its
// seed.
func TestSimulation(t *testing.T) {
	for seed := range testkit.Scaled(80, 10_000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulate(t, uint64(seed)) })
	}
}

// chaos is a world with its leaders.
type chaos struct {
	*world
	zones           int
	leader, deposed *Mover
}

func simulate(t *testing.T, seed uint64) {
	c := &chaos{world: newWorld(t, seed, 2)}
	c.zones = 1 + c.rand.IntN(3)
	c.leader = c.newMover()
	for range 3 + c.rand.IntN(3) {
		c.joinAny()
	}
	c.changeCopies()
	for range 20 {
		c.uploadAny()
	}
	c.failing = true
	c.meddle = c.touchPin
	for range 25 {
		c.event()
		for range c.rand.IntN(8) {
			c.step(c.leader)
			if c.deposed != nil && c.rand.IntN(2) == 0 {
				c.step(c.deposed)
			}
		}
	}
	c.heal()
	c.settle(c.leader)
	c.checkPins()
	commits := c.commits
	c.settle(c.newMover())
	if c.commits != commits {
		t.Errorf("a new leader has made %d more commits", c.commits-commits)
	}
}

func (c *chaos) joinAny() {
	h := c.join(fmt.Sprint("zone ", c.rand.IntN(c.zones)), uint64(100+c.rand.IntN(400))*mib)
	h.failsQueries = c.rand.IntN(8) == 0
}

func (c *chaos) anyHost() *host { return c.hosts[c.rand.IntN(len(c.hosts))] }

// uploadAny stores a pin whose size the pinset knows, does not know, or underestimates. Half of the
// pins share blocks with an earlier one, and half of those are its next version.
func (c *chaos) uploadAny() {
	parts := content{{uint64(1+c.rand.IntN(8<<10)) << 10}}
	var previous pinset.Entry
	if len(c.pins) > 0 && c.rand.IntN(2) == 0 {
		earlier := c.pins[c.rand.IntN(len(c.pins))]
		parts[0].size >>= c.rand.IntN(8)
		parts = append(parts, c.contents[earlier.Cid]...)
		if c.rand.IntN(2) == 0 {
			previous = earlier
		}
	}
	size := parts.size()
	c.store(c.anyHost(), parts, []uint64{size, size, size, 0, 1}[c.rand.IntN(5)], previous)
}

func (c *chaos) changeCopies() {
	copies := [][2]int{{1, 1}, {2, 2}, {2, 2}, {2, 3}, {3, 3}, {-1, -1}}[c.rand.IntN(6)]
	c.setCopies(copies[0], copies[1])
}

// touchPin sometimes changes a pin as a request would.
func (c *chaos) touchPin() {
	if len(c.pins) > 0 && c.rand.IntN(3) == 0 {
		c.index++
		c.pins[c.rand.IntN(len(c.pins))].Revision = c.index
	}
}

func (c *chaos) event() {
	h := c.anyHost()
	c.fetching = true
	switch c.rand.IntN(12) {
	case 0:
		c.joinAny()
	case 1:
		h.draining = !h.draining
	case 2, 3:
		h.up = !h.up
	case 4: // other files fill its disk, or are deleted
		h.size = max(mib, h.used+uint64(c.rand.IntN(2)*200*mib))
		if c.rand.IntN(2) == 0 {
			h.sendReport(c.now)
		}
	case 5:
		c.deposed, c.leader = c.leader, c.newMover()
	case 6:
		c.changeCopies()
	case 7:
		c.pass(time.Duration(c.rand.IntN(40)) * time.Second)
	case 8:
		if len(c.hosts) > 1 {
			c.remove(h) // with its disk
		}
	case 9:
		if len(c.pins) > 0 {
			c.unpin(c.rand.IntN(len(c.pins)))
		}
	default:
		c.uploadAny()
	}
}

// heal ends the faults, and makes sure that three hosts can take everything.
func (c *chaos) heal() {
	c.failing, c.meddle = false, nil
	for _, h := range c.hosts {
		h.up = true
	}
	for i := range 3 {
		c.join(fmt.Sprint("zone ", i%c.zones), 1000*mib)
	}
}

// checkPins checks the pins that have survived the losses of disks.
func (w *world) checkPins() {
	want := w.policy.Rules.Default
	for _, e := range w.pins {
		pin, copies := placement.PinOf(e), w.realCopies(e.Pin)
		switch {
		case pin.Min != want.Min || pin.Max != want.Max:
			w.t.Errorf("a pin has %d to %d copies, want %v", pin.Min, pin.Max, want)
		case copies == 0 || e.Pin.IsPinEverywhere():
		case copies < pin.Min || copies > pin.Max || copies != len(pin.Holders):
			w.t.Errorf("%d of the holders %q have a pin, want %v", copies, pin.Holders, want)
		case placement.PoorlySpread(pin, w.cluster()):
			w.t.Errorf("the holders %q share a zone", pin.Holders)
		case slices.ContainsFunc(w.hosts, func(h *host) bool { return h.draining && w.holds(h, e.Cid) }):
			w.t.Errorf("one of the holders %q is draining", pin.Holders)
		}
	}
}
