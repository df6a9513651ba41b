package ipfs

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/bitswap/message"
	pb "github.com/ipfs/boxo/bitswap/message/pb"
	"github.com/ipfs/boxo/ipld/merkledag"
	blockformat "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"

	"github.com/underlay/underlay/test/testkit"
)

// bitswapClient is an outside node that never repeats a want. Until resume is called, it reads only
// the first byte of each stream.
type bitswapClient struct {
	host    host.Host
	wants   network.Stream
	resume  func()
	streams atomic.Int32 // with replies
	replies sync.Map     // "block", "have" or "missing", by CID
}

func newBitswapClient(t *testing.T, of *core.IpfsNode, version protocol.ID) *bitswapClient {
	t.Helper()
	h, err := libp2p.New(libp2p.NoListenAddrs, libp2p.Transport(tcp.NewTCPTransport),
		libp2p.ResourceManager(&network.NullResourceManager{}))
	testkit.Must(t, err)
	resumed := make(chan struct{})
	c := &bitswapClient{host: h, resume: sync.OnceFunc(func() { close(resumed) })}
	t.Cleanup(func() {
		_ = h.Close()
		c.resume()
	})
	h.SetStreamHandler(version, func(s network.Stream) {
		defer s.Close()
		first := make([]byte, 1)
		if _, err := io.ReadFull(s, first); err == nil {
			c.streams.Add(1)
			<-resumed
			c.read(io.MultiReader(bytes.NewReader(first), s))
		}
	})
	testkit.Connect(t, h, of.PeerHost)
	c.wants, err = h.NewStream(t.Context(), of.Identity, version)
	testkit.Must(t, err)
	return c
}

func (c *bitswapClient) read(r io.Reader) {
	for {
		m, _, err := message.FromNet(r) // hashes the blocks
		if err != nil {
			return
		}
		for _, b := range m.Blocks() {
			c.replies.Store(b.Cid(), "block")
		}
		for _, id := range m.Haves() {
			c.replies.Store(id, "have")
		}
		for _, id := range m.DontHaves() {
			c.replies.Store(id, "missing")
		}
	}
}

func (c *bitswapClient) ask(t *testing.T, kind pb.Message_Wantlist_WantType, cids ...cid.Cid) {
	t.Helper()
	m := message.New(false)
	for _, id := range cids {
		m.AddEntry(id, 1, kind, true)
	}
	testkit.Must(t, m.ToNetV1(c.wants))
}

// stall asks for blocks, and returns when the node has begun to send them.
func (c *bitswapClient) stall(t *testing.T, cids ...cid.Cid) {
	t.Helper()
	c.ask(t, pb.Message_Wantlist_Block, cids...)
	testkit.Await(t, "the first byte of a reply", func() bool { return c.streams.Load() > 0 })
}

func (c *bitswapClient) await(t *testing.T, reply string, cids ...cid.Cid) {
	t.Helper()
	c.resume()
	for _, id := range cids {
		testkit.Await(t, "the reply "+reply, func() bool {
			got, _ := c.replies.Load(id)
			return got == reply
		})
	}
}

// addRandomBlocks stores blocks of about the given size, with CIDs of version 0.
func addRandomBlocks(t *testing.T, node *core.IpfsNode, count, size int) []cid.Cid {
	t.Helper()
	var cids []cid.Cid
	var all []blockformat.Block
	for range count {
		b := merkledag.NodeWithData(testkit.RandomBytes(size))
		cids, all = append(cids, b.Cid()), append(all, b)
	}
	testkit.Must(t, node.Blocks.AddBlocks(t.Context(), all))
	return cids
}
