package holdings

import (
	"bufio"
	"encoding/binary"
	"math"
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/peer/pins/reconcile"
)

// awaitProtocol multiplexes many questions, each asking whether the other peer holds a pin. Answers
// come in any order. A wait costs two short messages, and many messages share one write.
//
//	question: number, log index, time-out in ms (uvarints); CID, origin (each with a length)
//	answer:   number, flags, blocks (uvarints); error (with a length)
//
// A length is a uvarint.
const awaitProtocol protocol.ID = "/underlay/await/2"

const (
	awaitHeld = 1 << iota // a flag of an answer
	awaitGone
	awaitSurplus
	awaitLacks
	awaitUnchecked
	awaitFull
	awaitNotFull // release 0.4 sends neither of these two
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
	return appendText(appendText(to, q.Cid.KeyString()), q.Origin)
}

func readQuestion(r *bufio.Reader) (q awaitQuestion, err error) {
	f := fields{in: r}
	q.number = f.number("number")
	q.Index = f.number("log index")
	q.Timeout = min(time.Duration(min(f.number("timeout"), 1<<31))*time.Millisecond, maxAwait)
	q.Cid = f.cid()
	q.Origin = string(f.bytes("origin", maxOrigin))
	return q, f.err
}

func (a awaitAnswer) append(to []byte) []byte {
	var flags uint64
	if a.Held {
		flags |= awaitHeld
	}
	if a.Gone {
		flags |= awaitGone
	}
	if a.Surplus {
		flags |= awaitSurplus
	}
	if a.Lacks {
		flags |= awaitLacks
	}
	if a.Unchecked {
		flags |= awaitUnchecked
	}
	if a.Full {
		flags |= awaitFull
	} else if a.Error != "" {
		flags |= awaitNotFull
	}
	to = binary.AppendUvarint(to, a.number)
	to = binary.AppendUvarint(to, flags)
	to = binary.AppendUvarint(to, uint64(a.Blocks))
	return appendError(to, a.Error)
}

func readAnswer(r *bufio.Reader) (a awaitAnswer, err error) {
	f := fields{in: r}
	a.number = f.number("number")
	flags := f.number("flags")
	a.Held = flags&awaitHeld != 0
	a.Gone = flags&awaitGone != 0
	a.Surplus = flags&awaitSurplus != 0
	a.Lacks = flags&awaitLacks != 0
	a.Unchecked = flags&awaitUnchecked != 0
	a.Blocks = int(f.number("blocks") & math.MaxInt32)
	a.Error = f.errorText()
	a.Full = flags&awaitFull != 0 || flags&awaitNotFull == 0 && saysFull(a.Error)
	return a, f.err
}
