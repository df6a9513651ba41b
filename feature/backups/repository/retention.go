package repository

import (
	"math"
	"slices"
)

// Retention says which snapshots a prune keeps. It always keeps the latest one, and the best one.
// That is the last complete one, or else the last one with the fewest flaws. It keeps an
// unreadable snapshot until a later one is complete, because the wrong bytes may be a proxy's.
type Retention struct {
	Last int // the latest snapshots
	// Daily and Monthly keep the best snapshot of each of the latest days and months that have any,
	// in UTC.
	Daily, Monthly int
	AlsoKeep       []string // IDs
	// Expected is the ID of a snapshot without which the prune refuses; empty: none.
	Expected string
}

// idsToKeep returns the IDs to keep of snapshots that are sorted by age, the oldest first.
func (r Retention) idsToKeep(all []Snapshot) map[string]bool {
	kept := make(map[string]bool)
	for _, id := range r.AlsoKeep {
		kept[id] = true
	}
	for _, s := range all[max(0, len(all)-max(1, r.Last)):] {
		kept[s.ID] = true
	}
	for _, s := range slices.Backward(all) {
		if s.Complete {
			break
		}
		if s.Error != "" {
			kept[s.ID] = true
		}
	}
	// The time's layout names the period. The empty one is all of time.
	for layout, count := range map[string]int{"": 1, "2006-01-02": r.Daily, "2006-01": r.Monthly} {
		chosen := make(map[string]Snapshot)
		for _, s := range slices.Backward(all) {
			period := s.Taken.UTC().Format(layout)
			later, found := chosen[period]
			if found && s.isBetter(later) || !found && len(chosen) < count {
				chosen[period] = s
			}
		}
		for _, s := range chosen {
			kept[s.ID] = true
		}
	}
	return kept
}

func (s Snapshot) isBetter(later Snapshot) bool {
	return !later.Complete && (s.Complete || s.flaws() < later.flaws())
}

// flaws measures roughly how much a restore would miss.
func (s Snapshot) flaws() int {
	if s.Error != "" || s.Suspect() {
		return math.MaxInt
	}
	return s.Lacking + s.Damaged
}
