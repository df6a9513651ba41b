package exchange

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	pool "github.com/libp2p/go-buffer-pool"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

const (
	// maxStreams bounds the open streams of one member.
	maxStreams = 10
	// writeTimeout bounds a blocked write. Then the stream is reset.
	writeTimeout = time.Minute
	bufferSize   = 64 << 10
	// readBufferSize is enough for a leaf of a file, in any of its usual forms.
	readBufferSize = 512 << 10
)

// server serves members from the node's own blocks, one request at a time on each stream. A block
// is thus in memory only while it is sent, and a slow member slows only itself. See serveCold for
// the exception.
type server struct {
	blocks      blockstore.Blockstore
	admits      func(peer.ID) bool
	storeOffers func(context.Context, []block.Block) // stores offered blocks
	ctx         context.Context                      // cancelled by close
	cancel      context.CancelFunc
	local       context.Context // ctx, for reads that refuse cold blocks
	running     syncs.Gate
	syncing     atomic.Bool // offered blocks are being synced

	mu   sync.Mutex
	open map[peer.ID][]network.Stream
}

func newServer(store blockstore.Blockstore, admits func(peer.ID) bool,
	keep func(context.Context, []block.Block)) *server {
	s := &server{blocks: store, admits: admits, storeOffers: keep,
		open: make(map[peer.ID][]network.Stream)}
	s.ctx, s.cancel = context.WithCancel(blocks.CacheOnly(context.Background()))
	s.local = blocks.WithoutCold(s.ctx)
	return s
}

func (s *server) listen(h host.Host) {
	h.SetStreamHandler(Protocol, s.handle)
	h.SetStreamHandler(offerProtocol, s.handle)
}

// handle serves one incoming stream. It returns when the stream has ended.
func (s *server) handle(stream network.Stream) {
	from := stream.Conn().RemotePeer()
	if !s.enter(from, stream) {
		_ = stream.Reset() // a non-member gets no reply
		return
	}
	defer s.leave(from, stream)
	defer context.AfterFunc(s.ctx, func() { _ = stream.Reset() })()
	if err := s.serve(stream); !errors.Is(err, io.EOF) {
		_ = stream.Reset()
		return
	}
	_ = stream.Close()
}

func (s *server) enter(from peer.ID, stream network.Stream) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.admits(from) || len(s.open[from]) == maxStreams || !s.running.Enter() {
		return false
	}
	s.open[from] = append(s.open[from], stream)
	return true
}

func (s *server) leave(from peer.ID, stream network.Stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[from] = slices.DeleteFunc(s.open[from],
		func(other network.Stream) bool { return other == stream })
	if len(s.open[from]) == 0 {
		delete(s.open, from)
	}
	s.running.Leave()
}

// drop ends the streams of a node that is no longer a member.
func (s *server) drop(node peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, stream := range s.open[node] {
		_ = stream.Reset() // its handler returns then
	}
}

// serve handles requests until the stream ends. The error is io.EOF if the other side has closed
// it. It flushes replies and stores offered blocks when no further request is waiting.
func (s *server) serve(stream network.Stream) error {
	in, out := bufio.NewReaderSize(stream, bufferSize), bufio.NewWriterSize(stream, bufferSize)
	var offered []block.Block
	for {
		if len(offered) == maxOffers || in.Buffered() == 0 && len(offered) > 0 {
			s.storeOffers(blocks.AsOffered(context.Background()), offered)
			offered = nil
		}
		if in.Buffered() == 0 && out.Buffered() > 0 {
			if err := out.Flush(); err != nil {
				return err
			}
		}
		r, err := readRequest(in)
		switch {
		case err != nil:
		case r.kind == kindGetCold:
			return s.serveCold(stream, in, out, r)
		case r.kind == kindOffer:
			var b block.Block
			b, err = readOffer(in, r)
			offered = append(offered, b)
		default:
			err = s.serveRequest(stream, out, r)
		}
		if err != nil {
			return err
		}
	}
}

func (s *server) serveRequest(stream network.Stream, out *bufio.Writer, r request) error {
	buffer := pool.Get(readBufferSize)
	defer pool.Put(buffer)
	a, err := s.replyTo(r, buffer)
	if err != nil {
		return err
	}
	return sendReply(stream, out, a)
}

func sendReply(stream network.Stream, out *bufio.Writer, a reply) error {
	if err := stream.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	return writeReply(out, a)
}

// replyTo reads the block, into buffer if it fits.
func (s *server) replyTo(r request, buffer []byte) (reply, error) {
	if r.kind == kindHas {
		has, err := s.blocks.Has(s.ctx, r.cid)
		if has && err == nil {
			return reply{kind: replyPresent}, nil
		}
		return replyToFailure(cmp.Or(s.ctx.Err(), err))
	}
	a, err := s.readBlock(blocks.IntoBuffer(s.local, buffer), r.cid)
	if !errors.Is(err, packs.ErrCold) {
		return a, err
	}
	size, err := s.blocks.GetSize(s.ctx, r.cid)
	if err != nil {
		return replyToFailure(err)
	}
	return reply{kind: replyCold, size: min(size, blocks.MaxSize)}, nil
}

// readBlock returns the reply with a block. It passes packs.ErrCold on.
func (s *server) readBlock(ctx context.Context, c cid.Cid) (reply, error) {
	block, err := s.blocks.Get(ctx, c)
	if errors.Is(err, packs.ErrCold) {
		return reply{}, err
	}
	if err != nil {
		return replyToFailure(err)
	}
	if blocks.CheckSize(c, len(block.RawData())) != nil {
		return reply{kind: replyTooLarge}, nil
	}
	return reply{kind: replyBlock, data: block.RawData()}, nil
}

// close ends all streams and waits for their handlers.
func (s *server) close() {
	s.cancel()
	s.running.Close()
}
