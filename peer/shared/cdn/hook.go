package cdn

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/weburl"
)

// batchSize is the number of entries in one call of the hook, and in one deletion.
const batchSize = 100

// Hook is a URL that purges content from a CDN.
type Hook struct {
	URL       weburl.URL // empty: there is none
	TokenFile string     // file with the bearer token; empty: no token
}

// message is the body of a call.
type message struct {
	Paths []string       `json:"paths"`           // content paths, with everything below them
	Hosts []string       `json:"hosts,omitempty"` // websites, including all their paths
	Rules []api.DenyRule `json:"rules"`
	Tags  []string       `json:"tags"` // cover all of the above, under every address
}

// newMessage returns a message whose lists are empty, and not null.
func newMessage() *message {
	return &message{Paths: []string{}, Rules: []api.DenyRule{}, Tags: []string{}}
}

// send implements target. Each kind of entry has its own call, so that a hook that refuses one kind
// still gets the others.
func (h Hook) send(ctx context.Context,
	due []*pendingPurge) (confirmed []*pendingPurge, failed error) {
	if h.URL == "" {
		return due, nil
	}
	for _, prefix := range []string{rulePrefix, stalePrefix, namePrefix} {
		var sent []*pendingPurge
		m := newMessage()
		for _, e := range due {
			if e.prefix == prefix && len(sent) < batchSize {
				sent = append(sent, e)
				e.addTo(m)
				m.Tags = union(m.Tags, e.tags())
			}
		}
		if len(sent) == 0 {
			continue
		}
		if err := h.call(ctx, m); err == nil {
			confirmed = append(confirmed, sent...)
		} else if failed == nil || failed.Error() != err.Error() {
			failed = errors.Join(failed, err)
		}
	}
	return confirmed, failed
}

// call sends a message to the hook. A status below 300 confirms the purge.
func (h Hook) call(ctx context.Context, m *message) error {
	resp, _, err := post(ctx, string(h.URL), h.TokenFile, m)
	switch {
	case err != nil:
		return fmt.Errorf("call the purge hook: %w", err)
	case resp.StatusCode >= http.StatusMultipleChoices:
		return fmt.Errorf("call the purge hook: it returned %s", resp.Status)
	}
	return nil
}
