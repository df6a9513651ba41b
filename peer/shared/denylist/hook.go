package denylist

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
	URL       weburl.URL
	TokenFile string // file with the bearer token; empty: no token
}

// purge is the body of a call.
type purge struct {
	Paths []string        `json:"paths"`           // content paths, with everything below them
	Hosts []string        `json:"hosts,omitempty"` // websites, including all their paths
	Rules []wire.DenyRule `json:"rules"`
}

// Purge sends the paths of the rules to the hook. A status below 300 confirms the purge.
func (h Hook) Purge(ctx context.Context, rules []wire.DenyRule) error {
	message := purge{Paths: []string{}, Rules: rules}
	for _, r := range rules {
		message.Paths = append(message.Paths, pathsOf(r.Rule)...)
	}
	return h.call(ctx, message)
}

// PurgeNames is Purge for the addresses of names that have changed.
func (h Hook) PurgeNames(ctx context.Context, paths, hosts []string) error {
	return h.call(ctx, purge{Paths: paths, Hosts: hosts, Rules: []wire.DenyRule{}})
}

func (h Hook) call(ctx context.Context, message purge) error {
	body, err := json.Marshal(message)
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
