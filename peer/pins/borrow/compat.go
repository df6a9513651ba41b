// This file can be deleted when support for release 0.4 ends.
//
// Members of that release send orders and replies in gob, and name no Content-Type. A lender
// replies in the encoding that the HTTP request's header names. A borrower sends its first order
// after it has read the response's header, and uses the encoding that this header names.

package borrow

import (
	"encoding/gob"
	"io"
	"net/http"

	"github.com/underlay/underlay/internal/httperr"
)

// messagesFor returns the reader and writer of a loan's messages, in the encoding that the other
// peer's header names.
func messagesFor(header http.Header, in io.Reader, out io.Writer) messages {
	if header.Get("Content-Type") == mediaType {
		return newJSONMessages(in, out)
	}
	return gobMessages{gob.NewDecoder(in), gob.NewEncoder(out)}
}

// gobMessages implements the interface messages for release 0.4. gob matches fields by name, so the
// fields of the type order must keep their names.
type gobMessages struct {
	in  *gob.Decoder
	out *gob.Encoder
}

// gobReply is a reply as release 0.4 encodes it. Its error is a text, an HTTP status and the flag
// Full, instead of an httperr.Packed.
type gobReply struct {
	Data      []byte
	Missing   bool
	Bytes     uint64
	Estimated bool
	Error     string
	Status    int
	Full      bool // true if the lender failed for lack of room
	OverBytes uint64
}

func (m gobMessages) writeOrder(o order) error { return m.out.Encode(o) }

func (m gobMessages) readOrder() (order, error) {
	var o order
	err := m.in.Decode(&o)
	return o, err
}

func (m gobMessages) writeReply(r reply) error {
	return m.out.Encode(gobReply{Data: r.Data, Missing: r.Missing, Bytes: r.Bytes,
		Estimated: r.Estimated, Error: r.Error.Message, Status: r.Error.Status,
		Full: r.Error.Code == httperr.NoRoom, OverBytes: r.OverBytes})
}

func (m gobMessages) readReply() (reply, error) {
	var old gobReply
	err := m.in.Decode(&old)
	r := reply{Data: old.Data, Missing: old.Missing, Bytes: old.Bytes, Estimated: old.Estimated,
		Error: httperr.Packed{Message: old.Error, Status: old.Status}, OverBytes: old.OverBytes}
	if old.Full {
		r.Error.Code = httperr.NoRoom
	}
	return r, err
}
