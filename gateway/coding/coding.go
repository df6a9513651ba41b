// Package coding chooses and produces the content codings of HTTP responses: Brotli and gzip.
//
// It keeps nothing. The caller caches the results, and bounds how many are produced at once.
//
// Start reading at [Coding].
package coding

import (
	"bytes"
	"errors"
	"io"
	"math/bits"
	"strings"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
)

// Coding is a value of Content-Encoding.
type Coding string

// The supported codings.
const (
	Brotli Coding = "br"
	Gzip   Coding = "gzip"
)

// The levels are a compromise, because the first visitor waits for the result. Higher ones save
// little more, and are much slower.
const (
	brotliLevel = 6
	gzipLevel   = 6
)

// ErrUseless means that a coding does not give a usable, smaller copy of the content.
var ErrUseless = errors.New("no usable compressed copy")

// Source passes content to a function, piece by piece, until the function fails.
type Source func(to func([]byte) error) error

// All returns the codings, the best one first.
func All() []Coding { return []Coding{Brotli, Gzip} }

// Suffix returns the ending that build tools give to a compressed copy of a file.
func (c Coding) Suffix() string {
	if c == Gzip {
		return ".gz"
	}
	return ".br"
}

// IsCompressible reports whether content of a media type is worth compressing.
func IsCompressible(mediaType string) bool {
	kind, _, _ := strings.Cut(strings.ToLower(mediaType), ";")
	switch kind = strings.TrimSpace(kind); kind {
	case "application/json", "application/javascript", "application/x-javascript",
		"application/xml", "application/wasm", "application/yaml", "application/toml",
		"application/x-ndjson", "application/x-subrip", "application/vnd.apple.mpegurl",
		"application/vnd.ms-fontobject", "font/ttf", "font/otf", "image/x-icon":
		return true
	}
	return strings.HasPrefix(kind, "text/") || strings.HasSuffix(kind, "+json") ||
		strings.HasSuffix(kind, "+xml")
}

// Compress returns the coding of content with this size. It returns ErrUseless as soon as the
// result has more than limit bytes.
func (c Coding) Compress(content Source, size, limit int64) ([]byte, error) {
	out := &boundedBuffer{limit: limit}
	w := c.writer(out, size)
	err := content(func(piece []byte) error {
		_, err := w.Write(piece)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return bytes.Clone(out.data), nil // without spare capacity
}

func (c Coding) writer(to io.Writer, size int64) io.WriteCloser {
	if c == Gzip {
		w, _ := gzip.NewWriterLevel(to, gzipLevel) // fails only for an invalid level
		return w
	}
	// The window determines the memory of the encoder, and need not exceed the content.
	window := min(max(bits.Len64(uint64(size)), 18), 22)
	return brotli.NewWriterOptions(to, brotli.WriterOptions{Quality: brotliLevel, LGWin: window})
}

// Verify returns ErrUseless unless compressed decodes to exactly the content. It decodes no more
// than the size of the content.
func (c Coding) Verify(compressed []byte, content Source) error {
	r, err := c.reader(bytes.NewReader(compressed))
	if err != nil {
		return ErrUseless
	}
	var decoded []byte
	err = content(func(piece []byte) error {
		decoded = append(decoded[:0], piece...)
		if _, err := io.ReadFull(r, decoded); err != nil || !bytes.Equal(decoded, piece) {
			return ErrUseless
		}
		return nil
	})
	if err != nil {
		return err
	}
	if _, err := io.ReadFull(r, make([]byte, 1)); err != io.EOF {
		return ErrUseless
	}
	return nil
}

func (c Coding) reader(from io.Reader) (io.Reader, error) {
	if c == Brotli {
		return brotli.NewReader(from), nil
	}
	r, err := gzip.NewReader(from)
	if err != nil {
		return nil, err
	}
	r.Multistream(false) // browsers stop after the first member
	return r, nil
}

// boundedBuffer collects bytes up to a limit.
type boundedBuffer struct {
	data  []byte
	limit int64
}

// Write implements io.Writer.
func (b *boundedBuffer) Write(p []byte) (int, error) {
	if int64(len(b.data)+len(p)) > b.limit {
		return 0, ErrUseless
	}
	b.data = append(b.data, p...)
	return len(p), nil
}
