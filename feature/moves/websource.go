package moves

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"syscall"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/webget"
)

// webSource decides which failures of a web server are retried, and when. One goroutine uses it.
type webSource struct {
	run *run
	// isGateway is set for an IPFS gateway. Its errors other than 429 and 503 get few retries,
	// because they may mean that it cannot find the content, which the next gateway may have.
	isGateway bool
	reached   bool // the server has responded before, so a refused connection means a restart
	failures  int  // a gateway's failures, not counting 429 and 503
}

// maxRetries limits how often a failed gateway request is retried, and how often an interrupted
// download is resumed.
const maxRetries = 2

// retry repeats f while the server's errors are temporary, for at most the move's stall timeout.
func (s *webSource) retry(ctx context.Context, f func() error) error {
	var notBefore time.Time
	return s.run.retry(ctx, func() error {
		if wait := time.Until(notBefore); wait > 0 && !syncs.Sleep(ctx, wait) {
			return ctx.Err()
		}
		err := f()
		refused, _ := errors.AsType[webget.StatusError](err)
		s.reached = s.reached || err == nil || refused.Status != 0 || isBroken(err)
		switch {
		case err == nil || ctx.Err() != nil || !s.mayRecover(err):
			return err
		case refused.Wait > s.run.stallTimeout:
			// The error is not wrapped, because its HTTP status would cause another retry.
			return fmt.Errorf("%s, and asks to wait %s; repeat the move then, or raise its patience",
				err.Error(), human.Duration(refused.Wait))
		}
		notBefore = time.Now().Add(refused.Wait)
		return httperr.With(http.StatusServiceUnavailable, err)
	})
}

func (s *webSource) mayRecover(err error) bool {
	if isTransient(err) {
		return true
	}
	// A gateway's timeout is not retried, because it means that the gateway cannot find the content.
	if s.isGateway {
		s.failures++
		status := httperr.Status(err)
		return s.failures <= maxRetries && (isCutOff(err) ||
			status == http.StatusInternalServerError || status == http.StatusBadGateway)
	}
	if refused, ok := errors.AsType[webget.StatusError](err); ok {
		return refused.Status == http.StatusRequestTimeout ||
			refused.Status >= http.StatusInternalServerError && refused.Status != http.StatusNotImplemented
	}
	return isBroken(err) || s.reached && errors.As(err, new(*net.OpError))
}

// isBroken reports whether an established connection has ended early or fallen silent.
func isBroken(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op != "dial" && op.Timeout() {
		return true
	}
	return isCutOff(err)
}

// isCutOff reports whether an established connection has ended early.
func isCutOff(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// newClient returns a client that connects only to the addresses that the move may use.
func (r *run) newClient() *http.Client {
	rule := &r.o.Dials
	if r.dialAnywhere {
		rule = nil
	}
	return webget.NewClientWithTimeout(rule, max(r.stallTimeout, connectTimeout))
}

// openFolder opens a directory, or a bucket with the S3 credentials of the move's request.
func (r *run) openFolder(ctx context.Context, place string) (folder.Folder, error) {
	return folder.Open(ctx, place, folder.Options{S3: api.S3Access(r.request.S3), Client: r.web,
		Data: filepath.Dir(r.o.Dir),
		OnThrottle: func(error) {
			r.note("the bucket has asked to slow down, so the move takes longer")
		}})
}

// getCAR returns the CAR file at a URL. It retries until the body begins, and resumes a body that
// is cut off.
func (s *webSource) getCAR(ctx context.Context, url, accept string) (io.ReadCloser, error) {
	body, err := s.get(ctx, url, accept)
	if err != nil {
		return nil, err
	}
	return s.resumable(ctx, body, url, accept), nil
}

func (s *webSource) get(ctx context.Context, url, accept string) (body io.ReadCloser, err error) {
	err = s.retry(ctx, func() (err error) {
		body, err = webget.Get(ctx, s.run.web, url, http.Header{"Accept": {accept}})
		return err
	})
	return body, err
}

// readAPI sends a request to the API of the source, and passes the response body to a callback. It
// repeats the request and the callback if the connection breaks.
func (s *webSource) readAPI(ctx context.Context, path, query string,
	read func(io.Reader) error) error {
	url := webget.JoinURL(s.run.request.From, "/pins", path, query)
	header := http.Header{"Accept": {"application/json"}}
	if token := s.run.request.Token; token != "" {
		header.Set("Authorization", "Bearer "+token)
	}
	return s.retry(ctx, func() error {
		body, _, err := webget.GetList(ctx, s.run.web, url, header)
		if err != nil {
			return err
		}
		defer body.Close()
		return read(body)
	})
}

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
