package raftguard

import (
	"testing"
	"time"
)

// A peer was once started with a wrong clock. Later a snapshot is taken, the cluster goes on, and
// the snapshot is restored. The floor must be above the forgotten terms.
func TestFloorAfterAWrongClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	now := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for _, shift := range []time.Duration{0, time.Second, 2 * time.Hour, year, 290 * year, -year,
		-70 * year} {
		term := termOf(now, 1)
		term = max(term+1, termOf(now.Add(time.Minute+shift), term))
		snapshot := term
		for i := range time.Duration(3) { // restarts with elections
			term = max(term+1, termOf(now.Add((2+i)*time.Minute), term))
		}
		if floor := termOf(now.Add(10*time.Minute), snapshot); floor <= term {
			t.Errorf("clock off by %s: the floor is %d, and term %d was in use", shift, floor, term)
		}
	}
}
