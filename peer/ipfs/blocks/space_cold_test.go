package blocks

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// openCold returns a store with a directory as its place. mayUpload is the answer to each round.
func openCold(t *testing.T, limits Limits, mayUpload error) *Store {
	return openColdIn(t, cold.Options{Place: t.TempDir()}, limits, mayUpload)
}

func openColdIn(t *testing.T, place cold.Options, limits Limits, mayUpload error) *Store {
	s, err := Open(Options{Repo: t.TempDir(), Limits: limits,
		Cold: &packs.ColdOptions{Place: cold.New(place), Round: time.Minute}})
	testkit.Must(t, err)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		s.Tier().Serve(ctx, packs.ColdHooks{MayUpload: func(context.Context) error { return mayUpload },
			Owner: func(context.Context) (string, string) { return "cluster", "peer" }})
	})
	t.Cleanup(func() { stop(); running.Wait(); _ = s.Close() })
	testkit.Eventually(t, time.Minute, "the first round", func() bool {
		status := s.Tier().Status()
		return status.Failure != nil || s.Tier().UsesPlace()
	})
	return s
}

// fill stores blocks until one is refused, and returns their bytes.
func fill(t *testing.T, s *Store) (bytes int64, err error) {
	const size = 256 << 10
	for i := 0; ; i++ {
		key, data := content(t, byte(i), size+i)
		if err := s.Put(t.Context(), key, data); err != nil {
			return bytes, err
		}
		bytes += size
	}
}

func TestThePlaceBoundsAStoreWithColdPacks(t *testing.T) {
	const disk, place = 16 << 20, 48 << 20
	s := openCold(t, Limits{Max: disk, Cold: place}, nil)
	bytes, err := fill(t, s)
	if !errors.Is(err, ErrFull) || !strings.Contains(err.Error(), "storage.cold_max") ||
		bytes < place-1<<20 || bytes > place || s.Stats().Used() > disk {
		t.Fatalf("after %d bytes, with %+v: %v", bytes, s.Stats(), err)
	}
	if short, err := s.Shortage(); err != nil || !short.Full {
		t.Errorf("%+v, %v", short, err)
	}
	next, err := s.NextGeneration()
	testkit.Must(t, err)
	all := packs.Garbage{Before: next, Spared: func(multihash.Multihash) bool { return false }}
	freed, err := s.Free(t.Context(), all, place)
	free, _ := s.FreeSpace()
	if err != nil || freed < place-disk || free < place-disk {
		t.Errorf("a collection has freed %d bytes, and %d are free: %v", freed, free, err)
	}
}

func TestTheDiskBoundsAStoreThatMayNotUpload(t *testing.T) {
	const disk = 8 << 20
	s := openCold(t, Limits{Max: disk, Cold: 1 << 40}, errors.New("not yet"))
	free, _ := s.FreeSpace()
	if _, ok := s.Capacity(); free > disk || ok {
		t.Errorf("%d bytes are free, and the place counts: %v", free, ok)
	}
	if _, err := fill(t, s); !errors.Is(err, ErrFull) || !strings.Contains(err.Error(), "status") {
		t.Error(err)
	}
}
