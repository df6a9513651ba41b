package cdncheck

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/gatewayconf"
)

// needsKey is the remedy for a check without Options.Key.
const needsKey = `pass one with --key; "underlay gateway key create" makes one`

// keyPlace is the part of a request that has the key. Its text is for messages.
type keyPlace string

const (
	nowhere  keyPlace = ""
	inHeader keyPlace = "the header " + gatewayconf.KeyHeader
	inQuery  keyPlace = "the parameter " + gatewayconf.KeyParameter
	inBearer keyPlace = "the header Authorization"
)

// put adds a key to a request.
func (p keyPlace) put(req *http.Request, key string) {
	switch p {
	case inHeader:
		req.Header.Set(gatewayconf.KeyHeader, key)
	case inBearer:
		req.Header.Set("Authorization", "Bearer "+key)
	case inQuery:
		req.URL.RawQuery = strings.TrimPrefix(
			req.URL.RawQuery+"&"+gatewayconf.KeyParameter+"="+url.QueryEscape(key), "&")
	}
}

// maxRedirects is the limit of net/http's default policy, which keepKeyOnHost replaces.
const maxRedirects = 10

// keepKeyOnHost lets the key follow a redirect only to the checked host and its subdomains, and
// never from HTTPS to HTTP. A website may redirect to anybody.
func keepKeyOnHost(req *http.Request, via []*http.Request) error {
	if len(via) >= maxRedirects {
		return errors.New("too many redirects")
	}
	req.Header.Del("Referer") // it has the query, and a listed origin would count like a key
	from, to := via[0].URL, req.URL
	if !strings.HasSuffix("."+to.Hostname(), "."+from.Hostname()) ||
		from.Scheme == "https" && to.Scheme != "https" {
		req.Header.Del(gatewayconf.KeyHeader)
		req.Header.Del("Authorization")
	}
	return nil
}

// newDocument returns the path of a random JSON document that is contained in its CID. Unlike a
// file, it needs a key if the gateway serves only pins without one.
func newDocument() string { return inlinePath(cid.DagJSON, strconv.Quote(rand.Text())) }

// isRefusal reports whether the gateway itself has refused this request.
func (r response) isRefusal() bool { return r.fromOrigin && r.status == http.StatusForbidden }

// isPrivate reports whether the gateway has forbidden shared caches to keep the response.
func (r response) isPrivate() bool { return strings.Contains(r.sent, "private") }

func (c *checker) refusedKey() error {
	return fmt.Errorf("%s refuses the key; check that it is a gateway key of this cluster and not "+
		"revoked, and that the CDN passes %s on", c.URL, inHeader)
}

// keys checks that the CDN passes a key on, and keeps no response that only a key has allowed.
func (c *checker) keys(ctx context.Context) (Finding, error) {
	places := []keyPlace{inHeader, inQuery, inBearer}
	switch r, err := c.getWith(ctx, nowhere, c.newGuarded(), ""); {
	case err != nil:
		return Finding{}, err
	case r.status != http.StatusForbidden && !r.isPrivate():
		return skipped("keys", "the host needs no key")
	case c.Key == "" && r.status == http.StatusForbidden:
		return skipped("keys", "some content needs a key; to check that it stays private, "+needsKey)
	case c.Key == "": // this machine's address is listed, and its responses are private too
		places = []keyPlace{nowhere}
	}
	for _, place := range places {
		if f, err := c.keyIn(ctx, place); err != nil || f.Result != OK {
			return f, err
		}
	}
	return passed("keys", "a response that needs a key is not cached")
}

// keyIn checks the key in one place. A finding that is OK has no text.
func (c *checker) keyIn(ctx context.Context, place keyPlace) (Finding, error) {
	path, sender := c.newGuarded(), "a key in "+string(place)
	if place == nowhere {
		sender = "a listed address"
	}
	switch r, err := c.warmCacheWith(ctx, place, path); {
	case err != nil:
		return Finding{}, err
	case r.status != http.StatusOK && place == inBearer: // a proxy may use the header for its login
		return passed("keys", "")
	case r.status == http.StatusForbidden && place == inQuery:
		return failed("keys", sender+" is refused, but the same key works in the header",
			"Pass the whole query string to the gateway, and keep it in the cache key.")
	case r.status == http.StatusForbidden && c.usual == inHeader: // plan has seen the key work
		return failed("keys", sender+" gets a cached refusal", followOrigin)
	case r.status == http.StatusForbidden:
		return Finding{}, c.refusedKey()
	case r.status != http.StatusOK:
		return skipped("keys", fmt.Sprintf("%s returned status %d", c.URL+path, r.status))
	case r.fromOrigin:
		return passed("keys", "")
	}
	switch r, err := c.warmCacheWith(ctx, nowhere, path); {
	case err != nil:
		return Finding{}, err
	case !r.fromOrigin && r.status == http.StatusOK:
		return failed("keys", "after a request with "+sender+", everybody gets its response",
			followOrigin)
	}
	return failed("keys", "the response to "+sender+" is cached, so the key would work after its "+
		"revocation", followOrigin)
}
