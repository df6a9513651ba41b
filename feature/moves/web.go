package moves

import (
	"context"
	"io"
	"net/http"
	"path/filepath"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/moves/folder"
	"github.com/underlay/underlay/internal/webget"
)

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
		Data:       filepath.Dir(r.o.Dir),
		OnThrottle: func(error) { r.note("the bucket has asked to slow down, so the move takes longer") }})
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
		body, err = s.run.getOnce(ctx, url, "", accept)
		return err
	})
	return body, err
}

// readAPI sends a request to the API of the source, and passes the response body to a callback. It
// repeats the request and the callback if the connection breaks.
func (s *webSource) readAPI(ctx context.Context, path, query string,
	read func(io.Reader) error) error {
	url := webget.JoinURL(s.run.request.From, "/pins", path, query)
	return s.retry(ctx, func() error {
		body, err := s.run.getOnce(ctx, url, s.run.request.Token, "application/json")
		if err != nil {
			return err
		}
		defer body.Close()
		return read(body)
	})
}

func (r *run) getOnce(ctx context.Context, url, token, accept string) (io.ReadCloser, error) {
	header := http.Header{"Accept": {accept}}
	if token != "" {
		header.Set("Authorization", "Bearer "+token)
	}
	return webget.Get(ctx, r.web, url, header)
}
