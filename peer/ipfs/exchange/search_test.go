package exchange

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit/sim"
)

// fetchers has the ways to fetch one block.
func fetchers() map[string]func(context.Context, exchange.Fetcher, cid.Cid) error {
	return map[string]func(context.Context, exchange.Fetcher, cid.Cid) error{
		"GetBlock": func(ctx context.Context, f exchange.Fetcher, c cid.Cid) error {
			_, err := f.GetBlock(ctx, c)
			return err
		},
		"GetBlocks": func(ctx context.Context, f exchange.Fetcher, c cid.Cid) error {
			found, err := f.GetBlocks(ctx, []cid.Cid{c})
			if err != nil {
				return err
			}
			count := 0
			for range found {
				count++
			}
			if count != 1 {
				return errors.New("the block has not arrived once")
			}
			return ctx.Err()
		},
	}
}

// searchingExchange is a wider network that never finds a block.
type searchingExchange struct {
	*fakeBitswap
	asked func()
}

func (s searchingExchange) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	s.asked()
	return s.fakeBitswap.GetBlock(ctx, c)
}

func (s searchingExchange) GetBlocks(ctx context.Context,
	_ []cid.Cid) (<-chan blocks.Block, error) {
	s.asked()
	none := make(chan blocks.Block)
	context.AfterFunc(ctx, func() { close(none) })
	return none, nil
}

// A block that reaches a member while the wider network is searched comes from that member.
func TestMembersAreAskedAgain(t *testing.T) {
	for name, fetch := range fetchers() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := newCluster(t, 2)
			block := makeBlocks(1, 100)[0]
			nodes[0].Exchange.bitswap = searchingExchange{nodes[0].bitswap,
				func() { nodes[1].put(t, block) }}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if err := fetch(ctx, nodes[0], block.Cid()); err != nil {
				t.Error(err)
			}
		})
	}
}

// The wider network does not learn of a block that an upload has stored just before the search.
func TestOwnStoreIsReadAgain(t *testing.T) {
	for name, fetch := range fetchers() {
		for _, peers := range []int{1, 2} {
			t.Run(fmt.Sprintf("%s, %d peers", name, peers), func(t *testing.T) {
				t.Parallel()
				n, block := newCluster(t, peers)[0], makeBlocks(1, 100)[0]
				n.Exchange.bitswap = searchingExchange{n.bitswap, func() { n.put(t, block) }}
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				if err := fetch(ctx, n, block.Cid()); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

// Reading a large block can take longer than idleTimeout each time, and only members can send it.
func TestSlowHolderIsAwaitedLater(t *testing.T) {
	for name, fetch := range fetchers() {
		for _, inside := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, members only: %t", name, inside), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					block := makeBlocks(1, 100)[0]
					n := newSimulatedFake(t, sim.NewTestNetwork(t), sendsSlowly(t, block))
					n.Exchange.bitswap = searchingExchange{n.bitswap, func() {}}
					var from exchange.Fetcher = n
					if inside {
						from = n.MembersOnly()
					}
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					if err := fetch(ctx, from, block.Cid()); err != nil {
						t.Error(err)
					}
				})
			})
		}
	}
}

// sendsSlowly replies to each request with a block, long after idleTimeout has passed.
func sendsSlowly(t *testing.T, block blocks.Block) func(network.Stream) {
	return func(s network.Stream) {
		for in, out := bufio.NewReader(s), bufio.NewWriter(s); ; {
			if _, err := readRequest(in); err != nil || !syncs.Sleep(t.Context(), 4*idleTimeout) {
				return
			}
			a := reply{kind: replyBlock, data: block.RawData()}
			if errors.Join(writeReply(out, a), out.Flush()) != nil {
				return
			}
		}
	}
}

// Without the wider network, a block is not missing just because its only holder is slow.
func TestInsideWaitsForASlowHolder(t *testing.T) {
	for name, fetch := range fetchers() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := newCluster(t, 2)
			block := makeBlocks(1, 100)[0]
			nodes[1].put(t, block)
			stall := sync.OnceFunc(func() { // until the member is skipped
				for len(nodes[0].members.usable(t.Context(), nil)) > 0 &&
					syncs.Sleep(t.Context(), 10*time.Millisecond) {
				}
			})
			nodes[1].host.SetStreamHandler(Protocol, func(s network.Stream) {
				stall()
				nodes[1].server.handle(s)
			})
			if err := fetch(t.Context(), nodes[0].MembersOnly(), block.Cid()); err != nil {
				t.Error(err)
			}
		})
	}
}
