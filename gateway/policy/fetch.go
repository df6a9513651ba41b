package policy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/underlay/underlay/internal/webget"
)

const (
	// fetchTimeout bounds a fetch.
	fetchTimeout = 5 * time.Minute
	// maxRedirects bounds the redirects of a list's URL.
	maxRedirects = 5
)

var errTooLarge = errors.New("larger than the limit")

// newClient returns a client that refuses redirects from https to another scheme.
func newClient() *http.Client {
	return &http.Client{Timeout: fetchTimeout, CheckRedirect: webget.SecureRedirects(maxRedirects)}
}

// validators identifies a server's version of a list.
type validators struct {
	ETag         string `json:"etag,omitempty"`
	LastModified string `json:"last_modified,omitempty"`
}

// fetch fetches a list, unless the server still has the known version; data is then nil. An
// incomplete response is an error.
func fetch(ctx context.Context, client *http.Client, url string, known validators,
	limit int64) (data []byte, now validators, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, now, err
	}
	if known.ETag != "" {
		req.Header.Set("If-None-Match", known.ETag)
	}
	if known.LastModified != "" {
		req.Header.Set("If-Modified-Since", known.LastModified)
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, now, err
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode == http.StatusNotModified && known != (validators{}):
		return nil, known, nil
	case resp.StatusCode != http.StatusOK:
		return nil, now, fmt.Errorf("the server returned %s", resp.Status)
	}
	data, err = readAll(resp.Body, resp.ContentLength, limit)
	if err != nil {
		return nil, now, err
	}
	if len(data) == 0 || data[len(data)-1] != '\n' {
		return nil, now, fmt.Errorf("%w: the last line has no newline, so the list may be incomplete",
			io.ErrUnexpectedEOF)
	}
	return data, validators{resp.Header.Get("ETag"), resp.Header.Get("Last-Modified")}, nil
}

// readAll reads a list of at most limit bytes. size is its expected length; negative: unknown.
func readAll(r io.Reader, size, limit int64) ([]byte, error) {
	if size > limit {
		return nil, fmt.Errorf("%w of %d bytes", errTooLarge, limit)
	}
	data := bytes.NewBuffer(make([]byte, 0, max(size, 0)+bytes.MinRead))
	n, err := data.ReadFrom(io.LimitReader(r, limit+1))
	if err == nil && n > limit {
		err = fmt.Errorf("%w of %d bytes", errTooLarge, limit)
	}
	return data.Bytes(), err
}
