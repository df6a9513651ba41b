package streamrpc

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/underlay/underlay/internal/httperr"
)

var (
	// ErrNotDelivered reports a call whose handler has certainly not run, and never will.
	ErrNotDelivered = errors.New("the call was not delivered")
	// ErrLost reports a call whose stream ended before the reply. Its handler may have run.
	ErrLost = errors.New("the stream ended before the reply")

	errClosed = errors.New("the peer is closing")
)

// Limits of the fields of a handler's error.
const (
	maxErrorText = 4 << 10
	maxStatus    = 999
)

func notDelivered(why error) error { return fmt.Errorf("%w: %w", ErrNotDelivered, why) }

func errTooLarge(size int) error {
	return fmt.Errorf("the message has %d bytes, more than %d", size, MaxMessage)
}

// refusalFrame returns the frame for a request that cannot be decoded.
func refusalFrame(err error) (kind uint64, body []byte) {
	return kindRefusal, []byte("invalid request: " + err.Error())
}

// failureFrame returns the frame for a handler's error: its text, its code and its HTTP status.
func failureFrame(err error) (kind uint64, body []byte) {
	packed := httperr.Pack(err)
	body = AppendBytes(nil, packed.Message[:min(len(packed.Message), maxErrorText)])
	body = AppendBytes(body, string(packed.Code))
	return kindFailure, binary.AppendUvarint(body, uint64(packed.Status))
}

// readFailure returns the error in a frame of kindFailure. It never returns nil.
func readFailure(body []byte) error {
	f := NewFields(bytes.NewReader(body))
	packed := httperr.Packed{Message: cmp.Or(f.Text("error text", maxErrorText), "the call failed"),
		Code: httperr.Code(f.Text("error code", maxName)), Status: f.Count("status", maxStatus)}
	if err := f.Err(); err != nil {
		// Format with %v and not %w, so that a feed's reader cannot mistake the error for io.EOF.
		return fmt.Errorf("the call failed with an unreadable error: %v", err)
	}
	return packed.Unpack()
}
