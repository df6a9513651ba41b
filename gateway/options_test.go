package gateway

import (
	"bytes"
	"strings"
	"testing"

	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/gatewayspec"
)

// Features that an option turns on are off without it.
func TestOwnSettings(t *testing.T) {
	f, err := gatewayspec.New()
	if err != nil {
		t.Fatal(err)
	}
	node := newSpecNode(t, f)
	name, record := f.Name()
	known := map[string]Host{"known.test": noSite(gatewayconf.Deserialised),
		"paths.test": noSite(gatewayconf.Deserialised, "/ipfs")}
	plain := start(t, Options{Node: node, Hosts: known, RoutingAPI: config.False})
	full := start(t, Options{Node: node, Hosts: known, RootRedirect: "/ipfs/" + f.Site() + "/",
		CodecConversion: true, RoutingAPI: config.True})
	for _, c := range []struct {
		what, host, path string
		without, with    int
		location, body   string
	}{
		{"redirect of the root", "gw.test", "/", 200, 302, "/ipfs/" + f.Site() + "/", ""},
		{"redirect on a host with an entry", "known.test", "/", 200, 302, "/ipfs/" + f.Site() + "/", ""},
		{"no redirect on websites", f.Website(), "/", 200, 200, "", "front page"},
		{"conversion", "gw.test", "/ipfs/" + f.Site() + "?format=dag-json", 406, 200, "", `"index.html"`},
		{"routing", "gw.test", "/routing/v1/ipns/" + name, 404, 200, "", string(record)},
		{"routing on a host with an entry", "known.test", "/routing/v1/ipns/" + name, 404, 200, "",
			string(record)},
		{"routing on a host without it", "paths.test", "/routing/v1/ipns/" + name, 404,
			404, "", ""},
		{"a path like that of routing on a content host", f.Site() + ".ipfs.localhost",
			"/routing/v1/ipns/" + name, 400, 400, "", ""},
	} {
		accept := []string{"Host", c.host, "Accept", "application/vnd.ipfs.ipns-record,*/*"}
		if !strings.HasPrefix(c.path, "/routing") {
			accept = accept[:2]
		}
		if got := ask(t, "GET", plain.url+c.path, accept...); got.StatusCode != c.without {
			t.Errorf("%s, without the option: %s", c.what, got.Status)
		}
		got := ask(t, "GET", full.url+c.path, accept...)
		if got.StatusCode != c.with || got.Header.Get("Location") != c.location ||
			!bytes.Contains(got.body, []byte(c.body)) {
			t.Errorf("%s: %s to %q: %.200q", c.what, got.Status, got.Header.Get("Location"), got.body)
		}
	}
}
