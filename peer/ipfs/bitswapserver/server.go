package bitswapserver

import (
	"context"
	"slices"
	"sync"

	"github.com/ipfs/boxo/bitswap/message"
	pb "github.com/ipfs/boxo/bitswap/message/pb"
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
	"github.com/multiformats/go-multihash"
)

// maxBlockBytes is the size of the largest block that fits into a message.
const maxBlockBytes = network.MessageSizeMax - 32

// engineWants is how many open wants of one client the engine keeps. It drops the others.
const engineWants = 1024

// Server replies to the wants of clients. It must be the tracer of the host's Bitswap, which
// receives their messages and must have no server of its own.
type Server struct {
	// Engine has the statistics, and must be notified of new blocks.
	Engine *server.Server

	host     host.Host
	store    placeholderStore
	outbox   *outbox
	notifiee network.Notifiee
	// receiving has a lock for each last byte of a client's ID. Helia sends messages concurrently.
	receiving [256]sync.Mutex
}

// New starts a server, which reads the store with ctx. The caller must close it.
func New(ctx context.Context, h host.Host, store blockstore.Blockstore, limit Limit,
	options ...server.Option) *Server {
	zeros := sync.OnceValue(func() []byte { return make([]byte, maxBlockBytes) })
	s := &Server{host: h, store: placeholderStore{store, zeros},
		outbox: newOutbox(ctx, h, store, limit)}
	// The engine serves nobody while its first client is at this limit, so there is none.
	options = append(options, server.MaxOutstandingBytesPerPeer(0),
		server.MaxQueuedWantlistEntriesPerPeer(engineWants))
	s.Engine = server.New(ctx, queuedNetwork{bsnet.NewFromIpfsHost(h), s.outbox}, s.store, options...)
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
	lock := &s.receiving[from[len(from)-1]]
	lock.Lock()
	defer lock.Unlock()
	s.Engine.ReceiveMessage(s.outbox.lifetime, from, s.queueExcess(from, m, wants))
	s.outbox.removeCancelled(from, wants)
}

// queueExcess queues the stored blocks for whose wants the engine has no room. It returns the
// message without those wants.
func (s *Server) queueExcess(from peer.ID, m message.BitSwapMessage,
	wants []message.Entry) message.BitSwapMessage {
	if !slices.ContainsFunc(wants, wantsBlock) {
		return m
	}
	excess := len(s.Engine.WantlistForPeer(from)) - engineWants
	for _, want := range wants {
		if !want.Cancel {
			excess++
		}
	}
	if excess <= 0 {
		return m
	}
	m = m.Clone()
	for _, want := range wants[:min(len(wants), maxQueued)] {
		if excess == 0 || !wantsBlock(want) {
			continue
		}
		size, err := s.store.size(s.outbox.lifetime, want.Cid)
		if err == nil && s.outbox.add(from, []reply{blockReply(want.Cid, size)}) == nil {
			m.Remove(want.Cid)
			excess--
		}
	}
	return m
}

// wantsBlock ignores inline CIDs, as the engine does. They would take any amount of memory.
func wantsBlock(want message.Entry) bool {
	return !want.Cancel && want.WantType == pb.Message_Wantlist_Block &&
		want.Cid.Prefix().MhType != multihash.IDENTITY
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

// GetSize implements blockstore.Blockstore. An empty block has the size 1, because the engine takes
// 0 for a missing block.
func (s placeholderStore) GetSize(ctx context.Context, c cid.Cid) (int, error) {
	size, err := s.size(ctx, c)
	return max(size, 1), err
}

// size hides blocks that fit into no message, because the client would reset the stream and lose
// the following blocks too.
func (s placeholderStore) size(ctx context.Context, c cid.Cid) (int, error) {
	size, err := s.Blockstore.GetSize(ctx, c)
	if err == nil && size > maxBlockBytes {
		return 0, ipld.ErrNotFound{Cid: c}
	}
	return size, err
}

// Get implements blockstore.Blockstore.
func (s placeholderStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	size, err := s.size(ctx, c)
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(s.zeros()[:size], c)
}
