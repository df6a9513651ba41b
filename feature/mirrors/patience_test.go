package mirrors

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

const never = time.Hour

// stream returns the times of count blocks that follow each other from start on.
func stream(count int, start, gap time.Duration) (arrivals []time.Duration) {
	for i := range count {
		arrivals = append(arrivals, start+time.Duration(i)*gap)
	}
	return arrivals
}

// Only lost blocks are late, and a few of them barely delay their group. The clock is a fake one.
func TestLateSearches(t *testing.T) {
	const ms = time.Millisecond
	for name, row := range map[string]struct {
		living []time.Duration
		lost   int
		stored int // pieces
		within time.Duration
	}{
		"a pause after the first block": {append(stream(99, 300*ms, ms), 8*ms), 0, 0, 400 * ms},
		"a long queue":                  {stream(100, 10*ms, 10*ms), 2, 0, 1050 * ms},
		"a slow line":                   {stream(20, 3000*ms, 3000*ms), 1, 0, 67 * time.Second},
		"a distant origin":              {stream(100, 400*ms, ms), 2, 0, 1400 * ms},
		"most blocks are lost":          {stream(10, 10*ms, ms), 90, 0, searchPatience},
		"an outage":                     {nil, 10, 0, time.Minute},
		"most blocks are stored":        {stream(3, 10*ms, ms), 10, 400, 50 * ms},
		"all others are stored":         {nil, 10, 20, quickRetry},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, began := &Mirrors{bounds: bounds{stallTime: time.Minute}}, time.Now()
				group := m.newSearchGroup(m.initialPatience(new(mirror)))
				for range row.stored {
					group.noteFetched()
				}
				get := group.downloader(func(lateBlock) {})
				arrivals := slices.Concat(row.living, stream(row.lost, never, 0))
				for i, err := range syncs.Parallel(arrivals, func(after time.Duration) error {
					_, err := get(t.Context(), cid.Undef, sendAfter(after))
					return err
				}) {
					if (err != nil) != (arrivals[i] == never) {
						t.Fatalf("the search for a block that takes %s returns %v", arrivals[i], err)
					}
				}
				if took := time.Since(began); took > row.within {
					t.Errorf("the searches take %s, want at most %s", took, row.within)
				}
			})
		})
	}
}

func sendAfter(delay time.Duration) exchange.Sources {
	return exchange.Sources{Outside: func(ctx context.Context, _ cid.Cid) (block.Block, error) {
		syncs.Sleep(ctx, delay)
		return block.NewBlock(nil), ctx.Err()
	}}
}
