package link

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"
)

// ErrUnreachable means that a member returned no answer, or only a part of it.
var ErrUnreachable = errors.New("it cannot be reached")

// Post sends a request to a member and returns the body of its answer. target is a path with
// parameters.
func Post(ctx context.Context, t http.RoundTripper, id peer.ID, target string,
	body []byte) ([]byte, error) {
	resp, err := PostStream(ctx, t, id, target, body)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("read the answer of peer %s: %w: %w", id, ErrUnreachable, err)
	}
	return answer, nil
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
		return nil, fmt.Errorf("ask peer %s: 404 Not Found", id)
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // as much as has arrived
	failure := struct{ Message string }{string(bytes.TrimSpace(text))}
	_ = json.Unmarshal(text, &failure) // kubo's errors are JSON, all others plain text
	return nil, fmt.Errorf("ask peer %s: %w", id, &Refusal{resp.StatusCode, failure.Message})
}

// Refusal is the error in a member's answer. Its status is not that of the caller's own request.
type Refusal struct {
	Status  int
	Message string
}

func (r *Refusal) Error() string { return r.Message }
