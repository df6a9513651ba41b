package ipfs

import (
	"io"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/bitswap/message"
	pb "github.com/ipfs/boxo/bitswap/message/pb"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/test/testkit"
)

// openMetered opens a node with limits on traffic.
func openMetered(t *testing.T, limits traffic.Limits) (*core.IpfsNode, *traffic.Meter) {
	t.Helper()
	meter := traffic.Open(t.Context(), traffic.Options{Limits: limits,
		File: filepath.Join(t.TempDir(), "traffic.json"), Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() { _ = meter.Close() })
	node, err := Open(t.Context(), Options{Dir: t.TempDir(), CloseTimeout: 10 * time.Second,
		Traffic: meter, BuildConfig: buildConfig()})
	testkit.Must(t, err)
	t.Cleanup(func() { closeNode(t, node) })
	return node, meter
}

// fetchAsMember fetches a large block over Bitswap, which would take minutes at a low rate.
func fetchAsMember(t *testing.T, node *core.IpfsNode) {
	t.Helper()
	member := newBitswapClient(t, node, bsnet.ProtocolBitswap)
	members, err := Members(node)
	testkit.Must(t, err)
	members.Admit(member.host.ID(), "")
	cids := addRandomBlocks(t, node, 1, 3<<20)
	member.ask(t, wantBlock, cids...)
	member.await(t, "block", cids...)
}

func TestBitswapWithASpentAllowance(t *testing.T) {
	node, meter := openMetered(t, traffic.Limits{Monthly: 100 << 20})
	if fetchAsMember(t, node); meter.Level().Left != meter.Level().Capacity {
		t.Errorf("a member's block is counted: %+v", meter.Level())
	}
	c := newBitswapClient(t, node, bsnet.ProtocolBitswap)
	first, later := addRandomBlocks(t, node, 1, 1<<20), addRandomBlocks(t, node, 4, 4<<10)
	queued, wanted, asked, cancelled := later[0], later[1], later[2], later[3]
	c.stall(t, first...)
	c.ask(t, wantBlock, queued)
	testkit.Await(t, "the second block is queued", func() bool {
		stat, err := node.Bitswap.Stat()
		return err == nil && stat.BlocksSent == 2
	})
	visitor := meter.Begin(traffic.Recipient{Class: traffic.WithKey})
	testkit.Must(t, visitor.Take(t.Context(), 7<<20))
	visitor.End()

	c.await(t, "block", first...)
	c.ask(t, wantBlock, wanted, cancelled)
	c.ask(t, pb.Message_Wantlist_Have, asked)
	c.await(t, "missing", queued, wanted, asked, cancelled)
	m := message.New(false)
	m.Cancel(cancelled)
	testkit.Must(t, m.ToNetV1(c.wants))
	c.replies.Delete(wanted)
	c.ask(t, wantBlock, wanted)
	c.await(t, "missing", wanted)
	fetchAsMember(t, node)

	meter.Set(traffic.Limits{Monthly: 200 << 20})
	c.await(t, "block", queued, wanted)
	c.await(t, "have", asked)
	if reply, _ := c.replies.Load(cancelled); reply != "missing" {
		t.Errorf("a cancelled want got the reply %q", reply)
	}
	testkit.Await(t, "the client's bytes are counted", func() bool {
		clients := meter.Usage(10).Clients
		return len(clients) == 2 && clients[1].Name == c.host.ID().String() &&
			clients[1].Bytes>>10 == 1024+8
	})
}

// Waiting clients delay no member, no client after they have gone, and no stop.
func TestBitswapClientsWaitForTheRate(t *testing.T) {
	node, _ := openMetered(t, traffic.Limits{Rate: 10_000})
	large, small := addRandomBlocks(t, node, 1, 3<<20), addRandomBlocks(t, node, 1, 5000)
	var waiting []*bitswapClient
	for i := range 6 {
		waiting = append(waiting, newBitswapClient(t, node, bsnet.ProtocolBitswap))
		waiting[i].ask(t, wantBlock, large...)
	}
	testkit.Await(t, "all blocks are queued", func() bool {
		stat, err := node.Bitswap.Stat()
		return err == nil && stat.BlocksSent == 6
	})
	fetchAsMember(t, node)
	c := newBitswapClient(t, node, bsnet.ProtocolBitswap)
	c.ask(t, pb.Message_Wantlist_Have, large...)
	c.await(t, "have", large...)
	for _, gone := range waiting[1:] {
		testkit.Must(t, gone.host.Close())
	}
	c.ask(t, wantBlock, small...)
	c.await(t, "block", small...)
	if waiting[0].streams.Load() > 0 {
		t.Error("a block of five minutes is being sent")
	}
	closeNode(t, node)
}

// The meter counts what a client receives, even if that client resets the streams.
func TestBitswapCountsBrokenMessages(t *testing.T) {
	const count, size = 8, 2 << 20
	for _, row := range []struct{ reads, most int64 }{
		{reads: 1, most: count * size / 2},
		{reads: size * 3 / 4, most: 2*count*size + size},
	} {
		node, meter := openMetered(t, traffic.Limits{Monthly: 1 << 40})
		c := newBitswapClient(t, node, bsnet.ProtocolBitswap)
		var streams, received atomic.Int64
		c.host.SetStreamHandler(bsnet.ProtocolBitswap, func(s network.Stream) {
			n, _ := io.CopyN(io.Discard, s, row.reads)
			_ = s.Reset()
			received.Add(n)
			streams.Add(1)
		})
		c.ask(t, wantBlock, addRandomBlocks(t, node, count, size)...)
		testkit.Await(t, "all blocks have been tried", func() bool {
			return streams.Load() >= count/2 && !isSending(node, c)
		})
		if sent := int64(meter.Level().Sent); sent < received.Load() || sent > row.most {
			t.Errorf("%d bytes are counted and %d received, want at most %d", sent, received.Load(),
				row.most)
		}
	}
}

func isSending(node *core.IpfsNode, c *bitswapClient) bool {
	info := node.PeerHost.ConnManager().GetTagInfo(c.host.ID())
	return info != nil && info.Tags["bitswap-sending"] > 0
}
