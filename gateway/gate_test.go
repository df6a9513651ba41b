package gateway

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/config"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/testkit"
)

// way is one way to reach the content below a root. Its address has the root's CID and NAME.
type way struct {
	name, method, address string
	header                []string
	status                int // of an admitted request
}

func waysToContent() []way {
	fileTag := `"` + testkit.BlockCID(gatedText) + `"`
	return []way{
		{"a path, by the first short cut", "GET", "/ipfs/CID/f", nil, 200},
		{"a path, by the second short cut", "GET", "gw.test/ipfs/CID/f", nil, 200},
		{"a subdomain", "GET", "CID.ipfs.dweb.test/f", nil, 200},
		{"a name", "GET", "/ipns/NAME/f", nil, 200},
		{"a name's subdomain", "GET", "NAME.ipns.dweb.test/f", nil, 200},
		{"a name's domain", "GET", "NAME.test/f", nil, 200},
		{"a DNSLink's host", "GET", "NAME.linked.test/f", nil, 200},
		{"a DNSLink's path", "GET", "/ipns/NAME.linked.test/f", nil, 200},
		{"a website's path of private links", "GET", "NAME.test/_underlay/../f", nil, 307},
		{"encoded dot segments", "GET", "/ipfs/CID/a%2F..%2Ff", nil, 200},
		{"encoded dot segments on a domain", "GET", "NAME.test/a%2F..%2Ff", nil, 200},
		{"a block by its path", "GET", "/ipfs/CID/f?format=raw", nil, 200},
		{"a block by a name", "GET", "/ipns/NAME?format=raw", nil, 200},
		{"a CAR", "GET", "/ipfs/CID?format=car", nil, 200},
		{"a CAR of one block", "GET", "/ipfs/CID?format=car&dag-scope=block", nil, 200},
		{"a CAR by Accept", "GET", "/ipfs/CID", []string{"Accept", "application/vnd.ipld.car"}, 200},
		{"a TAR", "GET", "/ipfs/CID/d?format=tar", nil, 200},
		{"a ZIP", "GET", "/ipfs/CID/d/?download=zip", nil, 200},
		{"JSON", "GET", "/ipfs/CID/f?format=json", nil, 200},
		{"CBOR", "GET", "/ipfs/CID/f?format=cbor", nil, 200},
		{"DAG-JSON", "GET", "/ipfs/CID?format=dag-json", nil, 200},
		{"DAG-CBOR", "GET", "/ipfs/CID?format=dag-cbor", nil, 200},
		{"a download", "GET", "/ipfs/CID/f?download=true&filename=f.html", nil, 200},
		{"a range", "GET", "/ipfs/CID/f", []string{"Range", "bytes=1-3"}, 206},
		{"two ranges", "GET", "/ipfs/CID/f", []string{"Range", "bytes=1-2,8-9"}, 206},
		{"HEAD", "HEAD", "/ipfs/CID/f", nil, 200},
		{"HEAD of a listing", "HEAD", "/ipfs/CID/d/", nil, 200},
		{"HEAD of a ZIP", "HEAD", "/ipfs/CID/d/?download=zip", nil, 200},
		{"a condition", "GET", "/ipfs/CID/f", []string{"If-None-Match", fileTag}, 304},
		{"a condition on a name", "GET", "NAME.test/f", []string{"If-None-Match", fileTag}, 304},
		{"only if cached", "GET", "/ipfs/CID/f", []string{"Cache-Control", "only-if-cached"}, 200},
		{"a listing", "GET", "/ipfs/CID/d/", nil, 200},
	}
}

// caller is a visitor. Its parameter goes into the query.
type caller struct {
	name, parameter string
	header          []string
	stranger        bool
}

// callers lists a stranger before and after the others, so with an empty cache and with a full one.
func callers() []caller {
	return []caller{
		{"a stranger", "", nil, true},
		{"a key", "", []string{gatewayconf.KeyHeader, validKey}, false},
		{"a key in the query", gatewayconf.KeyParameter + "=" + validKey, nil, false},
		{"a bearer token", "", []string{"Authorization", "Bearer " + validKey}, false},
		{"a password", "", []string{"Authorization", basic("app:" + validKey)}, false},
		{"an origin", "", []string{"Origin", appOrigin}, false},
		{"an address", "", []string{"X-Forwarded-For", listedAddress}, false},
		{"an unknown key", "pinataGatewayToken=old", []string{"Authorization", basic("ann:old")}, true},
	}
}

func wantedTerms(withoutKey, root string, stranger bool) string {
	switch {
	case withoutKey == gatewayconf.Everything, withoutKey == gatewayconf.Pins && root == "pinned":
		return "public"
	case stranger:
		return "refused"
	}
	return "private"
}

// Every way to reach content obeys every value of gateway.without_key.
func TestWhoGetsWhat(t *testing.T) {
	t.Parallel()
	for _, value := range []string{gatewayconf.Everything, gatewayconf.Pins, gatewayconf.Nothing} {
		t.Run(value, func(t *testing.T) {
			g := startGated(t, value, func(o *Options) { o.CodecConversion = true })
			for root := range g.names.roots {
				for _, w := range waysToContent() {
					g.walk(t, value, root, w)
				}
			}
		})
	}
}

// walk sends every caller along one way.
func (g gated) walk(t *testing.T, withoutKey, root string, w way) {
	if root == "inline" && strings.HasPrefix(w.address, "CID") {
		return // too long for a host name
	}
	address := strings.NewReplacer("CID", g.names.roots[root].String(), "NAME", root).Replace(w.address)
	for _, c := range callers() {
		got := g.get(t, w.method, pages.WithParameters(address, c.parameter),
			slices.Concat(w.header, c.header)...)
		if got.StatusCode == http.StatusTemporaryRedirect { // the key stays in the new address
			host, _, _ := strings.Cut(address, "/")
			got = g.get(t, w.method, host+got.Header.Get("Location"), c.header...)
			w.status = http.StatusOK
		}
		want := wantedTerms(withoutKey, root, c.stranger)
		if terms(got) != want || want != "refused" && got.StatusCode != w.status {
			t.Errorf("%s root, %s, %s: got %s with %d, want %s with %d", root, w.name, c.name, terms(got),
				got.StatusCode, want, w.status)
		}
		if want == "refused" && strings.Contains(string(got.body), gatedText) {
			t.Errorf("%s root, %s, %s: the refusal has the content", root, w.name, c.name)
		}
	}
}

// The paths without a root stay open under pins. Under nothing, a few of them do.
func TestPathsWithoutARoot(t *testing.T) {
	t.Parallel()
	_, d := routingOptions(t, nil)
	edit := func(o *Options) { o.Directory, d.node = d, o.Node.Identity }
	pins, nothing := startGated(t, gatewayconf.Pins, edit), startGated(t, gatewayconf.Nothing, edit)
	for _, c := range []struct {
		method, address string
		pins, nothing   int
	}{
		{"GET", "/healthz", 200, 200},
		{"GET", "/readyz", 200, 200},
		{"GET", "/_underlay/link", 200, 200},
		{"OPTIONS", "/ipfs/" + pins.names.roots["foreign"].String(), 200, 200},
		{"GET", "/", 200, 403},
		{"GET", "/robots.txt", 200, 403},
		{"GET", "/routing/v1/ipns/" + d.name, 200, 403},
		{"GET", "/routing/v1/providers/" + d.block, 200, 403},
		{"GET", "/ipfs/bafkqaaa", 200, 403},
		{"GET", "foreign.test/_underlay/link", 403, 403},
		{"GET", "/ipns/" + d.name + "?format=ipns-record", 404, 403}, // the node lacks it
		{"GET", "/ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8" +
			"?format=ipns-record", 403, 403},
	} {
		for g, want := range map[gated]int{pins: c.pins, nothing: c.nothing} {
			if got := g.get(t, c.method, c.address); got.StatusCode != want {
				t.Errorf("%s %s: got %s, want %d", c.method, c.address, got.Status, want)
			}
		}
		got := nothing.get(t, c.method, c.address, gatewayconf.KeyHeader, validKey)
		if caching := got.Header.Get("Cache-Control"); c.nothing == http.StatusForbidden &&
			(got.StatusCode == http.StatusForbidden || strings.Contains(caching, "public")) {
			t.Errorf("%s with a key: got %s, %s", c.address, got.Status, caching)
		}
	}
	before := nothing.names.lookups.Load()
	nothing.expect(t, "any.linked.test/", "403", "needs a key", gatewayconf.KeyHeader)
	nothing.expect(t, "any.ipns.dweb.test/_underlay/link", "403")
	if nothing.names.lookups.Load() != before {
		t.Error("a stranger has made a closed gateway resolve a name")
	}
}

// The gateway's own pages link only to addresses that it serves.
func TestPagesUnderPins(t *testing.T) {
	t.Parallel()
	g := startGated(t, gatewayconf.Pins, nil)
	listing := "/ipfs/" + g.names.roots["pinned"].String() + "/d/"
	g.expect(t, listing, `translate="no" href="`+listing+`e"`, "!/ipfs/"+testkit.BlockCID("pinned"))
	g.expect(t, "/", "only the content that its owners have pinned")
}

// Other nodes get the blocks that a member has, and start no search.
func TestBlocksUnderPins(t *testing.T) {
	t.Parallel()
	outside, server := newNode(t, true, nil), newNode(t, true, nil)
	testkit.Connect(t, outside.PeerHost, server.PeerHost)
	held := add(t, server, files.NewBytesFile([]byte("held"))).String()
	absent := add(t, outside, files.NewBytesFile([]byte("elsewhere")))
	o := Options{Node: server, Access: Access{WithoutKey: gatewayconf.Pins},
		ProviderURL: "https://" + providerHost}
	g := start(t, o)
	for _, host := range []string{providerHost, "127.0.0.1"} {
		g.expect(t, host+held+"?format=raw", "200 OK", "public", "held")
		g.expectWith(t, []string{"Accept", "application/vnd.ipld.raw"}, host+held, "200 OK")
		g.expect(t, host+absent.String()+"?format=raw", "404 Not Found")
		g.expect(t, host+held, "403", "needs its path", "gateway.pinned_only")
	}
	if has, err := server.Blockstore.Has(t.Context(), absent.RootCid()); has || err != nil {
		t.Errorf("a stranger has made the gateway fetch a block: %v", err)
	}
	g.expect(t, providerHost+absent.String()+"?format=raw&gatewayKey="+validKey, "200 OK", "private",
		"elsewhere")
	o.Access.WithoutKey = gatewayconf.Nothing
	if g.Provider() == nil || start(t, o).Provider() != nil {
		t.Error("the gateway must announce itself under pins, and not under nothing")
	}
}

// A cached file follows its pin. A refusal needs a peer that has caught up.
func TestPinsChange(t *testing.T) {
	t.Parallel()
	g := startGated(t, gatewayconf.Pins, nil)
	root := g.names.roots["pinned"]
	for _, address := range []string{"/ipfs/" + root.String() + "/f", "pinned.test/f"} {
		g.pins.set(root, true)
		g.expect(t, address, "200 OK")
		before := g.pins.lookups.Load()
		g.expect(t, address, "200 OK")
		if g.pins.lookups.Load() != before {
			t.Errorf("%s: a cached file has cost a lookup of its pin", address)
		}
		g.pins.set(root, false)
		g.expect(t, address, "403")
	}
	failure := errors.New("no answer")
	for want, pins := range map[string]*pinList{"200 OK": {}, "503": {damaged: failure},
		"503 Service": {catchUp: func() error { return failure }}} {
		if want == "200 OK" { // another peer has acknowledged the pin
			pins.catchUp = func() error { pins.set(root, true); return nil }
		}
		behind := startGated(t, gatewayconf.Pins, func(o *Options) { o.Pins = pins })
		behind.expect(t, "pinned.test/f", want)
		behind.expect(t, "foreign.test/f?gatewayKey="+validKey, "200 OK")
	}
}

// Nobody runs a script on the operator's domain through a CID that contains its page.
func TestInlineRoots(t *testing.T) {
	t.Parallel()
	page := inlineCID(t, cid.Raw, []byte("<html><script>alert(1)</script>"))
	site := inlineFolder(t, map[string]cid.Cid{"index.html": page})
	heldOnly := func(o *Options) { o.HeldOnly = true }
	noFetch := func(o *Options) {
		o.Node = newNode(t, false, func(c *config.Config) { c.Gateway.NoFetch = true })
		o.WrapNames = func(namesys.NameSystem) namesys.NameSystem { return o.Sites.(*rootNames) }
	}
	for _, c := range []struct {
		name, withoutKey string
		edit             func(*Options)
		page, site       string
	}{
		{"the default", gatewayconf.Everything, nil, "public", "public"},
		{"pinned_only", gatewayconf.Everything, heldOnly, "sandboxed", "sandboxed"},
		{"NoFetch", gatewayconf.Everything, noFetch, "sandboxed", "sandboxed"},
		{"pins", gatewayconf.Pins, nil, "sandboxed", "refused"},
		{"pins and pinned_only", gatewayconf.Pins, heldOnly, "sandboxed", "refused"},
	} {
		g := startGated(t, c.withoutKey, func(o *Options) {
			o.Sites.(*rootNames).roots["page"], o.Sites.(*rootNames).roots["site"] = page, site
			if c.edit != nil {
				c.edit(o)
			}
		})
		wanted := map[string]string{"/ipfs/" + page.String(): c.page, "page.linked.test/": c.page,
			"/ipfs/" + site.String() + "/": c.site, "site.linked.test/": c.site,
			"/ipfs/" + site.String() + "?format=raw": c.site, "/ipfs/bafkqaaa?format=raw": c.page}
		for _, pinned := range []bool{false, false, true} { // the second time from memory
			g.pins.set(page, pinned)
			g.pins.set(site, pinned)
			for address, want := range wanted {
				if pinned && !strings.Contains(address, "bafkqaaa") {
					want = "public"
				}
				if got := terms(g.get(t, "GET", address)); got != want {
					t.Errorf("%s, pinned %t, %s: got %s, want %s", c.name, pinned, address, got, want)
				}
			}
		}
	}
}

// A hash that no node accepts is the client's mistake.
func TestRefusedHashes(t *testing.T) {
	t.Parallel()
	md5, err := multihash.Sum([]byte("text"), multihash.MD5, -1)
	testkit.Must(t, err)
	short, err := multihash.Sum([]byte("text"), multihash.SHA2_256, 8)
	testkit.Must(t, err)
	g := startGated(t, gatewayconf.Everything, nil)
	var paths []string
	for _, bad := range []cid.Cid{cid.NewCidV1(cid.Raw, md5), cid.NewCidV1(cid.Raw, short)} {
		paths = append(paths, bad.String(),
			inlineFolder(t, map[string]cid.Cid{"f": bad}).String()+"/f")
	}
	for _, p := range append(paths, inlineCID(t, cid.Raw, make([]byte, 129)).String()) {
		for _, query := range []string{"", "?format=raw", "?format=car", "?format=tar", "/below"} {
			for _, method := range []string{"GET", "HEAD"} {
				if got := g.get(t, method, "/ipfs/"+p+query); got.StatusCode != http.StatusBadRequest {
					t.Errorf("%s %s%s: got %s", method, p, query, got.Status)
				}
			}
		}
	}
}

// A browser keeps keyed pictures, but no shared cache keeps anything, whatever a website says.
func TestKeyedResponses(t *testing.T) {
	t.Parallel()
	g := startGated(t, gatewayconf.Pins, func(o *Options) {
		o.Sites.(*rootNames).roots["site"] = add(t, o.Node, folder(map[string]string{
			"index.html": "<p>", "a.png": "", "a.mp4": "", "404.html": "<p>",
			"_headers": "/*\n  Cdn-Cache-Control: max-age=60\n  X-Accel-Expires: 60\n" +
				"  Content-Security-Policy: img-src *\n  Referrer-Policy: unsafe-url\n"})).RootCid()
	})
	key, site := []string{gatewayconf.KeyHeader, validKey}, g.names.roots["site"].String()
	g.expectWith(t, key, "/ipfs/"+site+"/a.png",
		"\nCache-Control: private, max-age=29030400, immutable\n")
	g.expectWith(t, key, "/ipfs/"+site+"/a.mp4", "Policy: sandbox allow-same-origin\n")
	for _, address := range []string{"site.test/", "site.test/missing"} {
		g.expectWith(t, key, address, "\nCache-Control: private, no-store", "!X-Accel", "!max-age=60",
			"Policy: sandbox\n", "Policy: img-src *", "Referrer-Policy: strict-origin")
	}
}
