package gateway

import (
	"encoding/base64"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

// basic returns the Authorization header for USER:PASSWORD.
func basic(login string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(login))
}

func TestVisitors(t *testing.T) {
	t.Parallel()
	g := startGated(t, gatewayconf.Nothing, nil)
	for _, c := range []struct {
		query, header, value string
		admitted             bool
	}{
		{"gatewayKey=" + validKey, "", "", true},
		{"a=b&pinataGatewayToken=" + validKey + "&c", "", "", true},
		{"filebaseGatewayToken=" + validKey, "", "", true},
		{"", "x-gateway-key", validKey, true},
		{"", "x-pinata-gateway-token", validKey, true},
		{"", "x-filebase-gateway-token", validKey, true},
		{"pinataGatewayToken=old", "x-gateway-key", validKey, true},
		{"pinataGatewayToken=" + validKey, "x-pinata-gateway-token", "old", true},
		{"gatewayKey=", "", "", false},
		{"mygatewayKey=" + validKey, "", "", false},
		{"", "Origin", appOrigin, true},
		{"", "Referer", appOrigin + "/page?a=b", true},
		{"", "Referer", "https://one.apps.example.org/", true},
		{"", "Origin", "null", false},
		{"", "Origin", "http://app.example.org", false},
		{"", "Origin", appOrigin + ":8443", false},
		{"", "Origin", appOrigin + ".evil.test", false},
		{"", "Origin", "https://apps.example.org", false},
		{"", "Referer", "https://evil.test/.apps.example.org", false},
		{"", "Referer", "https://evil.test?" + appOrigin, false},
		{"", "X-Forwarded-For", listedAddress, true},
		{"", "X-Forwarded-For", listedAddress + ", 192.0.2.8", false},
	} {
		var header []string
		if c.header != "" {
			header = []string{c.header, c.value}
		}
		got := g.get(t, "GET", pages.WithParameters("pinned.test/f", c.query), header...)
		if (got.StatusCode == http.StatusOK) != c.admitted {
			t.Errorf("%+v: got %s", c, got.Status)
		}
	}
}

// Authorization has a key, or the login for a proxy. Neither costs an allocation.
func TestAuthorization(t *testing.T) {
	senders := newVisitors(complete(Options{}))
	for value, want := range map[string]string{
		"Bearer " + validKey: "app", "bearer  " + validKey: "app",
		basic("any:" + validKey): "app", basic(":" + validKey): "app",
		"BASIC" + basic("any:" + validKey)[len("Basic"):]: "app",

		"": "", "Bearer": "", "Basic": "", validKey: "", "Digest " + validKey: "",
		"Basic " + validKey: "", basic(validKey): "", basic(validKey + ":"): "",
		basic("ann:secret"): "", basic("any:"+validKey) + "!": "",
		"Bearer " + validKey + strings.Repeat("a", 600): "", basic(strings.Repeat("a:", 600)): "",
	} {
		r := &http.Request{Header: http.Header{"Authorization": {value}}}
		var got visitor
		allocations := testing.AllocsPerRun(10, func() { got = senders.identify(r) })
		if got.key != want || allocations > 0 {
			t.Errorf("%.60q: got the key %q with %v allocations, want %q", value, got.key, allocations,
				want)
		}
		r.Header.Set(gatewayconf.KeyHeader, validKey)
		if senders.identify(r).isStranger() {
			t.Errorf("%.60q hides the key in another header", value)
		}
	}
}

// A password is read as net/http reads it.
func FuzzHashAuthorization(f *testing.F) {
	fuzztest.Add(f, basic("app:a:b"))
	f.Fuzz(func(t *testing.T, value string) {
		r := &http.Request{Header: http.Header{"Authorization": {value}}}
		_, password, isBasic := r.BasicAuth()
		hash, ok := hashAuthorization(value)
		if isBasic && len(value) <= maxCredentialBytes && (!ok || hash != hashKey(password)) {
			t.Errorf("%q does not give the password %q", value, password)
		}
	})
}

// A key in the query shows up only in the redirects that stay on this gateway.
func TestKeyStaysHere(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	testkit.Must(t, err)
	t.Cleanup(func() { log.Close() })
	g := startGated(t, gatewayconf.Pins, func(o *Options) {
		o.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		o.Sites.(*rootNames).roots["site"] = add(t, o.Node, folder(map[string]string{
			"_redirects": "/away https://evil.test/ 302\n/here /there#part 302\n"})).RootCid()
	})
	root, key := g.names.roots["foreign"].String(), "pinataGatewayToken="+validKey
	for address, want := range map[string]string{
		"/ipfs/" + root + "/d?a=%20b":     "/ipfs/" + root + "/d/?a=%20b&" + key,
		"dweb.test/ipfs/" + root + "/f":   "http://" + root + ".ipfs.dweb.test/f?" + key,
		"dweb.test/ipns/site/f":           "http://site.ipns.dweb.test/f?" + key,
		"/ipfs//" + root:                  "/ipfs/" + root + "?" + key,
		"site.test/here":                  "/there?" + key + "#part",
		"site.test/away?a=b":              "https://evil.test/?a=b",
		"www.site.test/f":                 "http://site.test/f",
		"/ipfs/" + root + "/missing":      "",
		"/ipfs/nonsense":                  "",
		"/ipfs/" + root + "/d/":           "",
		"/ipfs/" + root + "/f?filename=a": "",
	} {
		for _, accept := range []string{"text/html", "application/vnd.ipld.car"} {
			if want != "" && accept != "text/html" {
				continue
			}
			got := g.get(t, "GET", pages.WithParameters(address, key), "Accept", accept)
			if to := got.Header.Get("Location"); to != want ||
				strings.Contains(to, key) && got.Header.Get("Cache-Control") != "private, no-store" {
				t.Errorf("%s: got %q, %s; want %q", address, to, got.Header.Get("Cache-Control"), want)
			}
			got.Header.Del("Location")
			var header strings.Builder
			testkit.Must(t, got.Header.Write(&header))
			if text := header.String() + string(got.body); strings.Contains(text, validKey) {
				t.Errorf("%s: the response has the key:\n%s", address, text)
			}
		}
	}
	g.expect(t, "/ipfs/"+root+"?filename=a?"+key, "403")
	for _, value := range []string{"Bearer " + validKey, basic("app:" + validKey)} {
		for address, want := range map[string]string{"/ipfs/" + root + "/missing": "404",
			"dweb.test/ipfs/" + root + "/f": "301", "site.test/away": "302"} {
			g.expectWith(t, []string{"Authorization", value}, address, want, "!"+validKey, "!"+value)
		}
	}
	preflight := g.get(t, "OPTIONS", "/ipfs/"+root, "Access-Control-Request-Headers", "authorization")
	if !strings.HasSuffix(preflight.Header.Get("Access-Control-Allow-Headers"), ", authorization") {
		t.Errorf("a page may not send Authorization: %v", preflight.Header)
	}
	text := string(testkit.ReadFile(t, log.Name()))
	if strings.Contains(text, validKey) || strings.Contains(text, basic("app:"+validKey)) ||
		!strings.Contains(text, "/missing") {
		t.Errorf("the log must have the failed requests, without their key:\n%s", text)
	}
}

func TestStaysHere(t *testing.T) {
	hosts := newHostRules(config.Gateway{}, map[string]Host{"dweb.test": {Kind: gatewayconf.Subdomain},
		"gw.test": {Kind: gatewayconf.Deserialised}})
	for request, locations := range map[string]map[string]bool{
		"gw.test": {"/a": true, "https://GW.test./a": true, "//gw.test/a": true,
			"http://gw.test/": false, "//evil.test": false, "///evil.test": false, `/\evil.test`: false,
			"/\t/evil.test": false, "https:evil.test": false, "https:/evil.test": false,
			"https://gw.test@evil.test": false, `https://evil.test\@gw.test`: false,
			"https://gw.test.evil.test": false, "https://a.ipfs.gw.test": false, "ftp://gw.test": false},
		"dweb.test": {"https://a.ipfs.dweb.test/": true, "https://a.ipns.dweb.test/": true,
			"https://a.dweb.test/": false, "https://a.b.dweb.test/": false, "https://gw.test/": false},
		"a.ipfs.dweb.test": {"https://b.ipfs.dweb.test/": true, "https://b.ipfs.evil.test/": false},
	} {
		r := &http.Request{Host: request, Header: http.Header{"X-Forwarded-Proto": {"https"}}}
		for location, want := range locations {
			if got := hosts.staysHere(r, location); got != want {
				t.Errorf("from %s to %q: got %t", request, location, got)
			}
		}
	}
}

// No key stays in the query, and no other parameter leaves it.
func FuzzMoveKeys(f *testing.F) {
	fuzztest.Add(f, "a=b&gatewayKey=c&&d")
	fuzztest.Add(f, "pinataGatewayToken&x=gatewayKey=")
	f.Fuzz(func(t *testing.T, query string) {
		r := &http.Request{URL: &url.URL{RawQuery: query}, Header: http.Header{}}
		keys := moveKeys(r)
		for parameter := range strings.SplitSeq(r.URL.RawQuery, "&") {
			if name, _, _ := strings.Cut(parameter, "="); keyHeaderFor(name) != "" {
				t.Errorf("%q keeps a key: %q", query, r.URL.RawQuery)
			}
		}
		if lost := len(query) - len(keys) - len(r.URL.RawQuery); lost != 0 && (lost != 1 || keys == "") {
			t.Errorf("%q became %q and %q", query, keys, r.URL.RawQuery)
		}
	})
}

// Access rules cost a cached file no allocation. By default they cost no lookup either.
func TestCostOfAccessRules(t *testing.T) {
	allocations := make(map[string]float64)
	for _, value := range []string{gatewayconf.Everything, gatewayconf.Pins} {
		g := startGated(t, value, func(o *Options) {
			o.Access = Access{WithoutKey: value}
			o.Key = func(keyHash) (string, bool) { t.Error("a key was looked up"); return "", false }
		})
		r := httptest.NewRequest("GET", g.url+"/ipfs/"+g.names.roots["pinned"].String()+"/f", nil)
		r.Header.Set(gatewayconf.KeyHeader, validKey)
		allocations[value] = testing.AllocsPerRun(200, func() {
			g.active.Load().handler.ServeHTTP(httptest.NewRecorder(), r)
		})
		if lookups := g.pins.lookups.Load(); lookups > 1 || lookups > 0 && value != gatewayconf.Pins {
			t.Errorf("%s: %d lookups of the pin", value, lookups)
		}
	}
	const budget = 17 // with those of the recorder
	if allocations[gatewayconf.Everything] > budget ||
		allocations[gatewayconf.Pins] > allocations[gatewayconf.Everything] {
		t.Errorf("got %v allocations, want at most %d", allocations, budget)
	}
}
