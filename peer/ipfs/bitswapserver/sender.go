package bitswapserver

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/traffic"
)

// stallTimeout is how long a client may take to accept one piece of a message.
const stallTimeout = 2 * time.Minute

var errNoStream = errors.New("the client accepts no stream")

// sender writes messages to one client. They share a stream, whose window grows with the line. A
// new stream would wait for a round trip after 256 KiB. At 50 ms, one stream is 4.5 times as fast.
type sender struct {
	host     host.Host
	client   peer.ID
	messages *messageCache
	frames   *frameSizer
	pacer    pacer
	flow     traffic.Flow

	stream    network.Stream // nil until needed
	stopWatch func() bool    // ends the stream's watch for the shutdown
	piece     []byte         // the only data that a blocked write holds
}

// send writes one message, and returns how many bytes it has written. After an error the next call
// uses a new stream.
func (s *sender) send(ctx context.Context, batch []reply) (written int, err error) {
	if s.stream == nil && s.openStream(ctx) != nil {
		return 0, errNoStream
	}
	if written, err = s.write(ctx, batch); err != nil {
		_ = s.stream.Reset() // may be reset already
		s.closeStream()
	}
	return written, err
}

// closeIdleStream closes the stream after a long wait for the rate, so that the next message gets a
// new one. Helia resets an idle stream, and a write may not notice that.
func (s *sender) closeIdleStream(waited time.Duration) {
	if waited > idleTimeout {
		s.closeStream()
	}
}

func (s *sender) isConnected() bool {
	return s.host.Network().Connectedness(s.client) == network.Connected
}

func (s *sender) openStream(ctx context.Context) error {
	stream, err := s.host.NewStream(network.WithNoDial(ctx, "reply"), s.client, bsnet.ProtocolBitswap,
		bsnet.ProtocolBitswapOneOne, bsnet.ProtocolBitswapOneZero, bsnet.ProtocolBitswapNoVers)
	if err != nil {
		return err
	}
	s.stream = stream
	s.pacer = newPacer()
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

func (s *sender) write(ctx context.Context, batch []reply) (written int, err error) {
	o := &outgoing{replies: batch, protocol: s.stream.Protocol()}
	defer s.messages.remove(o)
	for written == 0 || written < o.size {
		if s.piece, err = s.messages.appendPiece(ctx, s.piece[:0], o, written); err != nil {
			return written, err
		}
		_ = s.stream.SetWriteDeadline(time.Now().Add(stallTimeout)) // a broken stream fails below
		for frame := range slices.Chunk(s.piece, s.frames.size(s.stream.Conn(), len(s.piece))) {
			n, err := s.stream.Write(frame)
			if written += n; err != nil {
				return written, err
			}
		}
		s.pacer.wrote(ctx, s.stream, len(s.piece))
	}
	return written, nil
}
