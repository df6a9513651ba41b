package moves

import (
	"context"
	"io"
)

// resumingBody reads a CAR file from the web. If the connection breaks, it requests the file again
// and skips the bytes already read. A file that changed meanwhile is detected, because its blocks
// no longer match their CIDs.
type resumingBody struct {
	io.ReadCloser
	reopen  func() (io.ReadCloser, error)
	read    int64
	resumes int
}

// resumable wraps the unread body of a response in a resumingBody.
func (s *webSource) resumable(ctx context.Context, body io.ReadCloser,
	url, accept string) io.ReadCloser {
	return &resumingBody{ReadCloser: body,
		reopen: func() (io.ReadCloser, error) { return s.get(ctx, url, accept) }}
}

func (b *resumingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	for err != io.EOF && isCutOff(err) && b.resumes < maxRetries {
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
		_ = body.Close() // the read error matters more than an error of Close
		// A shorter second response must not look like the regular end of the file.
		if err == io.EOF {
			return io.ErrUnexpectedEOF
		}
		return err
	}
	_ = b.Close() // the old connection is already broken, so an error of Close does not matter
	b.ReadCloser = body
	return nil
}
