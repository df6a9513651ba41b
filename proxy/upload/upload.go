// Package upload protects requests with long bodies. A stalled body fails, and a response waits for
// the end of the upload where a proxy could mistake it for the end of the request.
//
// Start reading at [Guard] and [Streams].
package upload

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

const (
	// Stall is the longest pause within an upload. Garbage collections keep all blocks that were
	// used since a running upload began.
	Stall = time.Minute
	// drainLimit is the limit for Drain, in bytes.
	drainLimit = 64 << 10
	// largeRead is the size of reads from a large body. The form parser would read 4 KiB at a time.
	largeRead = 64 << 10
)

// body is a request body that fails after a pause.
type body struct {
	io.ReadCloser
	conn  *http.ResponseController
	stall time.Duration
}

// Guard returns a body that fails if the client sends nothing for the duration stall.
func Guard(w http.ResponseWriter, from io.ReadCloser, stall time.Duration) io.ReadCloser {
	return &buffered{ReadCloser: &body{from, http.NewResponseController(w), stall}}
}

// buffered is a body that gets a buffer once it has proved large.
type buffered struct {
	io.ReadCloser
	read   int
	buffer *bufio.Reader
}

// Read implements io.Reader.
func (b *buffered) Read(p []byte) (int, error) {
	if b.buffer != nil {
		return b.buffer.Read(p)
	}
	n, err := b.ReadCloser.Read(p)
	b.read += n
	if b.read > largeRead {
		b.buffer = bufio.NewReaderSize(b.ReadCloser, largeRead)
	}
	return n, err
}

// Read implements io.Reader.
func (u *body) Read(p []byte) (int, error) {
	_ = u.conn.SetReadDeadline(time.Now().Add(u.stall)) // fails if the connection is closed
	n, err := u.ReadCloser.Read(p)
	if err == nil {
		return n, nil
	}
	_ = u.conn.SetReadDeadline(time.Time{})
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("the client has sent nothing for %s: %w", u.stall, err)
	}
	return n, err
}

// Drain discards the rest of a body, up to drainLimit. It reports whether it reached the end.
func Drain(body io.Reader) bool {
	n, err := io.CopyN(io.Discard, body, drainLimit)
	return n < drainLimit && errors.Is(err, io.EOF)
}
