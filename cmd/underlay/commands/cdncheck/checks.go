package cdncheck

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// maxWait bounds the wait for a page to expire, and for a purge.
	maxWait = time.Minute
	// grace covers caches that count in whole seconds.
	grace = 2 * time.Second
)

// Repairs, in the words of Cloudflare's dashboard.
const (
	followOrigin = `Set the Edge TTL to "Use cache-control header if present, bypass cache if ` +
		`not", without a status code TTL.`
	bypassFormats = "Bypass the cache if Accept contains application/vnd.ip or application/x-tar."
	keepHTML      = "In a configuration rule for the host, turn off Email Obfuscation and the other " +
		"features that change HTML."
)

func passed(check, text string) (Finding, error) { return Finding{check, OK, text, ""}, nil }

func skipped(check, text string) (Finding, error) { return Finding{check, Skipped, text, ""}, nil }

func failed(check, text, repair string) (Finding, error) {
	return Finding{check, Failed, text, repair}, nil
}

// files checks that immutable content is cached at all.
func (c *checker) files(ctx context.Context) (Finding, error) {
	switch r, err := c.warmCache(ctx, newFile().path); {
	case err != nil:
		return Finding{}, err
	case r.isPrivate():
		return skipped("files", "the gateway lets no cache keep a file that needs a key")
	case r.fromOrigin:
		return failed("files", "every request for a file reaches the gateway",
			`Make the whole host name "Eligible for cache".`)
	}
	return passed("files", "content below /ipfs/ is cached")
}

// html checks that the CDN leaves a page unchanged. Cloudflare rewrites e-mail addresses and links
// without TLS. A subdomain gateway serves only the short page, whose CID fits into a DNS label.
func (c *checker) html(ctx context.Context) (Finding, error) {
	start := "<html><body>" + rand.Text()[:8] + "@example.org"
	for _, text := range []string{start + ` <img src="http://www.cloudflare.com/a"></body></html>`,
		start} {
		switch r, err := c.get(ctx, fileWith(text).path, "text/html"); {
		case err != nil:
			return Finding{}, err
		case r.status != http.StatusOK || !strings.HasPrefix(r.contentType, "text/html"):
		case r.body != text:
			return failed("html", "a page with an e-mail address arrives changed, so it does not "+
				"match its CID", keepHTML)
		default:
			return passed("html", "a page with an e-mail address arrives unchanged")
		}
	}
	return skipped("html", "the host serves no HTML below /ipfs/")
}

// formats checks that a file and the formats that Accept selects never replace each other.
func (c *checker) formats(ctx context.Context) (Finding, error) {
	for _, format := range []string{"application/vnd.ipld.car", "application/vnd.ipld.raw",
		"application/x-tar"} {
		f := newFile()
		if _, err := c.get(ctx, f.path, format); err != nil {
			return Finding{}, err
		}
		plain, err := c.warmCache(ctx, f.path)
		if err != nil {
			return Finding{}, err
		}
		if strings.HasPrefix(plain.contentType, format) {
			return failed("formats", "after one request for "+format+", all visitors get that format "+
				"in place of the file", bypassFormats+" "+followOrigin)
		}
		again, err := c.get(ctx, f.path, format)
		if err != nil {
			return Finding{}, err
		}
		if !strings.HasPrefix(again.contentType, format) {
			return failed("formats", "a request for "+format+" gets "+again.contentType, bypassFormats)
		}
	}
	return passed("formats", "Accept selects other formats, and they do not replace the file")
}

// query checks that the query is a part of the cache key.
func (c *checker) query(ctx context.Context) (Finding, error) {
	f := newFile()
	if _, err := c.warmCache(ctx, f.path); err != nil {
		return Finding{}, err
	}
	switch r, err := c.get(ctx, f.path+"?format=car", ""); {
	case err != nil:
		return Finding{}, err
	case !strings.HasPrefix(r.contentType, "application/vnd.ipld.car"):
		return failed("query", "?format=car and the file share one cached response",
			"Keep the whole query string in the cache key.")
	}
	return passed("query", "each query has its own cached response")
}

// errorPages checks that an error is not cached.
func (c *checker) errorPages(ctx context.Context) (Finding, error) {
	switch r, err := c.warmCache(ctx, c.missing); {
	case err != nil:
		return Finding{}, err
	case r.status < http.StatusBadRequest:
		return skipped("errors", "the website has a page for every path")
	case !r.fromOrigin:
		return failed("errors", fmt.Sprintf("a %d is cached, so a passing fault would stay", r.status),
			followOrigin)
	}
	return passed("errors", "errors are not cached")
}

// openPage requests the first page that works under a new query, and returns that path. It drops
// the pages before it. why says why no page can be checked.
func (c *checker) openPage(ctx context.Context) (path string, r response, why string, err error) {
	for ; len(c.pages) > 0; c.pages = c.pages[1:] {
		path = withNewQuery(c.pages[0])
		switch r, err = c.get(ctx, path, ""); {
		case err != nil:
			return "", r, "", err
		case r.status != http.StatusOK:
			c.noPage = fmt.Sprintf("%s returned status %d; check a host or a name with a front page",
				c.URL+c.pages[0], r.status)
		case !r.fromOrigin:
			return path, r, "the cache ignores the query, or keeps an old redirect", nil
		default:
			return path, r, "", nil
		}
	}
	return "", r, c.noPage, nil
}

// browsers checks that the CDN does not lengthen the time for which browsers keep a page.
func (c *checker) browsers(ctx context.Context) (Finding, error) {
	switch _, r, why, err := c.openPage(ctx); {
	case err != nil:
		return Finding{}, err
	case why != "":
		return skipped("browsers", why)
	case lifetime(r.received, "max-age") > lifetime(r.sent, "max-age"):
		return failed("browsers", fmt.Sprintf("browsers get %q for a name in place of %q, and no "+
			"purge reaches them", r.received, r.sent), `Set the Browser TTL to "Respect origin".`)
	}
	return passed("browsers", "browsers get the gateway's lifetime for a name")
}

// names checks that a page below a name expires when the gateway says so.
func (c *checker) names(ctx context.Context) (Finding, error) {
	path, first, why, err := c.openPage(ctx)
	page, _, _ := strings.Cut(path, "?")
	wait := lifetime(first.sent, "s-maxage", "max-age")
	switch {
	case err != nil:
		return Finding{}, err
	case path == "":
		return skipped("names", why)
	case why != "":
		return failed("names", why, "Keep the whole query string in the cache key. "+followOrigin)
	case wait > maxWait:
		return skipped("names", fmt.Sprintf("%s may be cached for %s; check another name", page, wait))
	case !syncs.Sleep(ctx, wait+grace):
		return Finding{}, ctx.Err()
	}
	switch later, err := c.get(ctx, path, ""); {
	case err != nil:
		return Finding{}, err
	case later.nonce == first.nonce:
		return failed("names", fmt.Sprintf("%s is still cached after its lifetime of %s", page, wait),
			followOrigin)
	}
	return passed("names", fmt.Sprintf("%s expires after %s", page, wait))
}

// purge checks that the CDN drops a denied file.
func (c *checker) purge(ctx context.Context) (_ Finding, err error) {
	if c.Deny == nil {
		return skipped("purge", "add --purge to check that denied content leaves the cache")
	}
	f := newFile()
	switch r, err := c.warmCache(ctx, f.path); {
	case err != nil:
		return Finding{}, err
	case r.fromOrigin:
		return skipped("purge", "files are not cached")
	}
	if err := c.Deny(ctx, f.path); err != nil {
		return Finding{}, fmt.Errorf("deny a file for the check: %w", err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), maxWait)
		defer cancel()
		if left := c.Allow(ctx, f.path); left != nil {
			err = errors.Join(err, fmt.Errorf("remove the rule %s of the check: %w", f.path, left))
		}
	}()
	for began := time.Now(); time.Since(began) < maxWait && syncs.Sleep(ctx, time.Second/2); {
		switch r, err := c.get(ctx, f.path, ""); {
		case err != nil:
			return Finding{}, err
		case r.status == http.StatusGone, r.status == http.StatusUnavailableForLegalReasons:
			return passed("purge", "a denied file left the cache after "+
				time.Since(began).Round(time.Second).String())
		}
	}
	if ctx.Err() != nil {
		return Finding{}, ctx.Err()
	}
	return failed("purge", "a denied file is still cached after a minute",
		`If "underlay status" shows that purges fail or wait, it says why. Otherwise no purge `+
			"reaches this host's cache: on all peers, gateway.cloudflare_zone must be this host's "+
			"zone, or gateway.purge_url a hook that purges this host.")
}
