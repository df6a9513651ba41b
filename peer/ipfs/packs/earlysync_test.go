package packs

import (
	"errors"
	"os"
	"slices"
	"testing"
)

// unsyncedOf returns the bytes that a Sync would have to write, once no sync runs any more.
func unsyncedOf(s *Store) (bytes int64) {
	s.index.users.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.packs {
		bytes += p.end - p.synced
	}
	return bytes
}

// The sync at the end of a large write has little left to do. Small writes and cached blocks start
// no sync.
func TestCostOfTheLastSync(t *testing.T) {
	large := slices.Repeat([]int{writebackBytes / 4}, 4)
	for _, c := range []struct {
		class  Class
		sizes  []int
		synced bool
	}{{Kept, large, true}, {Kept, large[:3], false}, {Cached, large, false}} {
		s := openStore(t, t.TempDir())
		if err := s.Put(c.class, blocks(t, 1, c.sizes...)...); err != nil {
			t.Fatal(err)
		}
		if left := unsyncedOf(s); (left == 0) != c.synced {
			t.Errorf("%+v: %d bytes are not synced", c, left)
		}
	}
}

// If a sync in the background finds that unsynced blocks are lost, the next Sync fails.
func TestSyncReportsALossFromTheBackground(t *testing.T) {
	s, all := openStore(t, t.TempDir()), blocks(t, 1, 100, writebackBytes)
	err := errors.Join(s.Put(Kept, all[0]), os.Remove(s.path(s.firstPack, Kept)), s.Put(Kept, all[1]))
	if err != nil {
		t.Fatal(err)
	}
	s.index.users.Wait()
	if err := s.Sync(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want the missing pack", err)
	}
	put(t, s, Kept, all[0]) // the error is reported once
}
