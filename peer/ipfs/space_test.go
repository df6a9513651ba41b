package ipfs

import "testing"

func TestGainsOfFreeSpace(t *testing.T) {
	var w freeSpaceWatch
	for _, step := range []struct {
		what       string
		removed    uint64
		free, kept int64 // MiB
		gain       bool
	}{
		{"the start", 0, 100, 0, true},
		{"pins fill the disk", 0, 0, 100, false},
		{"pins are removed", 3, 0, 100, true},
		{"their blocks are freed later", 3, 60, 40, true},
		{"a large pin does not fit", 3, 0, 100, false},
		{"its blocks are freed", 3, 60, 40, false},
		{"a log file is rotated", 3, 61, 40, false},
		{"the large pin fails again", 3, 0, 101, false},
		{"the disk is enlarged", 3, 50, 101, true},
	} {
		if gain := w.note(step.removed, step.free<<20, step.kept<<20); gain != step.gain {
			t.Errorf("%s: gain is %t, want %t", step.what, gain, step.gain)
		}
	}
}
