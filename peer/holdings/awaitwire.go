package holdings

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/peer/reconcile"
)

// awaitProtocol carries many questions at once, each asking whether the other peer holds a pin.
// Answers come in any order. A wait costs two short messages, and many messages share one write.
//
//	question: number, log index, time-out in ms (uvarints); CID, origin (each with a length)
//	answer:   number, flags, blocks (uvarints); error (with a length)
//
// A length is a uvarint.
const awaitProtocol protocol.ID = "/underlay/await/2"

const (
	awaitHeld = 1 << iota // a flag of an answer
	awaitGone
)

const (
	maxAwaitCID   = 1 << 17 // a CID may contain its content
	maxAwaitError = 1 << 12
	maxOrigin     = 1 << 10
)

type awaitQuestion struct {
	number uint64
	reconcile.AwaitRequest
}

type awaitAnswer struct {
	number uint64
	reconcile.AwaitReply
}

func (q awaitQuestion) append(to []byte) []byte {
	to = binary.AppendUvarint(to, q.number)
	to = binary.AppendUvarint(to, q.Index)
	to = binary.AppendUvarint(to, uint64(q.Timeout.Milliseconds()))
	to = binary.AppendUvarint(to, uint64(q.Cid.ByteLen()))
	return appendText(append(to, q.Cid.KeyString()...), q.Origin)
}

func readQuestion(r *bufio.Reader) (q awaitQuestion, err error) {
	var timeout uint64
	for _, to := range []*uint64{&q.number, &q.Index, &timeout} {
		if *to, err = binary.ReadUvarint(r); err != nil {
			return q, err
		}
	}
	raw, err := readBytes(r, maxAwaitCID)
	if err != nil {
		return q, fmt.Errorf("read CID: %w", err)
	}
	c, err := cid.Cast(raw)
	if err != nil {
		return q, fmt.Errorf("read CID: %w", err)
	}
	q.Cid = api.NewCid(c)
	q.Timeout = min(time.Duration(min(timeout, 1<<31))*time.Millisecond, maxAwait)
	origin, err := readBytes(r, maxOrigin)
	q.Origin = string(origin)
	return q, err
}

func (a awaitAnswer) append(to []byte) []byte {
	var flags uint64
	if a.Held {
		flags |= awaitHeld
	}
	if a.Gone {
		flags |= awaitGone
	}
	text := a.Error[:min(len(a.Error), maxAwaitError)]
	to = binary.AppendUvarint(to, a.number)
	to = binary.AppendUvarint(to, flags)
	to = binary.AppendUvarint(to, uint64(a.Blocks))
	return appendText(to, text)
}

func readAnswer(r *bufio.Reader) (a awaitAnswer, err error) {
	var flags, blocks uint64
	for _, to := range []*uint64{&a.number, &flags, &blocks} {
		if *to, err = binary.ReadUvarint(r); err != nil {
			return a, err
		}
	}
	text, err := readBytes(r, maxAwaitError)
	if err != nil {
		return a, fmt.Errorf("read error text: %w", err)
	}
	a.AwaitReply = reconcile.AwaitReply{
		Held: flags&awaitHeld != 0, Gone: flags&awaitGone != 0, Blocks: int(blocks & (1<<31 - 1)),
		Error: string(text),
	}
	return a, nil
}

// appendText appends the length of a text and the text.
func appendText(to []byte, text string) []byte {
	return append(binary.AppendUvarint(to, uint64(len(text))), text...)
}

// readBytes reads a length of at most limit, and then that many bytes.
func readBytes(r *bufio.Reader, limit uint64) ([]byte, error) {
	length, err := binary.ReadUvarint(r)
	if err != nil {
		return nil, err
	}
	if length > limit {
		return nil, fmt.Errorf("field has %d bytes, more than %d", length, limit)
	}
	raw := make([]byte, length)
	_, err = io.ReadFull(r, raw)
	return raw, err
}
