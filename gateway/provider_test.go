package gateway

import (
	"bytes"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/testkit"
)

const (
	providerHost = "gw.example.org"
	providerAddr = "/dns4/gw.example.org/tcp/443/tls/http"
)

func TestProviderAddress(t *testing.T) {
	check := func(o Options, gw config.Gateway, want string) {
		t.Helper()
		if got := newProvider(o, gw, newHostRules(gw, o.Hosts)).addr.String(); got != want {
			t.Errorf("%s with the hosts %v: got %q, want %q", o.ProviderURL, o.Hosts, got, want)
		}
	}
	for url, want := range map[string]string{
		"https://gw.example.org":      providerAddr,
		"https://GW.example.org./":    providerAddr,
		"https://gw.example.org:8443": "/dns4/gw.example.org/tcp/8443/tls/http",
		"https://45.0.0.1":            "/ip4/45.0.0.1/tcp/443/tls/http",
		"https://[2a00::1]":           "/ip6/2a00::1/tcp/443/tls/http",
	} {
		check(Options{ProviderURL: url}, config.Gateway{}, want)
	}
	for _, url := range []string{"", "http://gw.example.org", "https://gw.example.org/ipfs",
		"https://me:secret@gw.example.org", "https://gw.example.org?token=1", "https://localhost",
		"https://gw.localhost", "https://127.0.0.1", "https://[::1]", "https://10.0.0.1",
		"https://gateway", "https://gw.local"} {
		check(Options{ProviderURL: url}, config.Gateway{}, "")
	}
	o := Options{ProviderURL: "https://" + providerHost}
	for _, hosts := range []map[string]Host{{providerHost: {Kind: gatewayconf.Website}},
		{providerHost: noSite(gatewayconf.Trustless, "/ipns")}, {"*": {Kind: gatewayconf.None}}} {
		check(Options{ProviderURL: o.ProviderURL, Hosts: hosts}, config.Gateway{}, "")
	}
	check(o, config.Gateway{NoFetch: true}, "")
	o.Limits.MaxResponseSize = 1 << 20
	check(o, config.Gateway{}, "")
}

// The requests of kubo's HTTP retrieval work on each kind of host, without a search or a 429.
func TestRequestsOfKubo(t *testing.T) {
	node, rules := newNode(t, true, nil), policy.Open(policy.Options{})
	held := add(t, node, files.NewBytesFile([]byte("held"))).String()
	denied := add(t, node, files.NewBytesFile([]byte("denied"))).String()
	deny(t, rules, denied)
	absent := "/ipfs/" + testkit.BlockCID("absent")
	for _, kind := range []string{gatewayconf.Deserialised, gatewayconf.Trustless,
		gatewayconf.Subdomain} {
		g := start(t, Options{Node: node, Policy: rules, ProviderURL: "https://" + providerHost,
			Hosts:  map[string]Host{providerHost: noSite(kind)},
			Limits: Limits{ClientRate: 50, ClientBurst: 1, RetrievalTimeout: 5 * time.Second}})
		for path, want := range map[string]int{"/ipfs/bafkqaaa": 200, held: 200, denied: 410,
			absent: 404} {
			for _, method := range []string{"HEAD", "GET"} {
				got := ask(t, method, g.url+path+"?format=raw", "Host", providerHost,
					"Accept", "application/vnd.ipld.raw", "User-Agent", "kubo/0.43.1")
				if got.StatusCode != want ||
					path == held && method == "GET" && !bytes.Equal(got.body, []byte("held")) {
					t.Errorf("%s: %s %s: got %s, %.50q, want %d", kind, method, path, got.Status, got.body, want)
				}
			}
		}
	}
}

// Other requests to the provider's host are still redirected, and still search the network.
func TestVisitorsOfTheProvider(t *testing.T) {
	node, far := newNode(t, true, nil), newNode(t, true, nil)
	testkit.Connect(t, node.PeerHost, far.PeerHost)
	remote := add(t, far, files.NewBytesFile([]byte("far away"))).String()
	g := start(t, Options{Node: node, ProviderURL: "https://" + providerHost,
		Hosts: map[string]Host{providerHost: noSite(gatewayconf.Subdomain)}})
	for rest, want := range map[string]int{"?format=raw": 200, "": 301, "?format=car": 301,
		"/a?format=raw": 301} {
		if got := ask(t, "GET", g.url+remote+rest, "Host", providerHost); got.StatusCode != want {
			t.Errorf("%q: got %s, want %d", rest, got.Status, want)
		}
	}
}
