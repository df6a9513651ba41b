package packs

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// onDisk reports whether a pack in a directory has the beginning of a block.
func onDisk(t *testing.T, dir string, b Block) bool {
	for _, name := range files(t, dir, packSuffix) {
		data, err := os.ReadFile(name)
		testkit.Must(t, err)
		if bytes.Contains(data, b.Data[:16]) {
			return true
		}
	}
	return false
}

func TestEraseLeavesNoBytesOnTheDisk(t *testing.T) {
	all := blocks(t, 1, 40, testBlock, testBlock, testBlock)
	bad, good := all[0], all[1:]
	sealed := func(d *coldDisk) { put(d.t, d.Store, Kept, all...); endPack(d.t, d.Store) }
	for name, store := range map[string]func(*coldDisk){
		"open":   func(d *coldDisk) { put(d.t, d.Store, Kept, all...) },
		"sealed": sealed,
		"cached": func(d *coldDisk) { put(d.t, d.Store, Cached, all...) },
		"uploaded": func(d *coldDisk) {
			sealed(d)
			testkit.Must(d.t, d.tryRound(false))
			testkit.Must(d.t, d.repeat(d.uploadNext))
		},
		"cold and cached": func(d *coldDisk) {
			sealed(d)
			d.chill()
			_, err := d.Read(d.t.Context(), bad.Hash, ReadOptions{Class: Cached, CacheCold: true})
			testkit.Must(d.t, err)
		},
		"torn": func(d *coldDisk) {
			put(d.t, d.Store, Kept, good...)
			endPack(d.t, d.Store)
			file, err := os.OpenFile(files(d.t, d.dir, packSuffix)[0], os.O_WRONLY|os.O_APPEND, 0)
			testkit.Must(d.t, err)
			defer file.Close()
			_, err = file.Write(append(sectionHead(bad.Codec, bad.Hash, len(bad.Data)), bad.Data[:20]...))
			testkit.Must(d.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := withBucket(t)
			store(d)
			d.sweepAllBut(good...)
			objects := len(d.objects("packs"))
			if !onDisk(t, d.dir, bad) {
				t.Fatal("the bytes are gone before the erasure")
			}
			for _, rewritten := range []int{1, 0} {
				done, err := d.Erase(t.Context())
				if err != nil || done.Rewritten != rewritten || onDisk(t, d.dir, bad) ||
					done.ColdUntil.IsZero() != (objects == 0) {
					t.Errorf("got %+v, %v; want %d rewritten packs, and no bytes", done, err, rewritten)
				}
			}
			d.restart()
			want(t, d.Store, good, len(good), "after the erasure")
		})
	}
}

// A snapshot of the disk needs the object of an erased pack.
func TestEraseRetiresAnObjectAsUsual(t *testing.T) {
	d := withDirectory(t)
	all := blocks(t, 1, 40, testBlock, testBlock, testBlock)
	put(t, d.Store, Kept, all...)
	endPack(t, d.Store)
	testkit.Must(t, d.tryRound(false))
	testkit.Must(t, d.repeat(d.uploadNext))
	d.sweepAllBut(all[1:]...)
	done, err := d.Erase(t.Context())
	if err != nil || time.Until(done.ColdUntil) < RetiredRounds*time.Hour {
		t.Fatalf("got %+v, %v; want a time after eight days", done, err)
	}
	d.cold.delay, d.cold.quiet = 3, 3
	for round, objects := range []int{1, 1, 1, 0} {
		if d.rounds(1); d.status().Packs != objects {
			t.Fatalf("round %d: %d objects, want %d", round, d.status().Packs, objects)
		}
	}
	want(t, d.Store, all, len(all)-1, "after the deletion")
}

// Recovery looks for old copies only in small and wasteful packs. This one is neither.
func TestEraseSurvivesPowerCuts(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, slices.Repeat([]int{20}, maxListBytes/2/(usualItem-1))...)
	put(t, s, Kept, all...)
	endPack(t, s)
	testkit.Must(t, errors.Join(s.Sync(), s.Delete(all[0].Hash)))
	steps := 0
	s.opts.step = func() {
		if steps++; steps != 10 && steps <= len(all)+1 { // early in the move, and all steps after it
			return
		}
		after := filepath.Join(t.TempDir(), "after")
		testkit.Must(t, errors.Join(s.syncIndex(), copyFiles(after, dir)))
		for _, p := range s.packs {
			testkit.Must(t, os.Truncate(filepath.Join(after, packName(p.number, p.class)), p.synced))
		}
		again := openStore(t, after)
		want(t, again, all[1:], len(all)-1, "after a power cut")
		closeStore(t, again)
	}
	done, err := s.Erase(t.Context())
	if s.opts.step = nil; err != nil || done.Rewritten != 1 || steps < 10 {
		t.Errorf("got %+v, %v after %d steps", done, err, steps)
	}
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

// An erasure that fills the disk keeps all blocks, frees what it has written, and can be repeated.
func TestEraseOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	all := blocks(t, 1, 40, 1000, 1000, 1000)
	put(t, s, Kept, all...)
	testkit.Must(t, s.Delete(all[0].Hash))
	s.opts.step = func() {
		if w := s.writers[Kept]; w != nil {
			w.buffer.Reset(fullDisk{})
		}
	}
	if _, err := s.Erase(t.Context()); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want a full disk", err)
	}
	if packs := files(t, dir, packSuffix); len(packs) != 1 {
		t.Errorf("the packs are %q, want only the first", packs)
	}
	want(t, s, all, len(all)-1, "on the full disk")
	s.opts.step = nil
	if _, err := s.Erase(t.Context()); err != nil || onDisk(t, dir, all[0]) {
		t.Errorf("with space: %v, or the bytes are left", err)
	}
	want(t, s, all, len(all)-1, "after the erasure")
}

// An erasure waits for a running upload of its pack, and lets no other one begin.
func TestEraseWaitsForAnUpload(t *testing.T) {
	d := withDirectory(t)
	all := blocks(t, 1, 40, testBlock, testBlock, testBlock)
	put(t, d.Store, Kept, all...)
	endPack(t, d.Store)
	d.sweepAllBut(all[1:]...)
	p, result := d.reserveUpload(), make(chan error, 1)
	go func() {
		_, err := d.Erase(t.Context())
		result <- err
	}()
	testkit.Eventually(t, time.Minute, "the erasure has begun",
		func() bool { return d.checkLocked(func() bool { return p.emptying > 0 }) })
	if !onDisk(t, d.dir, all[0]) {
		t.Error("the pack has gone during its upload")
	}
	if d.release(p); d.reserveUpload() == p {
		t.Fatal("another upload has taken the pack")
	}
	if err := <-result; err != nil || onDisk(t, d.dir, all[0]) {
		t.Errorf("after the upload: %v, or the bytes are left", err)
	}
}
