package downloads

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	boxoexchange "github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"
	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/sim"
)

const (
	blockCount = 96
	window     = 16
	blockTime  = 20 * time.Millisecond // on one line
	aloneTime  = blockCount * blockTime
)

// line is one holder's connection to the outside node, in virtual time.
type line struct {
	boxoexchange.Interface
	content map[cid.Cid]blocks.Block
	pace    *rate.Limiter
	cut     bool
	sent    atomic.Int64
	wants   singleflight.Group // bitswap merges the wants for one block
}

func (l *line) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if l.cut {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	_, err, _ := l.wants.Do(c.KeyString(), func() (any, error) {
		l.sent.Add(1)
		transfer := time.Duration(float64(time.Second) / float64(l.pace.Limit()))
		syncs.Sleep(ctx, l.pace.Reserve().Delay()+transfer+30*time.Millisecond)
		return nil, ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	return l.content[c], nil
}

func (*line) Close() error { return nil }

type holder struct {
	*Coordinator
	host       *sim.Host
	store      blockstore.Blockstore
	exchange   *exchange.Exchange
	line       *line
	full, busy bool
	served     atomic.Int64 // requests of other holders
}

// cluster has holders that all pin the same blocks.
type cluster struct {
	net     *sim.Network
	holders []*holder
	first   *holder // starts before the others
	pin     clusterapi.Pin
	blocks  []blocks.Block
}

func newCluster(t *testing.T, size int) *cluster {
	c := &cluster{net: sim.NewTestNetwork(t)}
	content := make(map[cid.Cid]blocks.Block)
	for n := range blockCount {
		b := blocks.NewBlock(fmt.Append(nil, n))
		content[b.Cid()] = b
		c.blocks = append(c.blocks, b)
	}
	for range size {
		h := &holder{host: c.net.TestHost(t),
			store: blockstore.NewBlockstore(dssync.MutexWrap(datastore.NewMapDatastore())),
			line:  &line{content: content, pace: rate.NewLimiter(rate.Every(blockTime), 1)}}
		h.exchange = exchange.New(h.host, h.store, h.line, exchange.Options{})
		h.Coordinator = Open(Options{Host: h.host, Alive: func(peer.ID) bool { return true },
			Has: func(ctx context.Context, c cid.Cid) (bool, error) {
				h.served.Add(1)
				return h.store.Has(ctx, c)
			}})
		t.Cleanup(func() {
			testkit.Must(t, h.Close())
			testkit.Must(t, h.exchange.Close())
		})
		for _, other := range c.holders {
			h.exchange.Admit(other.host.ID(), "")
			other.exchange.Admit(h.host.ID(), "")
		}
		c.holders = append(c.holders, h)
		c.pin.Allocations = append(c.pin.Allocations, h.host.ID())
	}
	c.first = c.holders[0]
	return c
}

// fetch stores all blocks on a holder, as pins of pinSize blocks.
func (c *cluster) fetch(ctx context.Context, h *holder, pinSize int) error {
	var g errgroup.Group
	g.SetLimit(window)
	for part := range slices.Chunk(c.blocks, pinSize) {
		ctx, cancel := context.WithCancel(exchange.Bulk(ctx))
		defer cancel()
		f, session := h.NewFetch(c.pin), h.exchange.NewSession(ctx)
		for _, b := range part {
			g.Go(func() (err error) {
				defer func() { f.Done(b.Cid(), err == nil) }()
				got, err := session.GetBlock(exchange.WithDownloader(ctx, f.Get), b.Cid())
				if err != nil {
					return err
				}
				if h.full {
					cancel()
					return syscall.ENOSPC
				}
				return h.store.Put(ctx, got)
			})
		}
	}
	return g.Wait()
}

// run returns the time until the last holder has all blocks, and the downloads of all holders.
func (c *cluster) run(t *testing.T, pinSize int) (took time.Duration, downloads int64) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	began := time.Now()
	var running sync.WaitGroup
	for n, h := range c.holders {
		running.Go(func() {
			if h.busy || !syncs.Sleep(ctx, time.Duration(min(n, 1))*5*time.Millisecond) {
				return
			}
			if err := c.fetch(ctx, h, pinSize); err != nil && !h.full {
				t.Errorf("holder %d: %v", n, err)
			}
			if n == len(c.holders)-1 {
				took = time.Since(began)
			}
		})
	}
	running.Wait()
	for n, h := range c.holders {
		downloads += h.line.sent.Load()
		if left := len(h.wants.byCID); left > 0 {
			t.Errorf("holder %d still has %d wants", n, left)
		}
	}
	return took, downloads
}

// setLinks changes the links between the first holder and the others.
func (c *cluster) setLinks(l sim.Link) {
	for _, h := range c.holders[1:] {
		c.net.SetLink(c.first.host.ID(), h.host.ID(), l)
		c.net.SetLink(h.host.ID(), c.first.host.ID(), l)
	}
}

// Each block is downloaded once. A faulty holder costs seconds in all, and not for each block or
// pin. A holder that cannot talk to the others downloads its own copy.
func TestHoldersShareDownloads(t *testing.T) {
	const soon = 30 * time.Millisecond // the others follow the first holder by then
	for _, row := range []struct {
		name    string
		holders int
		prepare func(*cluster)
		copies  float64
		delay   time.Duration
	}{
		{"two holders", 2, func(*cluster) {}, 1, 0},
		{"five holders", 5, func(*cluster) {}, 1, 0},
		{"distant", 3, func(c *cluster) { c.setLinks(sim.Link{Delay: soon / 3, Jitter: soon}) },
			1, time.Second},
		{"slow lines", 3, func(c *cluster) {
			for _, h := range c.holders {
				h.line.pace.SetLimit(1)
			}
		}, 1, blockCount * time.Second},
		{"busy", 3, func(c *cluster) { c.first.busy = true }, 1, 0},
		{"full", 3, func(c *cluster) { c.first.full = true }, 2, time.Second},
		{"not serving", 3, func(c *cluster) { _ = c.first.Close() }, 2, 0},
		{"dead", 3, func(c *cluster) { time.AfterFunc(soon, func() { _ = c.first.host.Close() }) }, 2, 0},
		{"frozen", 3, func(c *cluster) {
			time.AfterFunc(soon, func() { c.setLinks(sim.Link{Blocked: true}) })
		}, 2, 6 * time.Second},
		{"one without a line", 3, func(c *cluster) { c.first.line.cut = true }, 1.4, 5 * time.Second},
		{"only one with a line", 3, func(c *cluster) {
			c.first.line.cut, c.holders[1].line.cut = true, true
		}, 1, 7 * time.Second},
	} {
		for _, pinSize := range []int{1, blockCount} {
			t.Run(fmt.Sprintf("%s/pins of %d", row.name, pinSize), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newCluster(t, row.holders)
					row.prepare(c)
					took, downloads := c.run(t, pinSize)
					t.Logf("%d downloads in %s", downloads, took)
					most := aloneTime*11/10 + row.delay
					if float64(downloads) > row.copies*blockCount || took > most {
						t.Errorf("want at most %v downloads in %s", row.copies*blockCount, most)
					}
				})
			})
		}
	}
}

// The holder that is ahead does not take all downloads.
func TestAllLinesAreUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if took, _ := newCluster(t, 3).run(t, blockCount); took > aloneTime*3/4 {
			t.Errorf("three holders need %s, and one needs %s", took, aloneTime)
		}
	})
}

// A holder on a slow line makes progress, but does not set the pace of the others.
func TestSlowHolderIsOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.first.line.pace.SetLimit(1)
		if took, _ := c.run(t, blockCount); took > aloneTime+4*stallTime {
			t.Errorf("a fast holder needs %s, and alone %s", took, aloneTime)
		}
	})
}

// A stalled holder gets its blocks as soon as another holder has taken them over.
func TestStalledHolderFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.blocks = c.blocks[:window]
		c.first.line.cut = true
		began := time.Now()
		c.run(t, window)
		if took := time.Since(began); took > stallTime+time.Second {
			t.Errorf("all holders have the blocks after %s", took)
		}
	})
}

func TestBlocksOfAMemberCauseNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.first.busy = true
		testkit.Must(t, c.first.store.PutMany(t.Context(), c.blocks))
		took, downloads := c.run(t, blockCount)
		if served := c.first.served.Load(); served > 0 || downloads > 0 || took > 5*blockTime {
			t.Errorf("%d requests and %d downloads in %s", served, downloads, took)
		}
	})
}

// FuzzMessages checks that a message is refused, or reads the same after it is written again.
func FuzzMessages(f *testing.F) {
	fuzztest.Add(f, requestCodec().Append(nil, request{blocks.NewBlock(nil).Cid(), 300}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		testkit.CheckCodecRoundTrip(t, "request", raw, requestCodec())
		testkit.CheckCodecRoundTrip(t, "state", raw, stateCodec())
	})
}
