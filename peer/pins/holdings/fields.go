package holdings

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// Limits of the fields of messages, in bytes.
const (
	maxCID    = 1 << 17 // a CID may contain its content
	maxError  = 1 << 12
	maxOrigin = 1 << 10
	maxSelf   = 1 << 16
)

// fields reads the fields of a message. After the first error every call returns a zero value, so
// callers check err once.
type fields struct {
	in  *bufio.Reader
	err error
}

// fail records the first error. what names the field.
func (f *fields) fail(what string, err error) {
	if f.err == nil && err != nil {
		f.err = fmt.Errorf("read %s: %w", what, err)
	}
}

// number reads a uvarint.
func (f *fields) number(what string) uint64 {
	if f.err != nil {
		return 0
	}
	n, err := binary.ReadUvarint(f.in)
	f.fail(what, err)
	return n
}

// bytes reads a length of at most limit, and then that many bytes.
func (f *fields) bytes(what string, limit uint64) []byte {
	length := f.number(what)
	if length > limit {
		f.fail(what, fmt.Errorf("field has %d bytes, more than %d", length, limit))
	}
	if f.err != nil {
		return nil
	}
	raw := make([]byte, length)
	_, err := io.ReadFull(f.in, raw)
	f.fail(what, err)
	return raw
}

func (f *fields) cid() api.Cid {
	c, err := api.CastCid(f.bytes("CID", maxCID))
	f.fail("CID", err)
	return c
}

func (f *fields) errorText() string { return string(f.bytes("error text", maxError)) }

// appendText appends the length of a text and the text.
func appendText(to []byte, text string) []byte {
	return append(binary.AppendUvarint(to, uint64(len(text))), text...)
}

// appendError appends the text of an error, truncated if it is too long.
func appendError(to []byte, text string) []byte {
	return appendText(to, text[:min(len(text), maxError)])
}
