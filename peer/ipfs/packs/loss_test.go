package packs

import (
	"errors"
	"os"
	"testing"
)

// Each listed loss costs a scan of the index, during which the store is locked.
func TestManyLostPacksAreOneLoss(t *testing.T) {
	dir := t.TempDir()
	s, all := openStore(t, dir), blocks(t, 1, 500, 500, 500, 500)
	for _, b := range all {
		put(t, s, Kept, b)
		endPack(t, s)
	}
	names := files(t, dir, packSuffix)
	err := errors.Join(os.Remove(names[0]), os.Remove(names[1]), os.Truncate(names[2], 200),
		s.FindLost())
	if n, stats := s.Losses().Listed, s.Stats(); err != nil || n != 1 || stats.Missing != 3 {
		t.Errorf("%d losses of %d blocks, %v", n, stats.Missing, err)
	}
	want(t, s, all, 1, "after the loss")
}
