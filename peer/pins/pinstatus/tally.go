package pinstatus

import "github.com/underlay/underlay/api"

// Tally counts pins by their state and their reachable copies.
type Tally struct {
	Pins   api.PinCounts
	Copies api.Copies
}

// Add counts a number of pins with one summary. A negative number subtracts pins.
func (t *Tally) Add(s Summary, pins int) {
	t.Pins.Total += pins
	switch s.State() {
	case Failed:
		t.Pins.Failing += pins
	case Fetching, Queued:
		t.Pins.InProgress += pins
	case Unreachable:
		t.Pins.Unreachable += pins
	default:
		t.Pins.Held += pins
		t.Pins.Fewer += pins * min(s.Away, 1)
	}
	if s.BelowMinimum() {
		t.Copies.BelowMinimum += pins
	}
	switch held := s.Held(); {
	case s.Sharded, !s.Pinned:
	case held == 0 && s.Away > 0:
		t.Copies.Away += pins
	case held == 0:
		t.Copies.Incomplete += pins
	case held == 1:
		t.Copies.Single += pins
	}
}
