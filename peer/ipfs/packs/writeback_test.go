package packs

import (
	"bytes"
	"slices"
	"testing"
)

// Only large kept copies leave the page cache, the oldest first, and all blocks stay readable.
func TestCopiesLeaveThePageCache(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir)
	s.syncing.Store(true) // so that no sync starts in the background
	all := blocks(t, 1, minCopyBytes, writebackBytes, minCopyBytes-1, minCopyBytes, writeBuffer+1,
		minCopyBytes)
	for i, b := range all {
		b.Copy = i != 3
		if err := s.Put([]Class{Kept, Cached}[i/5], b); err != nil {
			t.Fatal(err)
		}
	}
	end := func(i int) int64 {
		at, err := s.find(all[i].Hash)
		if err != nil {
			t.Fatal(err)
		}
		return int64(at.offset + at.length)
	}
	w := s.writers[Kept]
	if w.advised != writebackBytes || w.pack.synced != 0 {
		t.Errorf("%d bytes are being written and %d count as synced, want %d and 0", w.advised,
			w.pack.synced, writebackBytes)
	}
	for _, want := range [][]extent{{{w.pack.number, int64(len(header)), end(1)}},
		{{w.pack.number, end(3), end(4)}}, nil} {
		if got := s.copies.trim(max(0, s.copies.bytes-1)); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	dropPages(s.path(w.pack.number, Kept), 0, end(4)) // some are not on the disk yet
	closeStore(t, s)
	if got := count(t, openStore(t, dir), all); got != len(all) {
		t.Errorf("got %d of %d blocks", got, len(all))
	}
}

func TestReadUsesABufferThatFits(t *testing.T) {
	s, b := openStore(t, t.TempDir()), blocks(t, 1, 100)[0]
	put(t, s, Kept, b)
	for _, size := range []int{99, 100, 101} {
		buffer := make([]byte, size, 200)
		got, err := s.Read(t.Context(), b.Hash, ReadOptions{Buffer: buffer})
		if err != nil || !bytes.Equal(got, b.Data) {
			t.Fatalf("a buffer of %d bytes: got other bytes, %v", size, err)
		}
		if used := &got[0] == &buffer[0]; used != (size >= len(b.Data)) {
			t.Errorf("a buffer of %d bytes: used is %t", size, used)
		}
	}
}
