package bitswapserver

import (
	"context"
	"sync"

	"github.com/ipfs/boxo/bitswap/message"
	bitswapnet "github.com/ipfs/boxo/bitswap/network"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/boxo/bitswap/server"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// maxBlockBytes is the size of the largest block that fits into a message.
const maxBlockBytes = network.MessageSizeMax - 32

// Server replies to the wants of clients. It must be the tracer of the host's Bitswap, which
// receives their messages and must have no server of its own.
type Server struct {
	// Engine has the statistics, and must be notified of new blocks.
	Engine *server.Server

	host     host.Host
	outbox   *outbox
	notifiee network.Notifiee
}

// New starts a server, which reads the store with ctx. The caller must close it.
func New(ctx context.Context, h host.Host, store blockstore.Blockstore,
	options ...server.Option) *Server {
	s := &Server{host: h, outbox: newOutbox(ctx, h, store)}
	zeros := sync.OnceValue(func() []byte { return make([]byte, maxBlockBytes) })
	// The engine serves nobody while its first client is at this limit, so there is none.
	options = append(options, server.MaxOutstandingBytesPerPeer(0))
	s.Engine = server.New(ctx, queuedNetwork{bsnet.NewFromIpfsHost(h), s.outbox},
		placeholderStore{store, zeros}, options...)
	s.notifiee = &network.NotifyBundle{DisconnectedF: s.disconnected}
	h.Network().Notify(s.notifiee)
	return s
}

// Close closes the connections that the server is writing to, and waits for its goroutines.
func (s *Server) Close() {
	s.host.Network().StopNotify(s.notifiee)
	s.Engine.Close()
	s.outbox.close()
}

// MessageReceived implements tracer.Tracer.
func (s *Server) MessageReceived(from peer.ID, m message.BitSwapMessage) {
	wants := m.Wantlist()
	if len(wants) == 0 {
		return
	}
	s.Engine.ReceiveMessage(s.outbox.lifetime, from, m)
	s.outbox.removeCancelled(from, wants)
}

// MessageSent implements tracer.Tracer.
func (*Server) MessageSent(peer.ID, message.BitSwapMessage) {}

func (s *Server) disconnected(n network.Network, conn network.Conn) {
	s.outbox.frames.forget(conn)
	if client := conn.RemotePeer(); n.Connectedness(client) != network.Connected {
		s.Engine.PeerDisconnected(client)
		s.outbox.removeAll(client)
	}
}

// queuedNetwork diverts the engine's messages to the outbox.
type queuedNetwork struct {
	bitswapnet.BitSwapNetwork
	outbox *outbox
}

// SendMessage implements network.BitSwapNetwork. It never waits for the client.
func (n queuedNetwork) SendMessage(_ context.Context, to peer.ID, m message.BitSwapMessage) error {
	return n.outbox.add(to, repliesOf(m))
}

// placeholderStore gives the engine blocks with the right CID and size, without reading them. All
// of them share their data, which is never sent.
type placeholderStore struct {
	blockstore.Blockstore
	zeros func() []byte
}

// GetSize implements blockstore.Blockstore. It hides blocks that fit into no message, because the
// client would reset the stream and lose the following blocks too.
func (s placeholderStore) GetSize(ctx context.Context, c cid.Cid) (int, error) {
	size, err := s.Blockstore.GetSize(ctx, c)
	if err == nil && size > maxBlockBytes {
		return 0, ipld.ErrNotFound{Cid: c}
	}
	return size, err
}

// Get implements blockstore.Blockstore.
func (s placeholderStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	size, err := s.GetSize(ctx, c)
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(s.zeros()[:size], c)
}
