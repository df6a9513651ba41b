package moves

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/weburl"
)

// newClient returns a client that connects only to allowed addresses, even after a redirect. It
// times out on idle connections.
func (r *run) newClient() *http.Client {
	dialer := &net.Dialer{Timeout: connectLimit}
	if !r.anywhere {
		dialer.Control = r.o.Dials.Control
	}
	return &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: workers,
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return idleTimeoutConn{conn, max(r.patience, connectLimit)}, nil
		}}}
}

// idleTimeoutConn is a connection that fails when neither side sends anything.
type idleTimeoutConn struct {
	net.Conn
	patience time.Duration
}

func (c idleTimeoutConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.patience)) // Read reports a closed connection
	return c.Conn.Read(p)
}

func (c idleTimeoutConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.patience)) // so does Write
	return c.Conn.Write(p)
}

// get returns the body at a URL. It retries if the server limits the rate.
func (r *run) get(ctx context.Context, url, token, accept string) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, weburl.Hide(err)
	}
	req.Header.Set("Accept", accept)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	var body io.ReadCloser
	err = r.retry(ctx, func() error {
		resp, err := r.web.Do(req)
		if err != nil {
			return weburl.Hide(err)
		}
		if resp.StatusCode >= http.StatusMultipleChoices {
			defer resp.Body.Close()
			refusal := fmt.Errorf("%s answers %s%s", redacted(url), resp.Status, explanation(resp.Body))
			return httperr.With(resp.StatusCode, refusal)
		}
		body = checkedBody{resp.Body, resp}
		return nil
	})
	return body, err
}

// getAPI sends a request to the API of the source.
func (r *run) getAPI(ctx context.Context, path string) (io.ReadCloser, error) {
	base := strings.TrimSuffix(strings.TrimSuffix(r.request.From, "/"), "/pins")
	return r.get(ctx, base+path, r.request.Token, "application/json")
}

// explanation returns the reason in an error response from a pinning service or an IPFS Cluster,
// prefixed with a colon.
func explanation(body io.Reader) string {
	var e struct {
		Message string
		Error   struct{ Reason, Details string }
	}
	_ = json.NewDecoder(io.LimitReader(body, 4<<10)).Decode(&e) // other bodies explain nothing
	if text := cmp.Or(e.Error.Details, e.Error.Reason, e.Message); text != "" {
		return ": " + cut(text, textBytes)
	}
	return ""
}

// checkedBody is a body that fails if IPFS Cluster reports an error in the trailer.
type checkedBody struct {
	io.ReadCloser
	of *http.Response
}

func (b checkedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		if text := b.of.Trailer.Get("X-Stream-Error"); text != "" {
			err = fmt.Errorf("the server broke off: %s", text)
		}
	}
	return n, err
}
