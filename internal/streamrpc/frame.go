package streamrpc

import (
	"bufio"
	"encoding/binary"
)

// A frame is its kind, the number of its call and the length of its body, as uvarints, and then the
// body. This is a protocol between releases. Both ends skip frames of unknown kinds.

// The kinds of frames from the caller.
const (
	// kindCall begins a call. Its body is the method's name, prefixed with its length, and then the
	// request.
	kindCall = 1
	// kindCancel cancels the handler, because the caller has given up.
	kindCancel = 2
	// kindCredit lets a feed's handler send another creditBytes, because the caller has read as many.
	kindCredit = 3
)

// The kinds of frames to the caller. All but kindPart end their call.
const (
	// kindPart carries the next bytes of a feed.
	kindPart = 4
	// kindReply carries a method's reply. At the end of a feed its body is empty.
	kindReply = 5
	// kindFailure carries the handler's error.
	kindFailure = 6
	// kindRefusal carries the reason why no handler ran.
	kindRefusal = 7
)

const (
	// MaxMessage bounds the bytes of an encoded request or reply.
	MaxMessage = 16 << 20
	// maxName bounds the bytes of a method's name, and of an error's code.
	maxName = 64
	// feedWindow is how many bytes of a feed may be sent before the caller has read them.
	feedWindow = 256 << 10
	// creditBytes is how many more bytes of a feed one frame of kindCredit allows.
	creditBytes = feedWindow / 2
	// maxCalls bounds the open calls of one stream. Further callers wait.
	maxCalls = 4096
)

type frame struct {
	kind uint64
	call uint64
	body []byte
}

func (f frame) append(to []byte) []byte {
	return AppendBytes(binary.AppendUvarint(binary.AppendUvarint(to, f.kind), f.call), f.body)
}

func readFrame(in *bufio.Reader) (frame, error) {
	fields := NewFields(in)
	f := frame{kind: fields.Number("kind of frame"), call: fields.Number("number of call")}
	f.body = fields.Bytes("frame", MaxMessage)
	return f, fields.Err()
}
