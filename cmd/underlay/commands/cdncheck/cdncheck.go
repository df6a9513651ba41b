// Package cdncheck finds mistakes in the rules of a cache in front of the gateway.
//
// Each request carries a nonce that the gateway returns, so a response with another nonce
// comes from a cache. This works with every CDN.
//
// Promise: the check leaves no wrong response under an address that real clients use. Its files are
// random, and are contained in their CIDs. It requests a real page only as a browser would.
//
// Start reading at [Run], then checks.go. The check of gateway keys is in keys.go.
package cdncheck

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/cachetag"
)

// ErrUnreachable means that the host does not respond, or reports that it is unavailable.
var ErrUnreachable = errors.New("cannot reach the gateway")

// Results of a Finding.
const (
	OK      = "ok"
	Failed  = "failed"
	Skipped = "skipped"
)

// Finding is the result of one check.
type Finding struct {
	Check  string `json:"check"`
	Result string `json:"result"`
	Text   string `json:"text"`
	Repair string `json:"repair,omitempty"`
}

// Options configure a check. Only Key, Deny and Allow are optional.
type Options struct {
	URL string // scheme and host
	// Key is a gateway key. Only a host that refuses content without one needs it.
	Key string
	// Names returns names to request below /ipns/. The check uses the first that has a front page.
	// It is not called for a website's host.
	Names func(context.Context) ([]string, error)
	// Deny and Allow change the cluster's rules. Without them the purge is not checked.
	Deny, Allow func(ctx context.Context, rule string) error
	OnFinding   func(Finding)
}

// checker holds the state of one check of a host.
type checker struct {
	Options
	client *http.Client
	// pages are the paths of the published pages that may work. The check uses the first.
	pages []string
	// noPage says why pages is empty.
	noPage string
	// missing is a path that returns an error.
	missing string
	// newGuarded returns a new path that needs a key, unless the host serves it to everybody.
	newGuarded func() string
	// usual is where the checks send the key. Only the check "keys" tries the other places.
	usual keyPlace
}

// Run checks a host, and reports each finding as it comes. An error means that the check is
// incomplete.
func Run(ctx context.Context, o Options) error {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment}
	defer transport.CloseIdleConnections()
	c := &checker{Options: o, client: &http.Client{Transport: transport, Timeout: time.Minute,
		CheckRedirect: keepKeyOnHost}}
	checks, err := c.plan(ctx)
	if err != nil {
		return err
	}
	for _, check := range checks {
		f, err := check(ctx)
		if err != nil {
			return err
		}
		o.OnFinding(f)
	}
	return nil
}

// maxNames bounds the search for a name with a front page.
const maxNames = 20

type check = func(context.Context) (Finding, error)

// plan returns the checks for the kind of the host.
func (c *checker) plan(ctx context.Context) ([]check, error) {
	f := newFile()
	first, err := c.get(ctx, f.path, "")
	if err == nil && first.isRefusal() && c.Key != "" {
		f, c.usual = newFile(), inHeader // a new file, because the refusal may be cached
		first, err = c.get(ctx, f.path, "")
	}
	switch {
	case err != nil:
		return nil, err
	case !first.fromOrigin:
		return nil, fmt.Errorf("%s returned status %d without the header %s; check that it leads to "+
			"a gateway of this release, and that the CDN lets this program and the header pass",
			c.URL, first.status, cachetag.CheckHeader)
	case first.isRefusal() && c.Key == "":
		return nil, fmt.Errorf("%s serves nothing without a key; %s", c.URL, needsKey)
	case first.isRefusal():
		return nil, c.refusedKey()
	case first.body != f.text && c.Deny != nil:
		return nil, fmt.Errorf("%s serves no files below /ipfs/; check the purge with the gateway's "+
			"host name", c.URL)
	case first.body != f.text: // a website
		c.pages, c.missing = []string{"/"}, "/.well-known/"+rand.Text()
		c.newGuarded = func() string { return withNewQuery("/") }
		return []check{c.errorPages, c.keys, c.browsers, c.names}, nil
	}
	names, err := c.Names(ctx)
	if err != nil {
		return nil, err
	}
	c.noPage = "no name is published; publish one, and check again"
	for _, name := range names[:min(len(names), maxNames)] {
		c.pages = append(c.pages, "/ipns/"+name+"/")
	}
	c.missing, c.newGuarded = newFile().path+"/missing.png", newDocument
	return []check{c.files, c.html, c.formats, c.query, c.errorPages, c.keys, c.browsers, c.names,
		c.purge}, nil
}

// file is a random file that every gateway can serve, because its CID contains it.
type file struct{ path, text string }

func newFile() file { return fileWith(rand.Text()) }

// fileWith returns the file with a text of at most 128 bytes.
func fileWith(text string) file { return file{inlinePath(cid.Raw, text), text} }

// inlinePath returns the path of a block that is contained in its CID.
func inlinePath(codec uint64, block string) string {
	sum, _ := multihash.Encode([]byte(block), multihash.IDENTITY) // never fails
	return "/ipfs/" + cid.NewCidV1(codec, sum).String()
}

// withNewQuery returns an address of a page that no visitor uses.
func withNewQuery(page string) string { return page + "?underlay-check=" + rand.Text() }

type response struct {
	status            int
	contentType, body string
	nonce             string // of the request that reached the gateway
	fromOrigin        bool   // the response did not come from a cache
	// sent and received are the Cache-Control of the gateway and of the CDN.
	sent, received string
}

// get requests a path, with an Accept header unless that is empty. It follows redirects.
func (c *checker) get(ctx context.Context, path, accept string) (response, error) {
	return c.getWith(ctx, c.usual, path, accept)
}

// getWith is get with the key in the given place.
func (c *checker) getWith(ctx context.Context, place keyPlace,
	path, accept string) (r response, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.URL+path, nil)
	if err != nil {
		return r, fmt.Errorf("request %s: %w", path, err)
	}
	nonce := rand.Text()
	req.Header.Set(cachetag.CheckHeader, nonce)
	req.Header.Set("User-Agent", "underlay-cdn-check")
	if accept != "" {
		req.Header.Set("Accept", accept)
	}
	address := c.URL + path // for messages, which must not show the key
	place.put(req, c.Key)
	resp, err := c.client.Do(req)
	if err != nil {
		// Do returns a url.Error, whose own text has the whole URL.
		return r, fmt.Errorf("%w: get %s: %w", ErrUnreachable, address, errors.Unwrap(err))
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return r, fmt.Errorf("%w: read %s: %w", ErrUnreachable, address, err)
	}
	if resp.StatusCode >= http.StatusInternalServerError ||
		resp.StatusCode == http.StatusTooManyRequests {
		return r, fmt.Errorf("%w: %s returned %s", ErrUnreachable, address, resp.Status)
	}
	r = response{status: resp.StatusCode, contentType: resp.Header.Get("Content-Type"),
		body:     string(body),
		received: strings.Join(resp.Header["Cache-Control"], ", ")}
	r.nonce, r.sent, _ = strings.Cut(resp.Header.Get(cachetag.CheckHeader), " ")
	r.fromOrigin = r.nonce == nonce
	return r, nil
}

// tries is the number of requests in which a cache must show a hit. A CDN may have several.
const tries = 4

// warmCache requests a path until the response comes from a cache, and returns the last one.
func (c *checker) warmCache(ctx context.Context, path string) (response, error) {
	return c.warmCacheWith(ctx, c.usual, path)
}

// warmCacheWith is warmCache with the key in the given place.
func (c *checker) warmCacheWith(ctx context.Context, place keyPlace,
	path string) (r response, err error) {
	for range tries {
		if r, err = c.getWith(ctx, place, path, ""); err != nil || !r.fromOrigin {
			break
		}
	}
	return r, err
}

// lifetime returns the first of the named lifetimes that a Cache-Control has, or 0.
func lifetime(cacheControl string, names ...string) time.Duration {
	for _, name := range names {
		for directive := range strings.SplitSeq(strings.ToLower(cacheControl), ",") {
			value, has := strings.CutPrefix(strings.TrimSpace(directive), name+"=")
			if seconds, err := strconv.ParseUint(value, 10, 32); has && err == nil {
				return time.Duration(seconds) * time.Second
			}
		}
	}
	return 0
}
