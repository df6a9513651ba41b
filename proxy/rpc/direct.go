package rpc

import (
	"cmp"
	"io"
	"net/http"

	cmds "github.com/ipfs/go-ipfs-cmds"
	pool "github.com/libp2p/go-buffer-pool"
)

const (
	// minDirectBytes is the least output for which a direct copy is worth its buffer.
	minDirectBytes = 64 << 10
	// directPiece is the size of that buffer.
	directPiece = 256 << 10
)

// withOutput passes the response of a command that reads content to sendDirectly.
func withOutput(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if onlyReads(r) {
			r = withOptions(r, func(o *callOptions) { o.output = w })
		}
		next.ServeHTTP(w, r)
	})
}

// sendDirectly returns an emitter that sends a stream in the pieces of its source, such as whole
// blocks. Kubo's emitter would copy it in pieces of 4 KiB. It still sends the header and any error.
func sendDirectly(req *cmds.Request, res cmds.ResponseEmitter) cmds.ResponseEmitter {
	if w := optionsOf(req.Context).output; w != nil {
		return &directEmitter{ResponseEmitter: res, w: w}
	}
	return res
}

type directEmitter struct {
	cmds.ResponseEmitter
	w     http.ResponseWriter
	short bool
}

// SetLength implements cmds.ResponseEmitter.
func (e *directEmitter) SetLength(length uint64) {
	e.short = length < minDirectBytes
	e.ResponseEmitter.SetLength(length)
}

// Emit implements cmds.ResponseEmitter.
func (e *directEmitter) Emit(value any) error {
	if stream, ok := value.(io.Reader); ok && !e.short {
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

// flushingWriter flushes after each write, because the next block may be slow to arrive.
type flushingWriter struct{ to http.ResponseWriter }

// Write implements io.Writer.
func (w flushingWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	_ = http.NewResponseController(w.to).Flush() // the next write fails too
	return n, err
}

// ReadFrom implements io.ReaderFrom, for the streams that cannot write their own pieces.
func (w flushingWriter) ReadFrom(stream io.Reader) (int64, error) {
	buffer := pool.Get(directPiece)
	defer pool.Put(buffer)
	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{stream}, buffer)
}
