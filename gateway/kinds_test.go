package gateway

import (
	"net/http"
	"strings"
	"testing"

	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/gatewayspec"
)

// Each host serves only the content of its kind, whatever the form of its name.
func TestKindsOfHosts(t *testing.T) {
	f, err := gatewayspec.New()
	if err != nil {
		t.Fatal(err)
	}
	node := newSpecNode(t, f)
	root := f.Site()
	hosts := map[string]Host{
		"paths.test":           noSite(gatewayconf.Deserialised),
		"ipfs-only.test":       noSite(gatewayconf.Deserialised, "/ipfs"),
		"own.test":             noSite(gatewayconf.Subdomain),
		"verify.test":          noSite(gatewayconf.Trustless),
		"*.verify.test":        noSite(gatewayconf.Trustless),
		"*.files.test":         noSite(gatewayconf.Deserialised),
		"site.test":            withSite(gatewayconf.Website),
		"off.test":             noSite(gatewayconf.None),
		f.Website():            noSite(gatewayconf.Deserialised),
		f.OtherWebsite():       withSite(gatewayconf.Website),
		gatewayconf.OtherHosts: noSite(gatewayconf.None),
		"203.0.113.7":          noSite(gatewayconf.Trustless),
		"dnslink.test":         withSite(gatewayconf.Deserialised),
		"xn--bcher-kva.t":      noSite(gatewayconf.Deserialised),
	}
	g := start(t, Options{Node: node, Hosts: hosts})
	page, block := "/ipfs/"+root+"/index.html", "/ipfs/"+root+"?format=raw"
	for _, c := range []struct {
		host, path string
		status     int
	}{
		{"paths.test", page, 200}, {"paths.test:8080", page, 200}, {"PATHS.test.", page, 200},
		{"xn--bcher-kva.t", page, 200},
		{"paths.test", "/ipns/" + f.Website() + "/", 200}, {"paths.test", "/elsewhere", 404},
		{"ipfs-only.test", page, 200}, {"ipfs-only.test", "/ipns/" + f.Website() + "/", 404},
		{"own.test", page, 301}, {root + ".ipfs.own.test", "/index.html", 200},
		{root + ".ipfs.OWN.test:81", "/index.html", 200},
		{"verify.test", page, 406}, {"verify.test", block, 200}, {"verify.test:8080", page, 406},
		{"Verify.Test.:8080", page, 406},
		{"a.verify.test", page, 406}, {"a.verify.test:8080", page, 406}, {"A.VERIFY.TEST", page, 406},
		{"a.verify.test", block, 200},
		{"a.b.verify.test", page, 404}, {"203.0.113.7:80", page, 406},
		{root + ".ipfs.verify.test", "/index.html", 404},
		{"a.files.test", page, 200}, {"files.test", page, 404},
		{"site.test", page, 404}, {"site.test", "/", 404}, {"off.test", page, 404},
		{"off.test", block, 404}, {"off.test", "/", 404},
		{f.Website(), "/docs/page", 404}, {f.Website(), page, 200}, // its DNSLink is off
		{f.OtherWebsite(), "/a%20note.txt", 200}, {f.OtherWebsite(), page, 404},
		{"unknown.test", page, 404}, {"unknown.test", block, 404}, {"127.0.0.1", page, 404},
		{"[::1]:8080", page, 404},
		{root + ".ipfs.unknown.test", "/index.html", 404}, {"unknown.test", "/healthz", 200},
	} {
		if got := ask(t, "GET", g.url+c.path, "Host", c.host); got.StatusCode != c.status {
			t.Errorf("%s%s: %s, want %d", c.host, c.path, got.Status, c.status)
		}
	}
}

// The rule for other hosts applies to all hosts without an entry, including websites.
func TestOtherHosts(t *testing.T) {
	f, err := gatewayspec.New()
	if err != nil {
		t.Fatal(err)
	}
	node := newSpecNode(t, f)
	page, block := "/ipfs/"+f.Site()+"/index.html", "/ipfs/"+f.Site()+"?format=raw"
	others := func(h Host) map[string]Host { return map[string]Host{gatewayconf.OtherHosts: h} }
	for name, c := range map[string]struct {
		hosts             map[string]Host
		page, block, site int
	}{
		"nothing said": {nil, 200, 200, 200},
		"deserialised": {others(noSite(gatewayconf.Deserialised)), 200, 200, 404},
		"with websites": {others(withSite(gatewayconf.Deserialised)),
			200, 200, 200},
		"trustless":         {others(noSite(gatewayconf.Trustless)), 406, 200, 404},
		"websites":          {others(withSite(gatewayconf.Website)), 404, 404, 200},
		"nothing is served": {others(noSite(gatewayconf.None)), 404, 404, 404},
	} {
		g := start(t, Options{Node: node, Hosts: c.hosts})
		for _, r := range []struct {
			host, path string
			status     int
		}{{"unknown.test", page, c.page}, {"127.0.0.1", block, c.block},
			{f.Website(), "/docs/page", c.site}} {
			if got := ask(t, "GET", g.url+r.path, "Host", r.host); got.StatusCode != r.status {
				t.Errorf("%s, %s%s: %s, want %d", name, r.host, r.path, got.Status, r.status)
			}
		}
	}
}

// A host that the node's own settings make trustless stays so with a port and in capitals.
func TestTrustlessHostsOfTheNode(t *testing.T) {
	f, err := gatewayspec.New()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("IPFS_NS_MAP", f.DNSLinks())
	node := newNode(t, false, func(c *config.Config) {
		spec := &config.GatewaySpec{Paths: []string{"/ipfs"}, DeserializedResponses: config.False}
		c.Gateway.PublicGateways = map[string]*config.GatewaySpec{"verify.test": spec,
			"*.wild.test": spec, "both.test": spec}
	})
	if err := node.Blocks.AddBlocks(t.Context(), f.Blocks); err != nil {
		t.Fatal(err)
	}
	g := start(t, Options{Node: node,
		Hosts: map[string]Host{"both.test": noSite(gatewayconf.Deserialised)}})
	for host, status := range map[string]int{
		"verify.test": 406, "verify.test:8080": 406, "VERIFY.test": 406, "a.wild.test": 406,
		"a.wild.test:1": 406, "both.test": 200, "other.test": 200,
	} {
		if got := ask(t, "GET", g.url+"/ipfs/"+f.Site()+"/index.html", "Host",
			host); got.StatusCode != status {
			t.Errorf("%s: %s, want %d", host, got.Status, status)
		}
	}
}

// Redirects use the host and scheme that a balancer forwards.
func TestRedirectsBehindTLS(t *testing.T) {
	f, err := gatewayspec.New()
	if err != nil {
		t.Fatal(err)
	}
	g := start(t, Options{
		Node: newSpecNode(t, f), Hosts: map[string]Host{"own.test": noSite(gatewayconf.Subdomain)},
		Trust: Trust{Proxies: prefixes("127.0.0.0/8"), Headers: []string{"X-Forwarded-For",
			"X-Forwarded-Host", "X-Forwarded-Proto"}},
	})
	root, inlined := f.Site(), strings.NewReplacer("-", "--", ".", "-").Replace(f.Website())
	for _, c := range []struct{ host, forwarded, proto, path, location string }{
		{"own.test", "", "https", "/ipfs/" + root, "https://" + root + ".ipfs.own.test/"},
		{"own.test", "", "http", "/ipfs/" + root, "http://" + root + ".ipfs.own.test/"},
		{"own.test", "", "", "/ipfs/" + root, "http://" + root + ".ipfs.own.test/"},
		{"inner:8080", "own.test", "https", "/ipfs/" + root, "https://" + root + ".ipfs.own.test/"},
		{"inner:8080", "own.test", "https", "/ipns/" + f.Website(), "https://" + inlined +
			".ipns.own.test/"},
		{"inner:8080", root + ".ipfs.own.test", "https", "/index.html", ""},
		{root + ".ipfs.own.test", "other.test", "https", "/index.html", ""},
	} {
		header := []string{"Host", c.host}
		for name, value := range map[string]string{"X-Forwarded-Host": c.forwarded,
			"X-Forwarded-Proto": c.proto} {
			if value != "" {
				header = append(header, name, value)
			}
		}
		got := ask(t, "GET", g.url+c.path, header...)
		want := http.StatusMovedPermanently
		switch {
		case c.forwarded == "other.test":
			want = http.StatusNotFound // not a content path
		case c.location == "":
			want = http.StatusOK
		}
		if got.StatusCode != want || got.Header.Get("Location") != c.location {
			t.Errorf("%+v: %d to %q", c, got.StatusCode, got.Header.Get("Location"))
		}
	}
}

func TestCanonicalHost(t *testing.T) {
	for host, want := range map[string]string{
		"Example.ORG": "example.org", "example.org.": "example.org", "Example.org.:80": "example.org:80",
		"[::1]:80": "[::1]:80", "[::1]": "[::1]",
		"127.0.0.1:80": "127.0.0.1:80", "QmX.IPFS.Example.org": "QmX.ipfs.example.org",
		"ipfs.Example.org": "ipfs.example.org", "": "", ".": "", "A.B": "a.b",
	} {
		if got := canonicalHost(host); got != want {
			t.Errorf("%q becomes %q, want %q", host, got, want)
		}
	}
}

// A client may use the gateway as its HTTP proxy, with and without a tunnel.
func TestGatewayAsProxy(t *testing.T) {
	f, err := gatewayspec.New()
	if err != nil {
		t.Fatal(err)
	}
	g := start(t, Options{Node: newSpecNode(t, f), Hosts: specHosts()})
	host := f.Site() + ".ipfs." + gatewayspec.SubdomainHost
	for name, request := range map[string]string{
		"plain": "GET http://" + host + "/docs/page HTTP/1.1\r\nHost: " + host + "\r\n\r\n",
		"tunnel": "CONNECT " + host + ":80 HTTP/1.1\r\nHost: " + host +
			":80\r\n\r\nGET /docs/page HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n\r\n",
	} {
		answers := converse(t, g.Addr().String(), request)
		if last := answers[len(answers)-1]; last.StatusCode != 200 || !strings.Contains(string(last.body),
			"no extension") {
			t.Errorf("%s: %s: %s", name, last.Status, last.body)
		}
		if answers[0].StatusCode != 200 || len(answers) != strings.Count(request, " HTTP/1.1") {
			t.Errorf("%s: %d answers, the first %s", name, len(answers), answers[0].Status)
		}
	}
}

// noSite returns a host that does not serve its own DNSLink.
func noSite(kind string, paths ...string) Host {
	return Host{Kind: kind, DNSLink: new(false), Paths: paths}
}

// withSite returns a host that serves its own DNSLink.
func withSite(kind string) Host { return Host{Kind: kind, DNSLink: new(true)} }
