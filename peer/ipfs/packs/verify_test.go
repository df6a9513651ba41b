package packs

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"
)

func noThrottle(ctx context.Context, _ int) error { return ctx.Err() }

// threePacks stores 20 blocks in each of three packs. The last pack stays open.
func threePacks(t testing.TB, s *Store) []Block {
	t.Helper()
	all := blocks(t, 1, mixed(60)...)
	for i := 0; i < len(all); i += 20 {
		endPack(t, s)
		put(t, s, Kept, all[i:i+20]...)
	}
	return all
}

func verify(t testing.TB, s *Store) {
	t.Helper()
	var last Progress
	if err := s.Verify(t.Context(), noThrottle, func(p Progress) { last = p }); err != nil {
		t.Fatal(err)
	}
	if last.Checked != last.Total || last.Total == 0 {
		t.Errorf("the check ended at %+v", last)
	}
}

// A check finds damage before any read does: in a pack with a list, in the current pack, where a
// scan skips damaged blocks, and in a lost pack.
func TestVerifyFindsDamage(t *testing.T) {
	s := openStore(t, t.TempDir())
	all := threePacks(t, s)
	verify(t, s)
	if n := s.Stats().Missing; n != 0 {
		t.Fatalf("%d whole blocks are missing", n)
	}
	for _, i := range []int{5, 50, 53} {
		at, err := s.find(all[i].Hash)
		if err != nil {
			t.Fatal(err)
		}
		change(t, s.path(at.pack, at.class), int64(at.offset), []byte{^all[i].Data[0]})
	}
	verify(t, s)
	if n := s.Stats().Missing; n != 3 {
		t.Errorf("%d blocks are missing instead of 3", n)
	}
	put(t, s, Kept, all...)
	first, err := s.find(all[0].Hash)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(s.path(first.pack, first.class)); err != nil {
		t.Fatal(err)
	}
	verify(t, s)
	if n := s.Stats().Missing; n != 19 { // the first pack, without the repaired block
		t.Errorf("%d blocks are missing with a pack", n)
	}
	put(t, s, Kept, all...)
	want(t, s, all, len(all), "after all were put again")
	if n := s.Stats().Missing; n != 0 {
		t.Errorf("%d blocks are missing in the end", n)
	}
	if n := s.Stats().Repaired; n != 3+19 {
		t.Errorf("%d blocks count as repaired", n)
	}
}

// Each pack is checked once in the given time. A restart continues the round.
func TestVerifyNextGoesOn(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := threePacks(t, s)
	packs := len(s.packs)
	if packs < 3 {
		t.Fatalf("%d packs", packs)
	}
	read := 0
	counting := func(context.Context, int) error { read++; return nil }
	for i := range 2 * packs {
		if i == packs/2 {
			closeStore(t, s)
			s = openStore(t, dir)
		}
		if pause, err := s.VerifyNext(t.Context(), 0, counting); pause > 0 || err != nil {
			t.Fatalf("again after %s, %v", pause, err)
		}
	}
	if read != 2*len(all) {
		t.Errorf("%d blocks were read in two rounds", read)
	}
	pause, err := s.VerifyNext(t.Context(), time.Hour, func(context.Context, int) error {
		return errors.New("too early")
	})
	if share := time.Hour / time.Duration(packs); err != nil || pause > share ||
		pause < share-time.Minute {
		t.Errorf("the next of %d packs is due in %s, %v", packs, pause, err)
	}
}
