package link

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
)

// ErrUnreachable means that a member returned no reply, or only a part of it.
var ErrUnreachable = errors.New("it cannot be reached")

// ErrUnknownMethod means that a member does not serve a path, for example because it is older.
var ErrUnknownMethod = errors.New("404 Not Found")

// Post sends a request to a member and returns the body of its reply. target is a path with
// parameters.
func Post(ctx context.Context, t http.RoundTripper, id peer.ID, target string,
	body []byte) ([]byte, error) {
	resp, err := PostStream(ctx, t, id, target, body)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	reply, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("read the answer of peer %s: %w: %w", id, ErrUnreachable, err)
	}
	return reply, nil
}

// PostStream is like Post, but streams the response. The caller closes its body.
func PostStream(ctx context.Context, t http.RoundTripper, id peer.ID, target string,
	body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+id.String()+target,
		bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("ask peer %s: %w", id, err)
	}
	resp, err := t.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("ask peer %s: %w: %w", id, ErrUnreachable, err)
	}
	if resp.StatusCode < http.StatusMultipleChoices {
		return resp, nil
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("ask peer %s: %w", id, ErrUnknownMethod)
	}
	// If reading the error response fails, use the part of the body that has arrived.
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	failure := httperr.Packed{Message: cmp.Or(string(bytes.TrimSpace(text)), resp.Status)}
	// If the body is not JSON, its plain text stays the error's message.
	_ = json.Unmarshal(text, &failure)
	return nil, fmt.Errorf("ask peer %s: %w", id, &RemoteError{resp.StatusCode, failure})
}

// WriteError responds to a member's request with an error. [Post] returns that error to the member
// with its text, its status and its code.
func WriteError(w http.ResponseWriter, err error) {
	w.Header().Set("Content-Type", "application/json")
	// The response's status is always 500, and the error's own status is in the body. Post would take
	// the status 404 to mean that the member does not know the path.
	w.WriteHeader(http.StatusInternalServerError)
	// If the error cannot be written, the requesting member has disconnected, so nobody can be told.
	_ = json.NewEncoder(w).Encode(httperr.Pack(err))
}

// RemoteError is a member's error response.
type RemoteError struct {
	// Status is the HTTP status of the member's response. httperr.Status does not return it, so it is
	// not passed on to this peer's own client.
	Status int
	cause  httperr.Packed
}

func (r *RemoteError) Error() string { return r.cause.Message }

// Unwrap returns the member's error, with the status and the code that the response's body names.
func (r *RemoteError) Unwrap() error { return r.cause.Unpack() }
