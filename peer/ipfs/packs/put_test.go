package packs

import (
	"slices"
	"testing"

	"github.com/underlay/underlay/internal/disk"
)

// Blocks that are put again in a later generation cost one lookup each, and one write together.
func TestCostOfPuttingAgain(t *testing.T) {
	dir, disks := t.TempDir(), new(disk.Watch)
	s, err := Open(Options{Dir: dir, Volume: disks.Add("packs", dir, disk.Patience)})
	if err != nil {
		t.Fatal(err)
	}
	defer closeStore(t, s)
	all := blocks(t, 1, slices.Repeat([]int{100}, 50)...)
	put(t, s, Kept, all...)
	generation, err := s.NextGeneration()
	if err != nil {
		t.Fatal(err)
	}
	before := disks.Counts()
	put(t, s, Kept, all...)
	after := disks.Counts()
	reads, writes := after.Reads-before.Reads, after.Writes-before.Writes
	if reads > 50 || writes > 1 {
		t.Errorf("%d reads and %d writes of the index; the budgets are 50 and 1", reads, writes)
	}
	for i, b := range all {
		if unused, err := s.UnusedSince(b.Hash, generation); unused || err != nil {
			t.Errorf("block %d: unused: %v, %v", i, unused, err)
		}
	}
}
