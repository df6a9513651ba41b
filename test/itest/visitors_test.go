package itest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/testkit"
)

// expectAtGateways requests a path once from each gateway, without waiting for the peers.
func expectAtGateways(t *testing.T, path string, want int, peers ...*Peer) {
	t.Helper()
	for _, p := range peers {
		if got := p.As("").status(path); got != want {
			t.Errorf("gateway of %s, %s: status %d, want %d", p.Name, path, got, want)
		}
	}
}

// Under gateway.without_key: pins, strangers get every kind of pin as soon as it is acknowledged,
// and nothing else that the peers store.
func TestGatewayForPins(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "gateway: {without_key: pins}\n")
	first, u := c.Peers[0], c.shell()
	u.env = append(u.env, "UNDERLAY_TOKEN="+adminToken)
	for n := range 10 {
		pinned := c.add(c.Peers[n%3], fmt.Append(nil, "pin ", n), "")
		expectAtGateways(t, "/ipfs/"+pinned, http.StatusOK, c.Peers...)
	}
	v0 := cid.MustParse(c.add(first, []byte("as version 0"), ""))
	v1 := cid.MustParse(c.add(first, []byte("as version 1"), "cid-version=1&raw-leaves=false"))
	stored := first.mustPut(t, []byte("only stored"))
	testkit.WriteTree(t, u.dir, map[string]string{"shop/index.html": "shop", "shop/a b/c": "inner"})
	name := u.publishName("shop")
	object, private, link := storeObjects(t, c)
	for path, want := range map[string]int{
		"/ipfs/" + cid.NewCidV1(cid.DagProtobuf, v0.Hash()).String(): http.StatusOK,
		"/ipfs/" + cid.NewCidV0(v1.Hash()).String():                  http.StatusOK,
		"/ipfs/" + cid.NewCidV1(cid.Raw, v0.Hash()).String():         http.StatusForbidden,
		"/ipns/shop/a%20b/c":                         http.StatusOK,
		"/ipns/" + name.IPNS + "?format=ipns-record": http.StatusOK,
		"/ipfs/" + testkit.BlockCID("inner"):         http.StatusForbidden,
		"/ipfs/" + stored:                            http.StatusForbidden,
		"/ipfs/" + stored + "?format=raw":            http.StatusOK,
		"/ipfs/" + object:                            http.StatusOK,
		"/ipfs/" + private:                           http.StatusForbidden,
		link:                                         http.StatusOK,
	} {
		expectAtGateways(t, path, want, c.Peers...)
	}
	c.must(nil, first.WriteFile("/notes", []byte("in no pin")))
	followConsoleLinks(t, first, name)

	c.Unpinned(v0.String())
	c.must(first.RPC("pin/rm", v0.String()))
	c.awaitGateways("/ipfs/"+v0.String(), http.StatusForbidden)
	key := "?gatewayKey=" + strings.TrimSpace(u.must("gateway", "key", "create", "-q", "app"))
	expectAtGateways(t, "/ipfs/"+v0.String()+key, http.StatusOK, c.Peers...)

	reload(t, first, "gateway.without_key", func(s map[string]any) {
		set(s, "gateway", "without_key", "nothing")
	})
	expectAtGateways(t, "/ipfs/"+object, http.StatusForbidden, first)
	expectAtGateways(t, "/ipfs/"+object+key, http.StatusOK, first)
	expectAtGateways(t, link, http.StatusOK, first)
	c.must(first.send(http.MethodPut, "/access/tenants", strings.NewReader(`{"on": true}`), ""))
	tenant, download := first.As(mustToken(t, first, `"read"`)), "/ui/pins/"+object+"/download"
	if got, err := tenant.Do(http.MethodGet, first.API+download); string(got) != sharedName {
		t.Errorf("a tenant's download in the console: got %q, %v", got, err)
	}
	if page, err := first.Do(http.MethodGet, first.API+"/ui/pins/"+v1.String()); err != nil ||
		!strings.Contains(string(page), "/ui/pins/"+v1.String()+"/download") {
		t.Errorf("the page of a pin has no download: %v", err)
	}

	alone := c.Peers[2]
	others := c.Others(alone)
	c.KillAll(others...)
	Eventually(t, 20*time.Second, func() error { // until it has noticed the loss of its leader
		if got := alone.status("/ipfs/" + v0.String()); got != http.StatusForbidden {
			return fmt.Errorf("status %d without a leader, want 403", got)
		}
		return nil
	})
	expectAtGateways(t, "/ipns/shop/", http.StatusOK, alone)
	c.RestartReady(others...)
}

// storeObjects returns the CIDs of an object on IPFS and of a private one, and its share link.
func storeObjects(t *testing.T, c *Cluster) (public, private, link string) {
	first := c.Peers[0]
	for _, kind := range []string{api.OnIPFS, api.Private} {
		var key api.S3Key
		first.postFor(t, "/access/s3keys", `{"kind": "`+kind+`"}`, &key)
		client := s3Client(first.S3, key)
		c.must(client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &kind}))
		public = c.putObject(client, kind, sharedName, sharedName)
	}
	_, link = c.share(first, api.Private)
	listed, err := first.Do(http.MethodGet, "/allocations")
	c.must(nil, err)
	for line := range bytes.Lines(listed) {
		var pin clusterapi.Pin
		if json.Unmarshal(line, &pin) == nil && strings.HasPrefix(pin.Name, authz.PrivatePin) {
			return public, pin.Cid.String(), link
		}
	}
	t.Fatalf("no pin of a private object:\n%s", listed)
	return "", "", ""
}

// followConsoleLinks opens every link to content on some pages of the console. Only the console's
// own links get a credential.
func followConsoleLinks(t *testing.T, p *Peer, name api.Name) {
	links := regexp.MustCompile(`href="(http[^"]*/ip[fn]s/[^"]*|/ui/pins/\w+/download[^"]*)"`)
	for page, wanted := range map[string]string{
		"/ui/pins/" + name.Current().Cid:          "inner",
		"/ui/names/" + name.IPNS + "?path=/a+b/c": "inner",
		"/ui/files":                 "in no pin",
		"/ui/files?path=/notes":     "in no pin",
		"/ui/buckets/" + api.OnIPFS: sharedName,
	} {
		text, err := p.Do(http.MethodGet, p.API+page)
		testkit.Must(t, err)
		var all []byte
		for _, found := range links.FindAllStringSubmatch(string(text), -1) {
			as, url := p.As(""), html.UnescapeString(found[1])
			if strings.HasPrefix(url, "/") {
				as, url = p, p.API+url
			}
			body, err := as.Do(http.MethodGet, url)
			if err != nil {
				t.Errorf("%s links to %s: %v", page, url, err)
			}
			all = append(all, body...)
		}
		if !bytes.Contains(all, []byte(wanted)) {
			t.Errorf("no link of %s leads to %q", page, wanted)
		}
	}
	absent := p.API + "/ui/pins/" + testkit.BlockCID("absent") + "/download"
	if _, err := p.Do(http.MethodGet, absent); err == nil {
		t.Error("the console has sent a file that no peer has")
	}
}

// Behind a cache, the pages of a listed origin get any content, and strangers get none of it. A
// page that is not pinned runs no script.
func TestVisitorsInABrowser(t *testing.T) {
	b := browser.Open(t)
	cache, _ := NewCDN(t)
	page := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `<!DOCTYPE html><img src="%s">`, r.URL.Query().Get("picture"))
	})
	app, other := httptest.NewServer(page), httptest.NewServer(page)
	defer app.Close()
	defer other.Close()
	c := Start(t, "--peers", "1", "--config",
		settingsFile(t, "gateway: {without_key: pins, allowed_origins: ["+app.URL+"]}\n"))
	cache.Serve(c.Peers)
	p := c.Peers[0]
	key := strings.TrimSpace(c.shell().must("gateway", "key", "create", "-q", "app"))
	image := "/ipfs/" + p.mustAdd(t, picture(), "pin=false")
	load := func(site, header string) string {
		b.Goto(site+"/?picture="+cache.URL+image+"?for="+site[len(site)-5:], 800, "light")
		return browser.Evaluate[string](b, fmt.Sprintf(`fetch(%q, {cache: 'no-store', headers: {%s}}).
			then(r => document.images[0].naturalWidth + ' ' + r.status)`, cache.URL+image, header))
	}
	for _, visit := range [][3]string{{app.URL, "", "300 200"}, {other.URL, "", "0 403"},
		{other.URL, "'x-pinata-gateway-token': '" + key + "'", "0 200"}, {other.URL, "", "0 403"}} {
		if got := load(visit[0], visit[1]); got != visit[2] {
			t.Errorf("%q: the picture's width and the status of fetch are %s", visit, got)
		}
	}
	folder, err := p.AddTree(map[string][]byte{"index.html": picture()})
	c.must(nil, err)
	c.must(p.RPC("pin/rm", folder))
	b.Goto(app.URL+"/?picture="+cache.URL+"/ipfs/"+folder, 800, "light") // redirects to add a slash
	if width := browser.Evaluate[int](b, "document.images[0].naturalWidth"); width != 300 {
		t.Errorf("after a redirect, the picture is %d pixels wide", width)
	}
	for _, path := range []string{image, image + "?for=" + app.URL[len(app.URL)-5:]} {
		if status, _, _, err := cache.Get(path); status != http.StatusForbidden || err != nil {
			t.Errorf("%s: a stranger got %d, %v", path, status, err)
		}
	}

	const script = `<html><title>still</title><script>document.title = 'ran'</script>`
	pinned := "/ipfs/" + c.add(p, []byte(script+"pinned"), "")
	for path, want := range map[string]string{pinned: "ran", "/ipfs/" + InlineCID(script): "still",
		"/ipfs/" + p.mustAdd(t, []byte(script), "pin=false") + "?gatewayKey=" + key: "still"} {
		b.Goto(cache.URL+path, 800, "light")
		if got := browser.Evaluate[string](b, "document.title"); got != want {
			t.Errorf("%s: the title is %q, want %q", path, got, want)
		}
	}
	for path, want := range map[string]bool{pinned + "?gatewayKey=" + key: true,
		image + "?gatewayKey=" + key: false} {
		_, _, _, _ = cache.Get(path) // the next request reports a failure
		if status, _, cached, err := cache.Get(path); cached != want || status != http.StatusOK {
			t.Errorf("%s: status %d, from the cache: %t, %v", path, status, cached, err)
		}
	}
}
