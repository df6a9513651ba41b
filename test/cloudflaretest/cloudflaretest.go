// Package cloudflaretest stands in for Cloudflare's purge API, with the limits that Cloudflare
// documents for its Free plan: 100 tags in a call, 1,024 characters in a tag, and a bucket of 25
// calls that refills with five a minute. [Rewrite] stands in for its changes to HTML.
package cloudflaretest

import (
	"encoding/json"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// The zone and the token that the API accepts.
const (
	Zone  = "0123456789abcdef0123456789abcdef"
	Token = "a-token-with-the-permission-cache-purge"
)

const (
	bucket = 25
	refill = 12 * time.Second
)

// API is a running stand-in. Any goroutine may use it.
type API struct {
	URL       string // for gateway.cloudflare_url
	TokenFile string // has Token

	now   func() time.Time
	purge func(tags []string)

	mu      sync.Mutex
	full    time.Time // when the bucket is full again
	limited int
}

// Start serves the API until the test ends. It calls purge with the tags of each accepted call, in
// lower case.
func Start(t testing.TB, now func() time.Time, purge func(tags []string)) *API {
	t.Helper()
	a := &API{now: now, purge: purge, TokenFile: filepath.Join(t.TempDir(), "token")}
	if err := os.WriteFile(a.TokenFile, []byte(Token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(a.serve))
	t.Cleanup(server.Close)
	a.URL = server.URL + "/client/v4"
	return a
}

// Exhaust empties the bucket, as another program of the account would.
func (a *API) Exhaust() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.full = a.now().Add(bucket * refill)
}

// Limited returns the number of calls that exceeded the rate limit.
func (a *API) Limited() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.limited
}

// take takes a call from the bucket, or returns the time until there is one.
func (a *API) take() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	untilFull := max(0, a.full.Sub(a.now())) + refill
	if wait := untilFull - bucket*refill; wait > 0 {
		a.limited++
		return wait
	}
	a.full = a.now().Add(untilFull)
	return 0
}

func (a *API) serve(w http.ResponseWriter, r *http.Request) {
	var body struct{ Tags []string }
	decoder := json.NewDecoder(r.Body)
	decoder.DisallowUnknownFields()
	switch {
	case r.Method != http.MethodPost || r.URL.Path != "/client/v4/zones/"+Zone+"/purge_cache":
		refuse(w, http.StatusNotFound, 7003, "could not route to this path")
	case r.Header.Get("Authorization") != "Bearer "+Token:
		refuse(w, http.StatusUnauthorized, 10000, "Authentication error")
	case r.Header.Get("Content-Type") != "application/json", decoder.Decode(&body) != nil,
		!areValid(body.Tags):
		refuse(w, http.StatusBadRequest, 1012, "the request needs 1 to 100 valid tags")
	default:
		if wait := a.take(); wait > 0 {
			w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(wait.Seconds()))))
			refuse(w, http.StatusTooManyRequests, 1134, "rate limit reached")
			return
		}
		a.purge(strings.Fields(strings.ToLower(strings.Join(body.Tags, " "))))
		respond(w, http.StatusOK, map[string]string{"id": Zone})
	}
}

func areValid(tags []string) bool {
	for _, tag := range tags {
		if tag == "" || len(tag) > 1024 ||
			strings.ContainsFunc(tag, func(c rune) bool { return c <= ' ' || c > '~' || c == ',' }) {
			return false
		}
	}
	return len(tags) > 0 && len(tags) <= 100
}

func refuse(w http.ResponseWriter, status, code int, message string) {
	respond(w, status, nil, map[string]any{"code": code, "message": message})
}

func respond(w http.ResponseWriter, status int, result any, errors ...any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"success": len(errors) == 0, "result": result,
		"errors": append([]any{}, errors...), "messages": []any{}}) // the client is gone if this fails
}
