// This file can be deleted with support for release 0.4.
//
// Members of that release send orders and replies in gob, and name no Content-Type. A lender
// answers in the form of the request. A borrower sends its first order after the response's header,
// so it can use the form of the response.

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

// gobMessages implements messages for release 0.4. gob knows the fields of order by their names.
type gobMessages struct {
	in  *gob.Decoder
	out *gob.Encoder
}

// gobReply is a reply whose error has no code.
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
