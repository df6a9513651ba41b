package cdn

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/textfile"
	"github.com/underlay/underlay/internal/weburl"
)

const (
	// hookTimeout bounds a call of the hook.
	hookTimeout = 30 * time.Second
	// hookAnswerBytes bounds how much of its response is read.
	hookAnswerBytes = 64 << 10
)

// Hook is a URL that purges content from a CDN.
type Hook struct {
	URL       weburl.URL // empty: there is no CDN
	TokenFile string     // file with the bearer token; empty: no token
}

// message is the body of a call.
type message struct {
	Paths []string        `json:"paths"`           // content paths, with everything below them
	Hosts []string        `json:"hosts,omitempty"` // websites, including all their paths
	Rules []wire.DenyRule `json:"rules"`
}

// newMessage returns a message whose lists are empty, and not null.
func newMessage() *message { return &message{Paths: []string{}, Rules: []wire.DenyRule{}} }

// call sends a message to the hook. A status below 300 confirms the purge.
func (h Hook) call(ctx context.Context, m *message) error {
	body, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("encode a purge: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, hookTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, string(h.URL), bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("call the purge hook: %w", weburl.Hide(err))
	}
	req.Header.Set("Content-Type", "application/json")
	if h.TokenFile != "" {
		token, err := textfile.Read(h.TokenFile)
		if err != nil {
			return fmt.Errorf("read the token of the purge hook: %w", err)
		}
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	// Calls are rare, so no connection stays open.
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	// A redirect does not count as success.
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("call the purge hook: %w", weburl.Hide(err))
	}
	defer resp.Body.Close()
	// Only the status matters.
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, hookAnswerBytes))
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("call the purge hook: it returned %s", resp.Status)
	}
	return nil
}
