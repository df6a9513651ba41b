package raftstore

import (
	"errors"
	"os"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// A stored snapshot of entry 10 is replaced by any but an older one.
func TestSnapshotReplacesNoNewerOne(t *testing.T) {
	for name, row := range map[string]struct {
		index   uint64
		damaged bool // the header of the stored one
		want    error
	}{
		"older":                   {9, false, errObsolete},
		"of the same entry":       {10, false, nil},
		"newer":                   {11, false, nil},
		"older than a broken one": {9, true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s, err := OpenSnapshots(dir)
			testkit.Must(t, err)
			sink, err := s.Create(1, row.index, 2, testConfiguration(), 3, nil)
			testkit.Must(t, err)
			kept := writeSnapshot(t, s, 10, []byte("stored"))
			if row.damaged {
				testkit.Must(t, os.Truncate(s.path(kept), 3))
			}
			if err := sink.Close(); !errors.Is(err, row.want) {
				t.Errorf("Close returns %v, want %v", err, row.want)
			}
			if row.want == nil {
				kept = sink.ID()
			}
			list, err := s.List()
			if err != nil || len(list) != 1 || list[0].ID != kept || len(names(t, dir)) != 1 {
				t.Errorf("the store has %v (%v), want only %s", names(t, dir), err, kept)
			}
		})
	}
}
