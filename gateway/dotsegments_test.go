package gateway

import (
	"strings"
	"testing"

	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/fuzztest"
)

// On every kind of host, encoded dot segments resolve within the root, and before the denials.
func TestEncodedDotSegments(t *testing.T) {
	t.Parallel()
	rules := policy.Open(policy.Options{})
	g := startGated(t, gatewayconf.Everything, func(o *Options) { o.Policy = rules })
	pinned, foreign := g.names.roots["pinned"].String(), g.names.roots["foreign"].String()
	g.expect(t, "/ipfs/"+pinned+"/a%2F..%2Fd%2F%2E%2Fe", "200 OK", "Uri: ipfs://"+pinned+"/d/e\n")
	g.expect(t, "/ipfs/"+pinned+"/d%2F..%2Findex%2Ehtml", "200 OK", "!sandbox")
	g.expect(t, "/ipfs/"+foreign+"/d%2F..%2Findex%2Ehtml", "200 OK", "sandbox allow-scripts")
	for _, rootless := range []string{"/ipfs/%2E", "/ipns/%2F", "/ipfs/%2E%2E/ipns/pinned/f"} {
		g.expect(t, rootless, "400 Bad")
	}
	deny(t, rules, "/ipfs/"+pinned+"/d/e")
	for _, root := range []string{"/ipfs/" + pinned, "gw.test/ipfs/" + pinned, "/ipns/pinned",
		pinned + ".ipfs.dweb.test", "pinned.ipns.dweb.test", "pinned.test", "pinned.linked.test"} {
		for below, want := range map[string]string{
			"/a%2F..%2Ff":                     gatedText,
			"/a/%2e%2e/f":                     gatedText,
			"/d%2Fe%2F..%2F..%2Ff":            gatedText,
			"/a%2F..%2F":                      "document.title = 'pinned'",
			"/a%2F..%2Fd":                     "/d/\n", // the end of Location
			"/a%252F..%252Ff":                 "404 Not",
			"/f%2F..%2Fd%2Fe":                 "410 Gone",
			"/f%2F..%2Fd%2Fe?format=raw":      "410 Gone",
			"/a%2F..%2Fipfs%2F" + foreign:     "404 Not",
			"/a%2F..%2F_underlay%2Flink":      "404 Not",
			"/..%2F" + foreign + "/f":         "400 Bad",
			"/..%2F" + pinned + "/f":          "400 Bad",
			"/%2E%2E/%2E%2E/ipns/foreign/f":   "400 Bad",
			"/d/%2E%2F..%2F..%2Fforeign.test": "400 Bad",
		} {
			g.expect(t, root+below, want)
		}
	}
}

// The node's settings can restrict a host to one folder of a root.
func TestEncodedDotSegmentsStayInThePathsOfAHost(t *testing.T) {
	t.Parallel()
	g := startGated(t, gatewayconf.Everything, func(o *Options) {
		o.Hosts["folder.test"] = Host{Kind: gatewayconf.Deserialised, Paths: []string{"/ipns/pinned/d"}}
	})
	g.expect(t, "folder.test/ipns/pinned/d/a%2F..%2Fe", "200 OK")
	g.expect(t, "folder.test/ipns/pinned/f", "404 Not")
	g.expect(t, "folder.test/ipns/pinned/d/..%2Ff", "404 Not")
}

// A path resolves as in kubo, or is refused.
func FuzzResolveInRoot(f *testing.F) {
	for _, below := range []string{"", ".well-known/", "a/.././/b/", "a/..", "a/../../root/b"} {
		fuzztest.Add(f, below)
	}
	f.Fuzz(func(t *testing.T, below string) {
		const root = "/ipns/root/"
		got, ok := resolveInRoot(root + below)
		if !ok && strings.Contains(below, "..") {
			return
		}
		want, err := path.NewPath(root + below)
		if !ok || err != nil || got != want.String() || !strings.HasPrefix(got+"/", root) {
			t.Errorf("%q: got %q, %t; want %v, %v", below, got, ok, want, err)
		}
	})
}

// The cached files of most hosts pass this step.
func TestCleanPathCostsNoAllocation(t *testing.T) {
	if n := testing.AllocsPerRun(10, func() { resolveInRoot("/ipns/a/.well-known/b/") }); n > 0 {
		t.Errorf("got %v allocations", n)
	}
}
