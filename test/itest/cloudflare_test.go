package itest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/test/cloudflaretest"
	"github.com/underlay/underlay/test/testkit"
)

// Directives that make nginx act like Cloudflare with certain cache rules.
const (
	// asDocumented has the rules of docs/operate/cloudflare.md. Like Cloudflare, nginx fetches the
	// whole file for a range, unless a rule passes the range on.
	asDocumented = `proxy_ignore_headers Vary; proxy_cache_bypass $other_format $keyed_range;
		proxy_no_cache $other_format $keyed_range $upstream_http_cdn_cache_control;
		proxy_set_header Range $keyed_range;`
	// keepEverything has an Edge TTL that ignores the origin, and the default Browser Cache TTL.
	keepEverything = `proxy_ignore_headers Vary Cache-Control; proxy_cache_valid any 1y; expires 4h;`
	// withoutBypass follows the origin, but ignores Accept and the query.
	withoutBypass = `proxy_ignore_headers Vary; proxy_no_cache $upstream_http_cdn_cache_control;
		proxy_cache_key $server_port$uri;`
	// asWebsite keeps everything on the host of a name.
	asWebsite = keepEverything + ` proxy_set_header Host shop.ipns.localhost;`
)

// edge is an nginx with one cache, and a port for each set of rules.
type edge struct {
	t   *testing.T
	dir string
	url map[string]string // by the rules
}

// edgeCache returns the directives that all sets of rules share.
func edgeCache(t *testing.T, dir string) string {
	return keyedRangeRule(t) + `add_header X-Origin-Status $upstream_status always;
		proxy_cache_path ` + dir + `/cache keys_zone=edge:1m use_temp_path=off;
		map $http_accept $other_format { ~*application/(vnd\.ip|x-tar) 1; }
		proxy_cache edge; proxy_cache_key $server_port$request_uri; proxy_hide_header Cache-Tag;`
}

// serve starts the cache in front of a gateway. Like Cloudflare, it hides the tags, and rewrites
// HTML unless the rules are the documented ones.
func (e *edge) serve(gateway string) {
	config := edgeCache(e.t, e.dir)
	var listen string
	for _, rules := range []string{asDocumented, keepEverything, withoutBypass, asWebsite} {
		listen = freeAddress(e.t)
		zone := cloudflaretest.Settings{NoEmailObfuscation: rules == asDocumented}
		e.url[rules] = cloudflaretest.Rewrite(e.t, "http://"+listen, zone)
		config += fmt.Sprintf("server { listen %s; location / { proxy_pass %s; %s } }\n", listen,
			gateway, rules)
	}
	startNginx(e.t, e.dir, listen, config)
}

var storedTags = regexp.MustCompile(`\r\nCache-Tag: ([^\r]*)`)

// purge removes the cached responses that have one of the tags.
func (e *edge) purge(tags []string) {
	files, _ := filepath.Glob(filepath.Join(e.dir, "cache", "*"))
	for _, file := range files {
		raw, _ := os.ReadFile(file) // nginx may have replaced it
		found := storedTags.FindSubmatch(raw)
		isPurged := func(tag string) bool { return slices.Contains(tags, tag) }
		if found != nil && slices.ContainsFunc(strings.Split(string(found[1]), ","), isPurged) {
			_ = os.Remove(file)
		}
	}
}

// shows waits until all paths do or do not show a text, through the cache that keeps everything.
func (e *edge) shows(text string, want bool, paths ...string) {
	e.t.Helper()
	Eventually(e.t, time.Minute, func() error {
		for _, path := range paths {
			var body []byte
			if resp, err := http.Get(e.url[keepEverything] + path); err == nil { // archives are aborted
				body, _ = ReadResponse(resp)
			}
			if strings.Contains(string(body), text) != want {
				return fmt.Errorf("%s shows %q: %t", path, text, !want)
			}
		}
		return nil
	})
}

// Takedowns reach a cache that keeps everything, through Cloudflare's API. "cdn check" tells good
// cache rules from bad ones.
func TestCloudflare(t *testing.T) {
	t.Parallel()
	e := &edge{t: t, dir: t.TempDir(), url: make(map[string]string)}
	api, lists := cloudflaretest.Start(t, time.Now, e.purge), t.TempDir()
	c := Start(t, "--peers", "1", "--config", settingsFile(t, fmt.Sprintf("gateway: {cloudflare_url: "+
		"%q, cloudflare_zone: %q, cloudflare_token_file: %q, denylist_dir: %q}", api.URL,
		cloudflaretest.Zone, api.TokenFile, lists)))
	e.serve(c.Peers[0].Gateway)
	u := c.shell()
	testkit.WriteTree(t, u.dir, map[string]string{"shop/index.html": "first", "shop/a/bad": "must go",
		"shop/_headers": "/*\n Cache-Control: max-age=0, s-maxage=1\n"})
	u.must("publish", "shop")
	root := "/ipfs/" + strings.TrimSpace(u.must("add", "-q", "--cid-version=1", "shop"))
	file := "/ipfs/" + strings.TrimSpace(u.must("add", "-q", "--cid-version=1", "shop/a/bad"))
	paths := []string{file, root + "/a/bad", "/ipns/shop/a/bad", root + "?format=car",
		root + "/?download=zip", root + "/a/bad?format=raw"}
	e.shows("must go", true, paths...)

	// A refused token is an alert, and the purge waits for a good one.
	c.must(nil, os.WriteFile(api.TokenFile, []byte("revoked"), 0o600))
	u.must("deny", "add", file)
	Eventually(t, time.Minute, func() error { return contains(u.must("status"), "token is refused") })
	c.expectMetricOnLeader("underlay_cdn_purge_failing 1")
	e.shows("must go", true, paths...)
	c.must(nil, os.WriteFile(api.TokenFile, []byte(cloudflaretest.Token), 0o600))
	e.shows("must go", false, paths...)
	u.must("deny", "rm", file)
	e.shows("must go", true, paths...)

	u.must("deny", "add", c.Peers[0].Gateway+"/ipns/shop/a/bad")
	e.shows("must go", false, "/ipns/shop/a/bad")
	c.must(nil, os.WriteFile(filepath.Join(lists, "a.deny"), []byte(file), 0o600))
	e.shows("must go", false, paths...)

	e.shows("first", true, "/ipns/shop/")
	testkit.WriteTree(t, u.dir, map[string]string{"shop/index.html": "second"})
	u.must("publish", "shop")
	e.shows("second", true, "/ipns/shop/")
	// The check passes over a denied name, which comes first.
	testkit.WriteTree(t, u.dir, map[string]string{"doc/index.html": "denied"})
	u.must("publish", "doc")
	u.must("deny", "add", "/ipns/doc")
	e.expectFindings(u, c.Peers[0].Gateway)
	u.must("names", "rm", "shop")
	e.shows("second", false, "/ipns/shop/")
	if api.Limited() > 0 {
		t.Errorf("%d calls exceeded the rate limit", api.Limited())
	}
}

// expectFindings runs "cdn check" through each set of rules, and without a cache.
func (e *edge) expectFindings(cl *commandLine, gateway string) {
	var checking sync.WaitGroup
	for url, want := range map[string]string{
		e.url[keepEverything]: "html formats errors browsers names",
		e.url[withoutBypass]:  "html formats query names",
		e.url[asWebsite]:      "errors browsers names",
		gateway:               "files",
	} {
		checking.Go(func() {
			out := cl.run("", "cdn", "check", "-q", url)
			if got := strings.Join(strings.Fields(out.stdout), " "); got != want || out.code != 1 {
				e.t.Errorf("cdn check: %+v, want exit code 1 and %q", out, want)
			}
		})
	}
	out := cl.run("", "cdn", "check", "--purge", e.url[asDocumented])
	checking.Wait()
	if out.code != 0 || strings.Count("\n"+out.stdout, "\nok ") != 8 {
		e.t.Errorf("cdn check with the documented rules: %+v", out)
	}
	if left := cl.must("deny", "ls"); strings.Contains(left, "a check") {
		e.t.Errorf("the check has left its rule: %s", left)
	}
	cl.expect(0, "skipped names: ", "cdn", "check", e.url[asDocumented], "doc")
	cl.expect(4, "cannot reach the gateway", "cdn", "check", "http://"+freeAddress(e.t))
	cl.expect(2, "without a path", "cdn", "check", gateway+"/ipfs/")
}
