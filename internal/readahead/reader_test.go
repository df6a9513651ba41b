package readahead

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/exchange/offline"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/providertest"
)

const (
	roundTrip = 50 * time.Millisecond
	fastLine  = 1 << 30 // bytes a second
)

// line is an exchange with a delay and a bandwidth. It sends blocks in any order.
type line struct {
	exchange.Interface
	speed   int
	sending chan struct{}
	sent    atomic.Int64 // blocks
}

func (l *line) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	b, err := l.Interface.GetBlock(ctx, c)
	if err != nil {
		return nil, err
	}
	if !syncs.Sleep(ctx, roundTrip+time.Duration(c.Hash()[2])) ||
		syncs.Send(ctx, l.sending, struct{}{}) != nil {
		return nil, ctx.Err()
	}
	defer func() { <-l.sending }()
	if !syncs.Sleep(ctx, time.Duration(len(b.RawData()))*time.Second/time.Duration(l.speed)) {
		return nil, ctx.Err()
	}
	l.sent.Add(1)
	return b, nil
}

// rig is a reader of a whole DAG, in simulated time.
type rig struct {
	*line
	ctx     context.Context
	dag     ipld.DAGService
	longest time.Duration // of all reads
}

func newRig(t *testing.T, content *providertest.Content, root ipld.Node, speed int,
	into blockstore.Blockstore) *rig {
	l := &line{Interface: offline.Exchange(content.Store), speed: speed,
		sending: make(chan struct{}, 1)}
	service := New(blockservice.New(into, l), nil)
	ctx, reader := service.Start(t.Context(), Link{Cid: root.Cid(), Scope: All})
	t.Cleanup(func() {
		reader.Close()
		if !service.tickets.TryAcquire(maxTickets) || !service.backlog.TryAcquire(maxBacklog) ||
			!service.links.TryAcquire(maxLinks) {
			t.Error("the closed reader keeps a share of the service's limits")
		}
	})
	return &rig{line: l, ctx: ctx, dag: merkledag.NewDAGService(service.Blocks)}
}

// walk reads a DAG depth first. It skips the blocks that are not wanted.
func (r *rig) walk(c cid.Cid, wanted func(cid.Cid) bool) error {
	if !wanted(c) {
		return nil
	}
	began := time.Now()
	n, err := r.dag.Get(r.ctx, c)
	if err != nil {
		return err
	}
	r.longest = max(r.longest, time.Since(began))
	for _, l := range n.Links() {
		if err := r.walk(l.Cid, wanted); err != nil {
			return err
		}
	}
	return nil
}

// settle returns the number of sent blocks, once nothing is read ahead any more.
func (r *rig) settle() int {
	syncs.Sleep(r.ctx, time.Hour)
	return int(r.sent.Load())
}

func first(n int) func(cid.Cid) bool { return func(cid.Cid) bool { n--; return n >= 0 } }

// True links open the window, and the reader stops after them.
func TestStalledReaderCostsBoundedBytes(t *testing.T) {
	const size, read = 256 << 10, 20
	for claimed, budget := range map[uint64]int{size: WindowBytes, 1 << 50: WindowBytes,
		0: maxUnread + 2*size} {
		synctest.Test(t, func(t *testing.T) {
			content, root := providertest.NewContent(t), new(merkledag.ProtoNode)
			testkit.Must(t, root.AddNodeLink("a", content.Claiming(size, size, read)))
			testkit.Must(t, root.AddNodeLink("b", content.Claiming(claimed, size, 200)))
			testkit.Must(t, content.Store.Put(t.Context(), root))
			r := newRig(t, content, root, fastLine, providertest.NewStore())
			testkit.Must(t, r.walk(root.Cid(), first(2+read)))
			if unread := r.settle() - 3 - read; unread <= 0 || unread*size > budget {
				t.Errorf("links claim %d bytes: %d blocks were read ahead", claimed, unread)
			}
		})
	}
}

// Blocks that are read ahead must not keep the next one beyond a request's timeout.
func TestSlowLineDelaysNoRead(t *testing.T) {
	const speed = 25_000 // 200 kbit/s
	for _, c := range []struct {
		claimed, size, blocks int
		longest               time.Duration
	}{
		{256 << 10, 256 << 10, 20, 15 * time.Second},
		{0, 256 << 10, 20, 25 * time.Second},
		{4 << 10, 4 << 10, 1000, 15 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			content := providertest.NewContent(t)
			root := content.Claiming(uint64(c.claimed), c.size, c.blocks)
			r := newRig(t, content, root, speed, providertest.NewStore())
			testkit.Must(t, r.walk(root.Cid(), cid.NewSet().Visit))
			if r.longest > c.longest {
				t.Errorf("%+v: a block took %s", c, r.longest)
			}
		})
	}
}

// fullStore drops all blocks, as a full peer does for its readers.
type fullStore struct{ blockstore.Blockstore }

func (fullStore) Put(context.Context, blocks.Block) error { return nil }

func TestFullStoreEndsReadingAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		content := providertest.NewContent(t)
		root := content.Claiming(64<<10, 64<<10, 100)
		r := newRig(t, content, root, fastLine, fullStore{providertest.NewStore()})
		testkit.Must(t, r.walk(root.Cid(), cid.NewSet().Visit))
		if blocks := r.settle(); blocks > 120 {
			t.Errorf("%d blocks were sent for 101", blocks)
		}
	})
}

func TestFullStoreKeepsABatchConcurrent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		content := providertest.NewContent(t)
		root, began := content.Tree(100), time.Now()
		r := newRig(t, content, root, fastLine, fullStore{providertest.NewStore()})
		testkit.Must(t, r.walk(root.Cid(), first(1)))
		for _, child := range ipld.GetDAG(r.ctx, r.dag, root) {
			_, err := child.Get(r.ctx)
			testkit.Must(t, err)
		}
		if roundTrips := time.Since(began) / roundTrip; roundTrips > 8 {
			t.Errorf("100 blocks took %d round trips", roundTrips)
		}
	})
}

func TestReaderGetsTheErrorOfAMissingBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		content := providertest.NewContent(t)
		root, seen := content.Tree(20), cid.NewSet()
		testkit.Must(t, content.Store.DeleteBlock(t.Context(), root.Links()[10].Cid))
		err := newRig(t, content, root, fastLine, providertest.NewStore()).walk(root.Cid(), seen.Visit)
		if !ipld.IsNotFound(err) || seen.Len() != 12 {
			t.Errorf("read %d ended with %v, want a missing block at read 12", seen.Len(), err)
		}
	})
}

// The DAGs share blocks, of which some are stored already. The reader skips repeated ones.
func TestEachMissingBlockIsFetchedOnce(t *testing.T) {
	for seed := range uint64(5) {
		synctest.Test(t, func(t *testing.T) {
			random, content := rand.New(rand.NewPCG(seed, 0)), providertest.NewContent(t)
			store, stored := providertest.NewStore(), cid.NewSet()
			var level []ipld.Node
			for _, width := range []int{1500, 60, 6, 1} {
				below := level
				level = nil
				for range width {
					n := merkledag.NodeWithData(testkit.Noise(random.Uint64(), 100))
					for range 2 * len(below) / width {
						testkit.Must(t, n.AddNodeLink("", below[random.IntN(len(below))]))
					}
					testkit.Must(t, content.Store.Put(t.Context(), n))
					if level = append(level, n); random.IntN(5) == 0 {
						testkit.Must(t, store.Put(t.Context(), n))
						stored.Add(n.Cid())
					}
				}
			}
			r, seen, missing, began := newRig(t, content, level[0], fastLine, store), cid.NewSet(), 0,
				time.Now()
			testkit.Must(t, r.walk(level[0].Cid(), func(c cid.Cid) bool {
				if !seen.Has(c) && !stored.Has(c) {
					missing++
				}
				return seen.Visit(c)
			}))
			roundTrips := time.Since(began) / roundTrip
			if blocks := r.settle(); blocks != missing || roundTrips > 40 {
				t.Errorf("seed %d: %d blocks in %d round trips, want %d in at most 40",
					seed, blocks, roundTrips, missing)
			}
		})
	}
}
