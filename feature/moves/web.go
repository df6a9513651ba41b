package moves

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/weburl"
)

// maxNodes bounds the addresses of nodes in the record of a move.
const maxNodes = 64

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

// idleTimeoutConn is a connection that fails when no byte moves in either direction.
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
func (r *run) get(ctx context.Context, url, token, accept string) (body io.ReadCloser, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, weburl.Hide(err)
	}
	if req.Header.Set("Accept", accept); token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	err = r.retry(ctx, func() error {
		resp, err := r.web.Do(req)
		if err != nil {
			return weburl.Hide(err)
		}
		if body = (checkedBody{resp.Body, resp}); resp.StatusCode < http.StatusMultipleChoices {
			return nil
		}
		defer body.Close()
		return httperr.With(resp.StatusCode, fmt.Errorf("%s answers %s%s", redacted(url), resp.Status,
			explanation(body)))
	})
	return body, err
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

// addNode lets all members connect to a node, if its address is allowed.
func (r *run) addNode(ctx context.Context, address string) error {
	addr, err := ma.NewMultiaddr(address)
	allowed := []ma.Multiaddr{addr}
	if err == nil && !r.anywhere {
		allowed, err = r.o.Dials.Resolve(ctx, r.o.Node.DNSResolver, addr)
	}
	if err != nil || r.dry {
		return err
	}
	r.update(func(m *move) {
		for _, a := range allowed {
			text := a.String()
			if len(m.Nodes) < maxNodes && len(text) < textBytes && !slices.Contains(m.Nodes, text) {
				m.Nodes = append(m.Nodes, text)
			}
		}
	})
	return nil
}
