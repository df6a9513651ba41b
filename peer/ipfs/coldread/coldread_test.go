package coldread

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// allCold is a store in which every block is cold, and has one size.
type allCold struct {
	blockstore.Blockstore
	size    int
	failure error
	gone    bool // the place does not confirm the objects
	hints   int
	puts    int
}

func (s *allCold) ColdSize(multihash.Multihash) (int, bool) { return s.size, true }
func (s *allCold) Hint(all ...multihash.Multihash)          { s.hints += len(all) }
func (s *allCold) IsLeaf(cid.Cid) bool                      { return true }
func (s *allCold) Keep(multihash.Multihash) (bool, error)   { return true, nil }
func (s *allCold) Unconfirmed(multihash.Multihash) bool     { return s.gone }
func (s *allCold) Put(context.Context, block.Block) error   { s.puts++; return nil }

func (s *allCold) Get(context.Context, cid.Cid) (block.Block, error) { return nil, s.failure }

func (s *allCold) ConfirmedSize(multihash.Multihash) (int, bool) { return s.size, !s.gone }

func numbered(i int) cid.Cid { return block.NewBlock([]byte(strconv.Itoa(i))).Cid() }

func TestOnlySmallBlocksOfAnonymousVisitorsAreLimited(t *testing.T) {
	const reads = 3 * smallPerSecond
	visitor := blocks.ForVisitor(context.Background())
	for _, row := range []struct {
		name  string
		ctx   context.Context
		size  int
		hints int
		takes time.Duration
	}{
		{"anonymous", visitor, smallBytes - 1, smallPerSecond, 2 * time.Second},
		{"large blocks", visitor, smallBytes, reads, 0},
		{"with a key", blocks.Identified(visitor), 1, reads, 0},
		{"member", blocks.CacheOnly(context.Background()), 1, reads, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			below, began := &allCold{size: row.size}, time.Now()
			r := New(below, nil)
			for i := range reads {
				r.Hint(row.ctx, numbered(i))
			}
			for i := range reads {
				_, err := r.Store(below, nil).Get(row.ctx, numbered(i))
				testkit.Must(t, err)
			}
			if took := time.Since(began).Round(time.Millisecond); below.hints != row.hints ||
				took != row.takes {
				t.Errorf("%s: got %d hints and %s, want %d and %s", row.name, below.hints, took, row.hints,
					row.takes)
			}
		})
	}
}

func TestAFloodOfVisitorsIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := New(nil, nil), time.Now()
		var visitors sync.WaitGroup
		var refused atomic.Int64
		for range 20 * smallPerSecond {
			visitors.Go(func() {
				if errors.Is(r.Admit(blocks.ForVisitor(t.Context()), 1), packs.ErrCannotRead) {
					refused.Add(1)
				}
			})
		}
		visitors.Wait()
		if took := time.Since(began); took > maxWait || refused.Load() > 10*smallPerSecond {
			t.Errorf("%d visitors were refused, and the last one waited for %s", refused.Load(), took)
		}
	})
}

func TestOnlyVisitorsAskTheMembers(t *testing.T) {
	b := block.NewBlock([]byte("from a member"))
	for ctx, wantPuts := range map[context.Context]int{t.Context(): 0,
		blocks.CacheOnly(t.Context()): 0, blocks.ForVisitor(t.Context()): 1} {
		below := &allCold{failure: packs.ErrCannotRead}
		store := New(below, nil).Store(below, func(context.Context, cid.Cid) block.Block { return b })
		if _, err := store.Get(ctx, b.Cid()); below.puts != wantPuts ||
			errors.Is(err, packs.ErrCannotRead) != (wantPuts == 0) {
			t.Errorf("got %v and %d puts, want %d", err, below.puts, wantPuts)
		}
	}
}

func (*allCold) CheckSuspect(context.Context, multihash.Multihash) error { return nil }
