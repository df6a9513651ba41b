package rpc

import (
	"cmp"
	"io"
	"net/http"

	cmds "github.com/ipfs/go-ipfs-cmds"
)

// minDirectBytes is the least output for which a direct copy is worth its buffer.
const minDirectBytes = 64 << 10

// directEmitter sends a long stream in the pieces of its source, such as whole blocks. Kubo's
// emitter would write and flush every 4 KiB. It still sends the header and any error.
type directEmitter struct {
	cmds.ResponseEmitter
	w      http.ResponseWriter
	length uint64
}

// SetLength implements cmds.ResponseEmitter.
func (e *directEmitter) SetLength(length uint64) {
	e.length = length
	e.ResponseEmitter.SetLength(length)
}

// Emit implements cmds.ResponseEmitter.
func (e *directEmitter) Emit(value any) error {
	if stream, ok := value.(io.Reader); ok && e.length >= minDirectBytes {
		value = directCopy{stream, e.w}
	}
	return e.ResponseEmitter.Emit(value)
}

// directCopy is a reader without bytes. Its first Read copies a stream to a response.
type directCopy struct {
	from io.Reader
	to   http.ResponseWriter
}

// Read implements io.Reader.
func (c directCopy) Read([]byte) (int, error) {
	_, err := io.Copy(flushingWriter{c.to}, c.from)
	return 0, cmp.Or(err, io.EOF)
}

// flushingWriter sends each write at once, because the next block may be slow to arrive.
type flushingWriter struct{ to http.ResponseWriter }

// Write implements io.Writer.
func (w flushingWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	_ = http.NewResponseController(w.to).Flush() // the next write fails too
	return n, err
}
