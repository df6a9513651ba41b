package exchange

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// Protocol is a stream with requests in one direction and their replies, in order, in the other.
//
//	request: kind (1 byte), length of the CID (1 byte), CID
//	reply:   kind (1 byte); for a block its length (4 bytes, big endian) and its content;
//	         for replyCold only the length
//
// A cold block is requested again on a stream of its own, whose requests are all of kindGetCold.
// Other blocks thus never wait for the place.
const Protocol protocol.ID = "/underlay/blocks/3"

// offerProtocol is Protocol with offers. An offer is a request that is followed by its block, in
// the form of a reply.
const offerProtocol protocol.ID = "/underlay/blocks/2"

// Kinds of requests.
const (
	kindGet     = 1 // reply: any but replyPresent
	kindHas     = 2 // reply: replyAbsent, replyPresent or replyCannotRead
	kindOffer   = 3 // no reply
	kindGetCold = 4 // reply: as to kindGet, but not replyCold
)

// Kinds of replies.
const (
	replyAbsent     = 0
	replyPresent    = 1
	replyBlock      = 2
	replyTooLarge   = 3 // a release before 0.4 has stored the block, or an adopted repository has it
	replyCold       = 4 // the block is in the member's place
	replyCannotRead = 5 // the member has the block, but its place fails
)

const maxCID = 128

var errMalformed = errors.New("malformed message")

// request asks about one block.
type request struct {
	kind byte
	cid  cid.Cid
}

// isRequestable reports whether a CID can be requested. A longer one contains its content, so it
// needs no request.
func isRequestable(c cid.Cid) bool { return c.Defined() && c.ByteLen() <= maxCID }

func writeRequest(w *bufio.Writer, r request) error {
	if _, err := w.Write([]byte{r.kind, byte(r.cid.ByteLen())}); err != nil {
		return err
	}
	_, err := w.WriteString(r.cid.KeyString())
	return err
}

// readRequest returns io.EOF when the stream ends between two requests.
func readRequest(r *bufio.Reader) (request, error) {
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return request{}, err
	}
	kind := head[0]
	length := int(head[1])
	if kind < kindGet || kind > kindGetCold || length == 0 || length > maxCID {
		return request{}, fmt.Errorf("%w: request of kind %d with a CID of %d bytes", errMalformed,
			kind, length)
	}
	raw := make([]byte, length)
	if _, err := io.ReadFull(r, raw); err != nil {
		return request{}, noEOF(err)
	}
	c, err := cid.Cast(raw)
	if err != nil {
		return request{}, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return request{kind, c}, nil
}

// reply is a member's response to one request.
type reply struct {
	kind byte
	data []byte // only for replyBlock
	size int    // only for replyCold
}

func writeReply(w *bufio.Writer, a reply) error {
	if err := w.WriteByte(a.kind); err != nil || a.kind != replyBlock && a.kind != replyCold {
		return err
	}
	if _, err := w.Write(binary.BigEndian.AppendUint32(w.AvailableBuffer(),
		uint32(max(len(a.data), a.size)))); err != nil {
		return err
	}
	if len(a.data) > w.Size() { // so that neither side copies a part of it through its buffer
		if err := w.Flush(); err != nil {
			return err
		}
	}
	_, err := w.Write(a.data)
	return err
}

// readReply reads the reply to a request of the given kind. pooled is passed to newBuffer.
func readReply(r *bufio.Reader, to byte, pooled bool) (reply, error) {
	kind, err := r.ReadByte()
	if err != nil {
		return reply{}, err
	}
	switch {
	case kind == replyAbsent, kind == replyCannotRead, kind == replyPresent && to == kindHas,
		kind == replyTooLarge && to != kindHas:
		return reply{kind: kind}, nil
	case kind == replyBlock && to != kindHas, kind == replyCold && to == kindGet:
	default:
		return reply{}, fmt.Errorf("%w: answer of kind %d to a request of kind %d",
			errMalformed, kind, to)
	}
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return reply{}, noEOF(err)
	}
	length := binary.BigEndian.Uint32(size[:])
	if length > blocks.MaxSize {
		return reply{}, fmt.Errorf("%w: a block of %d bytes", errMalformed, length)
	}
	if kind == replyCold {
		return reply{kind: kind, size: int(length)}, nil
	}
	data := newBuffer(int(length), pooled)
	if _, err := io.ReadFull(r, data); err != nil {
		return reply{}, noEOF(err)
	}
	return reply{kind: replyBlock, data: data}, nil
}

// peekSize returns the size of the block in the next reply, or 0. readReply reports any error.
func peekSize(r *bufio.Reader) uint32 {
	if kind, err := r.Peek(1); err != nil || kind[0] != replyBlock {
		return 0
	}
	head, err := r.Peek(5)
	if err != nil {
		return 0
	}
	return binary.BigEndian.Uint32(head[1:])
}

// noEOF replaces io.EOF within a message by io.ErrUnexpectedEOF.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
