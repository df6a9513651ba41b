package bitswapserver

import (
	"context"
	"slices"
	"time"

	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// stallTimeout is how long a client may take to accept one piece of a message.
const stallTimeout = 2 * time.Minute

// sender writes messages to one client. They share a stream, whose window grows with the line. A
// new stream would wait for a round trip after 256 KiB. At 50 ms, one stream is 4.5 times as fast.
type sender struct {
	host     host.Host
	client   peer.ID
	messages *messageCache
	frames   *frameSizer
	pacer    pacer

	stream    network.Stream // nil until needed
	stopWatch func() bool    // ends the stream's watch for the shutdown
	piece     []byte         // the only data that a blocked write holds
}

// send writes one message. It retries once on a new stream, because the client may have ended the
// old one. Then it drops the message, because the client refuses it or is gone.
func (s *sender) send(ctx context.Context, batch []reply) {
	for range 2 {
		if s.stream == nil && s.openStream(ctx) != nil {
			return
		}
		if s.write(ctx, batch) == nil {
			return
		}
		_ = s.stream.Reset() // may be reset already
		s.closeStream()
	}
}

func (s *sender) openStream(ctx context.Context) error {
	stream, err := s.host.NewStream(network.WithNoDial(ctx, "reply"), s.client, bsnet.ProtocolBitswap,
		bsnet.ProtocolBitswapOneOne, bsnet.ProtocolBitswapOneZero, bsnet.ProtocolBitswapNoVers)
	if err != nil {
		return err
	}
	s.stream = stream
	s.pacer = pacer{interval: firstInterval}
	// Even a reset would block on a connection that the client does not read.
	s.stopWatch = context.AfterFunc(ctx, func() { _ = stream.Conn().Close() })
	return nil
}

func (s *sender) closeStream() {
	if s.stream == nil {
		return
	}
	// Close waits for the client to confirm the protocol. It frees the stream even if it fails.
	_ = s.stream.SetDeadline(time.Now().Add(idleTimeout))
	_ = s.stream.Close()
	s.pacer.wait()
	s.stopWatch()
	s.stream = nil
}

func (s *sender) write(ctx context.Context, batch []reply) error {
	o := &outgoing{replies: batch, protocol: s.stream.Protocol()}
	defer s.messages.remove(o)
	for offset := 0; offset == 0 || offset < o.size; offset += len(s.piece) {
		var err error
		if s.piece, err = s.messages.appendPiece(ctx, s.piece[:0], o, offset); err != nil {
			return err
		}
		_ = s.stream.SetWriteDeadline(time.Now().Add(stallTimeout)) // a broken stream fails below
		for frame := range slices.Chunk(s.piece, s.frames.size(s.stream.Conn(), len(s.piece))) {
			if _, err := s.stream.Write(frame); err != nil {
				return err
			}
		}
		s.pacer.wrote(ctx, s.stream, len(s.piece))
	}
	return nil
}
