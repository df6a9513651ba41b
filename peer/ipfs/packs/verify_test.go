package packs

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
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

// A round ends, and the next one returns to the old packs, although each step brings a new pack.
func TestRoundsEndOnABusyStore(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	old := threePacks(t, s)[5]
	s.verified.Store(0)
	for step, fresh := range blocks(t, 2, 100, 100, 100, 100) {
		if ended := !s.Verified().IsZero(); ended != (step == 3) {
			t.Fatalf("after %d of 3 packs, the round has ended: %t", step, ended)
		}
		if step == 1 {
			at, err := s.find(old.Hash)
			testkit.Must(t, err)
			change(t, s.path(at.pack, at.class), int64(at.offset), []byte{^old.Data[0]})
		}
		_, err := s.VerifyNext(t.Context(), 0, noThrottle)
		testkit.Must(t, err)
		endPack(t, s)
		put(t, s, Kept, fresh)
	}
	if n := s.Stats().Missing; n != 1 {
		t.Errorf("the second round has found %d damaged blocks, want 1", n)
	}
	ended := s.Verified()
	closeStore(t, s)
	if got := openStore(t, dir).Verified(); !got.Equal(ended) {
		t.Errorf("after a restart the last round ended at %s, want %s", got, ended)
	}
}

// An unreadable pack does not hold up the later ones, but its round does not count as whole.
func TestRoundSkipsAnUnreadablePack(t *testing.T) {
	s := openStore(t, t.TempDir())
	threePacks(t, s)
	s.verified.Store(0)
	first := s.path(1, Kept)
	testkit.Must(t, errors.Join(os.Remove(first), os.Symlink(first, first)))
	read := 0
	for step := range 3 {
		_, err := s.VerifyNext(t.Context(), 0, func(context.Context, int) error { read++; return nil })
		if (err != nil) != (step == 0) {
			t.Fatalf("step %d: %v", step, err)
		}
	}
	if read != 40 || !s.Verified().IsZero() {
		t.Errorf("%d of 40 blocks were read, and a whole round ended at %s", read, s.Verified())
	}
}
