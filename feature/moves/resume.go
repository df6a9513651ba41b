package moves

import (
	"context"
	"io"
)

// resumingBody is a CAR file from the web. When it is cut off, it requests the file again and skips
// the part that it has read. If the file has changed, its blocks do not match their CIDs.
type resumingBody struct {
	io.ReadCloser
	reopen  func() (io.ReadCloser, error)
	read    int64
	resumes int
}

// resuming wraps a body that the server has begun to send from its start.
func (s *server) resuming(ctx context.Context, body io.ReadCloser,
	url, accept string) io.ReadCloser {
	return &resumingBody{ReadCloser: body,
		reopen: func() (io.ReadCloser, error) { return s.get(ctx, url, accept) }}
}

func (b *resumingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	for err != io.EOF && isCutOff(err) && b.resumes < extraTries {
		b.resumes++
		err = b.resume()
	}
	return n, err
}

func (b *resumingBody) resume() error {
	body, err := b.reopen()
	if err != nil {
		return err
	}
	if _, err := io.CopyN(io.Discard, body, b.read); err != nil {
		_ = body.Close()   // it has failed already
		if err == io.EOF { // it must not pass for the end of the file
			return io.ErrUnexpectedEOF
		}
		return err
	}
	_ = b.Close() // it has failed already
	b.ReadCloser = body
	return nil
}
