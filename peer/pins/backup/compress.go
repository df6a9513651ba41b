package backup

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// maxWindow bounds the memory for reading zstd. The program zstd needs more only with --long or
// --ultra.
const maxWindow = 32 << 20

// Compress calls write with a writer that compresses with zstd into w.
func Compress(w io.Writer, write func(io.Writer) error) error {
	out, err := newCompressor(w)
	if err == nil {
		err = write(out)
	}
	if err != nil {
		return err
	}
	return out.Close()
}

func newCompressor(w io.Writer) (*zstd.Encoder, error) {
	return zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
}

// decompressingReader reads the text of a file that may be compressed with zstd or gzip.
type decompressingReader struct {
	file errTrackingReader
	text io.Reader // nil before the first read
	err  error     // ends all reads
}

func unpack(r io.Reader) io.Reader {
	return &decompressingReader{file: errTrackingReader{Reader: r}}
}

// Read implements io.Reader. Errors of the file itself stay as they are, and all others match
// ErrDamaged.
func (r *decompressingReader) Read(p []byte) (n int, err error) {
	if r.err != nil {
		return 0, r.err
	}
	if r.text == nil {
		r.text, err = decompressor(bufio.NewReaderSize(&r.file, 64<<10))
	}
	if err == nil {
		n, err = r.text.Read(p)
	}
	switch {
	case err == nil:
		return n, nil
	case r.file.err != nil:
		err = r.file.err
	case errors.Is(err, io.EOF):
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		err = fmt.Errorf("%w: its compression needs more than %d MiB of memory; unpack it first",
			ErrDamaged, maxWindow>>20)
	default:
		err = fmt.Errorf("%w: cannot decompress it: %w", ErrDamaged, err)
	}
	r.err = err
	return n, err
}

// decompressor returns the reader that suits the first bytes of a file. None needs to be closed.
func decompressor(file *bufio.Reader) (io.Reader, error) {
	start, err := file.Peek(4)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		return gzip.NewReader(file)
	case string(start) == "\x28\xb5\x2f\xfd", string(start) == "\x50\x2a\x4d\x18": // or pzstd's index
		return zstd.NewReader(file, zstd.WithDecoderConcurrency(1), // so it starts no goroutine
			zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderMaxMemory(maxWindow))
	}
	return file, nil
}

type errTrackingReader struct {
	io.Reader
	err error
}

func (r *errTrackingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}
