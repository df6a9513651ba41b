package packs

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"
)

// betweenSteps is a context that calls a function whenever a step of work looks at it.
type betweenSteps struct {
	context.Context
	do func()
}

func (s betweenSteps) Err() error { s.do(); return s.Context.Err() }

// A rebuilt index has the removed blocks of a pack again. It must not keep them without the pack,
// because a pin would then take them for stored.
func TestIndexIsRebuiltWhileAPackIsEmptied(t *testing.T) {
	for name, class := range map[string]Class{"compaction": Kept, "eviction": Cached} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, t.TempDir())
			all := blocks(t, 1, slices.Repeat([]int{100}, 2*stepBlocks)...)
			put(t, s, class, all...)
			endPack(t, s)
			for _, b := range all[:stepBlocks] {
				if err := s.Delete(b.Hash); err != nil {
					t.Fatal(err)
				}
			}
			steps := 0
			ctx := betweenSteps{t.Context(), func() {
				if steps++; steps == 2 {
					s.index.damaged.Store(true)
					_, _ = s.find(all[0].Hash) // rebuilds it
				}
			}}
			_, errKept := s.Reclaim(ctx, SweptWaste)
			_, errCached := s.Evict(ctx, math.MaxInt64)
			if err := errors.Join(errKept, errCached); !errors.Is(err, errRebuilt) {
				t.Errorf("got %v, want %v", err, errRebuilt)
			}
			for _, b := range all[:stepBlocks] {
				_, errSize := s.Size(Cached, b.Hash)
				if _, err := s.Get(Cached, b.Hash); errSize == nil && err != nil {
					t.Fatalf("the index has a block that cannot be read: %v", err)
				}
			}
		})
	}
}
