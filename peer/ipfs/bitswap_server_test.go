package ipfs

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/ipfs/boxo/bitswap/message"
	pb "github.com/ipfs/boxo/bitswap/message/pb"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

const (
	wantBlock    = pb.Message_Wantlist_Block
	largestBlock = 4<<20 - 64
)

// Clients that do not read block nobody, take bounded memory, and lose nothing.
func TestStalledBitswapClients(t *testing.T) {
	for _, row := range []struct {
		name                  string
		clients, blocks, size int
	}{
		{"largest blocks", testkit.Scaled(32, 200), 2, largestBlock},
		{"usual blocks", testkit.Scaled(3, 200), 8, 256 << 10},
		{"small blocks", testkit.Scaled(3, 200), 1000, 1 << 10},
	} {
		t.Run(row.name, func(t *testing.T) {
			node := newNode(t)
			cids := addRandomBlocks(t, node, row.blocks, row.size)
			before, _ := testkit.LiveHeap()
			var stalled []*bitswapClient
			for i := range row.clients {
				stalled = append(stalled, newBitswapClient(t, node, bsnet.ProtocolBitswap))
				stalled[i].stall(t, cids...)
			}
			good := newBitswapClient(t, node, bsnet.ProtocolBitswap)
			good.ask(t, wantBlock, cids...)
			good.await(t, "block", cids...)
			after, _ := testkit.LiveHeap()
			// The heap includes the clients.
			if grown, limit := (after-before)>>20, int64(80+row.clients); grown > limit {
				t.Errorf("the heap grew by %d MiB, want at most %d", grown, limit)
			}
			stalled[0].await(t, "block", cids...) // its message was the first to be evicted
			closeNode(t, node)                    // the others must not delay it
		})
	}
}

// Each stream costs a round trip, so all blocks share one. No setting selects kubo's server.
func TestBitswapServerSettings(t *testing.T) {
	const count = 8
	for _, tuning := range []string{`null`,
		`{"EngineTaskWorkerCount": 2, "TaskWorkerCount": 8, "MaxOutstandingBytesPerPeer": 1048576}`} {
		t.Run(tuning, func(t *testing.T) {
			node := openNode(t, t.TempDir(), func(conf *kuboconfig.Config) error {
				return json.Unmarshal([]byte(tuning), &conf.Internal.Bitswap)
			})
			cids := addRandomBlocks(t, node, count, 256<<10)
			c := newBitswapClient(t, node, bsnet.ProtocolBitswap)
			c.ask(t, wantBlock, cids...)
			c.await(t, "block", cids...)
			if streams := c.streams.Load(); streams >= count/2 {
				t.Errorf("%d blocks took %d streams", count, streams)
			}
			testkit.Await(t, "the statistics count the blocks", func() bool {
				stat, err := node.Bitswap.Stat()
				return err == nil && stat.BlocksSent == count && stat.DataSent>>18 == count &&
					node.Bitswap.LedgerForPeer(c.host.ID()).Sent == stat.DataSent
			})
			if got := nodeSettings(t, node).Bitswap.ServerEnabled; got != kuboconfig.Default {
				t.Errorf("Bitswap.ServerEnabled became %v", got)
			}
		})
	}
	off := openNode(t, t.TempDir(), func(conf *kuboconfig.Config) error {
		conf.Bitswap.ServerEnabled = kuboconfig.False
		return nil
	})
	if off.Bitswap.Server != nil {
		t.Error("the node has a server although Bitswap.ServerEnabled is false")
	}
}

func TestBitswapReplies(t *testing.T) {
	node := newNode(t)
	present := addRandomBlocks(t, node, 2, 4<<10)
	for _, version := range []protocol.ID{bsnet.ProtocolBitswapOneOne, bsnet.ProtocolBitswapOneZero,
		bsnet.ProtocolBitswapNoVers} {
		c := newBitswapClient(t, node, version)
		c.ask(t, wantBlock, present...)
		c.await(t, "block", present...)
	}
	c := newBitswapClient(t, node, bsnet.ProtocolBitswap)
	c.ask(t, pb.Message_Wantlist_Have, present...)
	c.await(t, "have", present...)

	later, tooLarge := rawBlocks(1)[0], addRandomBlocks(t, node, 1, 4<<20)[0]
	c.ask(t, wantBlock, later.Cid(), tooLarge)
	c.await(t, "missing", later.Cid(), tooLarge)
	testkit.Must(t, node.Blocks.AddBlock(t.Context(), later))
	c.await(t, "block", later.Cid())

	testkit.Must(t, c.host.Close())
	testkit.Await(t, "the node forgets the wants of a disconnected client", func() bool {
		return len(node.Bitswap.WantlistForPeer(c.host.ID())) == 0
	})
}

func TestQueuedBlocksAreCancelledOrRemoved(t *testing.T) {
	node := newNode(t)
	c := newBitswapClient(t, node, bsnet.ProtocolBitswap)
	c.stall(t, addRandomBlocks(t, node, 1, 1<<20)...)
	queue := func(total uint64) cid.Cid {
		id := addRandomBlocks(t, node, 1, 4<<10)[0]
		c.ask(t, wantBlock, id)
		testkit.Await(t, "the block is queued", func() bool {
			stat, err := node.Bitswap.Stat()
			return err == nil && stat.BlocksSent == total
		})
		return id
	}
	cancelled, removed := queue(2), queue(3)
	m := message.New(false)
	m.Cancel(cancelled)
	testkit.Must(t, m.ToNetV1(c.wants))
	testkit.Must(t, node.Blockstore.DeleteBlock(t.Context(), removed))
	c.await(t, "block", queue(4))
	c.await(t, "missing", removed)
	if reply, got := c.replies.Load(cancelled); got {
		t.Errorf("a cancelled want got the reply %q", reply)
	}
}

// Helia wants all leaves at once, and never repeats a want.
func TestThousandsOfWantsAtOnce(t *testing.T) {
	node := newNode(t)
	cids := addRandomBlocks(t, node, 5000, 100)
	for _, perMessage := range []int{len(cids), 500} {
		c := newBitswapClient(t, node, bsnet.ProtocolBitswap)
		c.stall(t, addRandomBlocks(t, node, 1, 1<<20)...)
		for part := range slices.Chunk(cids, perMessage) {
			c.ask(t, wantBlock, part...)
		}
		c.await(t, "block", cids...)
	}
}

// A node needs nobody for the block of an empty file, and serves it.
func TestEmptyBlocks(t *testing.T) {
	for _, prefix := range []cid.Prefix{
		{Version: 1, Codec: cid.Raw, MhType: multihash.SHA2_256, MhLength: -1},
		{Version: 1, Codec: cid.Raw, MhType: multihash.BLAKE3, MhLength: -1},
		{Version: 0, Codec: cid.DagProtobuf, MhType: multihash.SHA2_256, MhLength: -1},
	} {
		node := newNode(t)
		empty, err := prefix.Sum(nil)
		testkit.Must(t, err)
		_, err = node.Blocks.GetBlock(within(t, 20*time.Second), empty)
		testkit.Must(t, err)
		for _, kind := range []pb.Message_Wantlist_WantType{wantBlock, pb.Message_Wantlist_Have} {
			c := newBitswapClient(t, node, bsnet.ProtocolBitswap)
			c.ask(t, kind, empty)
			c.await(t, "block", empty)
		}
	}
}
