package cdn

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/weburl"
)

// The limits of Cloudflare's Free plan, which every other plan meets or exceeds. They apply to the
// whole account, so other programs may use up the calls.
// See https://developers.cloudflare.com/cache/how-to/purge-cache/#availability-and-limits.
const (
	tagsPerCall = 100
	callEvery   = time.Minute / 5
	callBurst   = 25
	// longestPause bounds Retry-After. Cloudflare blocks a token for five minutes at most.
	longestPause = 10 * time.Minute
)

// Error codes of Cloudflare's API.
const (
	codeRateLimit = 1134
	codeBadHeader = 6003 // the token has the wrong form
	codeNoRoute   = 7003 // the zone ID is unknown
)

// Cloudflare is a zone whose cache is purged through Cloudflare's API.
type Cloudflare struct {
	URL       weburl.URL // of the API
	Zone      string     // its ID; empty: there is none
	TokenFile string
}

// zone is the target for Cloudflare.
type zone struct {
	Cloudflare
	now      func() time.Time
	calls    *rate.Limiter
	resumeAt time.Time // the end of a pause that Cloudflare has asked for
}

func newZone(c Cloudflare) *zone {
	return &zone{Cloudflare: c, now: time.Now,
		calls: rate.NewLimiter(rate.Every(callEvery), callBurst)}
}

// send implements target. It makes one call, if the limits allow it. Entries share a call, and one
// with many tags takes several.
func (z *zone) send(ctx context.Context,
	due []*pendingPurge) (confirmed []*pendingPurge, err error) {
	if now := z.now(); len(due) == 0 || now.Before(z.resumeAt) || !z.calls.AllowN(now, 1) {
		return nil, nil
	}
	tags := make(map[string]bool)
	var begun *pendingPurge // has more tags than this call takes
	sent := 0               // of its tags
	for _, e := range due {
		all := e.tags()
		sent = e.purgedTags
		for sent < len(all) && (len(tags) < tagsPerCall || tags[all[sent]]) {
			tags[all[sent]] = true
			sent++
		}
		if sent < len(all) {
			begun = e
			break
		}
		confirmed = append(confirmed, e)
	}
	if err := z.call(ctx, slices.Sorted(maps.Keys(tags))); err != nil {
		return nil, fmt.Errorf("purge Cloudflare's cache: %w", err)
	}
	if begun != nil {
		begun.purgedTags = sent
	}
	return confirmed, nil
}

// call purges tags. Only "success": true confirms it, whatever the status.
func (z *zone) call(ctx context.Context, tags []string) error {
	url := strings.TrimSuffix(string(z.URL), "/") + "/zones/" + z.Zone + "/purge_cache"
	resp, body, err := post(ctx, url, z.TokenFile, map[string][]string{"tags": tags})
	if err != nil {
		return err
	}
	var response struct {
		Success bool `json:"Success"`
		Errors  []struct {
			Code    int    `json:"Code"`
			Message string `json:"Message"`
		} `json:"Errors"`
	}
	said, code := resp.Status, 0
	switch err := json.Unmarshal(body, &response); {
	case err != nil:
		said += " without the API's JSON"
	case response.Success && resp.StatusCode == http.StatusOK:
		return nil
	case len(response.Errors) > 0:
		code = response.Errors[0].Code
		said += fmt.Sprintf(", error %d %.200q", code, response.Errors[0].Message)
	default:
		said += " without success"
	}
	switch status := resp.StatusCode; {
	case status == http.StatusTooManyRequests, code == codeRateLimit:
		pause := retryPause(resp.Header)
		z.resumeAt = z.now().Add(pause)
		return fmt.Errorf("the account has reached its rate limit (%s); retrying in %s", said, pause)
	case status == http.StatusUnauthorized, status == http.StatusForbidden, code == codeBadHeader:
		return fmt.Errorf("the token is refused (%s); gateway.cloudflare_token_file needs an API token "+
			"with the permission Cache Purge for the zone in gateway.cloudflare_zone", said)
	case status == http.StatusNotFound, code == codeNoRoute:
		return fmt.Errorf("the zone is unknown (%s); check gateway.cloudflare_zone and "+
			"gateway.cloudflare_url", said)
	}
	return fmt.Errorf("the API returned %s", said)
}

// retryPause returns the pause that a refusal asks for, or else the time until the next free call.
func retryPause(h http.Header) time.Duration {
	pause, ok := httperr.RetryAfter(h, time.Now())
	if !ok {
		return callEvery
	}
	return min(pause, longestPause)
}
