package exchange

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// coldBytes is the size from which the blocks of a slowPlace are cold.
const coldBytes = 2000

// slowPlace is a store whose large blocks are cold, in virtual time.
type slowPlace struct {
	blockstore.Blockstore
	delay time.Duration
	fails bool
	reads atomic.Int64
}

func (p *slowPlace) Get(ctx context.Context, c cid.Cid) (block.Block, error) {
	b, err := p.Blockstore.Get(ctx, c)
	if err != nil || len(b.RawData()) < coldBytes {
		return b, err
	}
	if blocks.RefusesCold(ctx) {
		return nil, packs.ErrCold
	}
	p.reads.Add(1)
	if !syncs.Sleep(ctx, p.delay) {
		return nil, ctx.Err()
	}
	if p.fails {
		return nil, packs.ErrCannotRead
	}
	return b, nil
}

func (n *node) usePlace(p *slowPlace) *slowPlace {
	p.Blockstore, n.server.blocks = n.store, p
	return p
}

func TestColdBlocksAreReadTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, list := newSimulatedCluster(t, 2), makeBlocks(2*window, 100<<10)
		place := nodes[1].usePlace(&slowPlace{delay: 2 * time.Second})
		nodes[1].put(t, list...)
		began, got := time.Now(), 0
		all, err := nodes[0].GetBlocks(t.Context(), cidsOf(list))
		testkit.Must(t, err)
		for range all {
			got++
		}
		if took := time.Since(began); got != len(list) || took > 3*place.delay ||
			place.reads.Load() != int64(got) || nodes[0].bitswap.count() > 0 {
			t.Errorf("got %d of %d blocks in %s, with %d reads and %d searches", got, len(list), took,
				place.reads.Load(), nodes[0].bitswap.count())
		}
	})
}

func TestHungPlaceDelaysNoOtherBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, cold, local := newSimulatedCluster(t, 2), makeBlocks(100, 256<<10), makeBlocks(1, 10)[0]
		nodes[1].usePlace(&slowPlace{delay: time.Hour})
		nodes[1].put(t, append(cold, local)...)
		var waiting sync.WaitGroup
		for _, b := range cold {
			waiting.Go(func() {
				if _, err := nodes[0].GetBlock(t.Context(), b.Cid()); !errors.Is(err, packs.ErrCannotRead) {
					t.Errorf("a cold block: got %v", err)
				}
			})
		}
		syncs.Sleep(t.Context(), time.Second)
		if _, took, err := nodes[0].get(t, local.Cid()); err != nil || took > idleTimeout {
			t.Errorf("a local block: got %v after %s", err, took)
		}
		waiting.Wait()
	})
}

// Every way to ask reports the failure, and none asks the wider network or counts an absence.
func TestUnreadableBlockIsNotAbsent(t *testing.T) {
	ways := map[string]func(context.Context, *node, cid.Cid) error{
		"one block": func(ctx context.Context, n *node, c cid.Cid) error {
			_, err := n.GetBlock(Bulk(ctx), c)
			return err
		},
		"members only": func(ctx context.Context, n *node, c cid.Cid) error {
			_, err := n.MembersOnly().GetBlock(ctx, c)
			return err
		},
		"source": func(ctx context.Context, n *node, c cid.Cid) error {
			_, _, err := n.NewSource().Get(ctx, c)
			return err
		},
		"several blocks": func(ctx context.Context, n *node, c cid.Cid) (noted error) {
			n.cold = coldread.New(nil, func(_ context.Context, err error) error {
				noted = err
				return err
			})
			all, _ := n.GetBlocks(ctx, []cid.Cid{c})
			<-all
			return noted
		},
	}
	for name, ask := range ways {
		synctest.Test(t, func(t *testing.T) {
			nodes, b := newSimulatedCluster(t, 3), makeBlocks(1, coldBytes)[0]
			nodes[0].bitswap.add(b)
			for _, n := range nodes[1:] {
				n.usePlace(&slowPlace{fails: true})
			}
			nodes[1].put(t, b)
			if err := ask(t.Context(), nodes[0], b.Cid()); !errors.Is(err, packs.ErrCannotRead) ||
				nodes[0].bitswap.count() > 0 {
				t.Errorf("%s: got %v after %d searches", name, err, nodes[0].bitswap.count())
			}
		})
	}
}

func TestAnotherMemberSendsAnUnreadableBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, list := newSimulatedCluster(t, 3), makeBlocks(10, coldBytes)
		nodes[1].usePlace(&slowPlace{fails: true})
		nodes[2].usePlace(&slowPlace{delay: time.Second})
		nodes[1].put(t, list...)
		nodes[2].put(t, list...)
		for _, b := range list { // each asks a random member first
			if _, _, err := nodes[0].get(t, b.Cid()); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestAnonymousVisitorsShareTheLimitOnMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, list := newSimulatedCluster(t, 2), makeBlocks(300, coldBytes)
		nodes[0].cold = coldread.New(nil, nil)
		nodes[1].usePlace(&slowPlace{})
		nodes[1].put(t, list...)
		began := time.Now()
		all, err := nodes[0].GetBlocks(blocks.ForVisitor(t.Context()), cidsOf(list))
		testkit.Must(t, err)
		for range all {
		}
		if took := time.Since(began); took < 2*time.Second || took > 3*time.Second {
			t.Errorf("300 small cold blocks took %s, want two seconds after the first 100", took)
		}
	})
}
