package domains

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/shared/keys"
)

// withSubdomains returns the domains of a gateway with a few names.
func withSubdomains(gateway string, hosts ...string) *Domains {
	names := map[string]keys.Site{
		"absolute": {Label: "absolute", Warnings: []keys.SiteWarning{{Kind: api.WarnAbsolutePaths}}},
		"app":      {Label: "app", SPA: true},
		"based": {Label: "based", SPA: true,
			Warnings: []keys.SiteWarning{{Kind: api.WarnGatewayPaths}}},
		"relative": {Label: "relative"},
		"draft":    {Label: "draft", Versions: []keys.SiteVersion{{Label: "draft"}}},
		"pdf":      {Label: "pdf", Versions: []keys.SiteVersion{{Label: "pdf", File: "a.pdf"}}},
	}
	return New(Options{
		Settings: Settings{Gateway: gateway, Subdomains: func() []string { return hosts }},
		NameAt: func(_ context.Context, address string) (keys.Site, bool, error) {
			n, ok := names[address]
			return n, ok, nil
		}})
}

func TestSubdomainURL(t *testing.T) {
	for _, c := range []struct {
		gateway string
		hosts   []string
		want    string
	}{
		{"http://127.0.0.1:8080", []string{"localhost"}, "http://a.ipns.localhost:8080/"},
		{"http://[::1]:8080", []string{"localhost"}, "http://a.ipns.localhost:8080/"},
		{"http://127.0.0.1:8080", nil, ""},
		{"http://0.0.0.0:8080", []string{"localhost"}, ""},
		{"https://gw.test", []string{"localhost"}, ""},
		{"https://gw.test", []string{"dweb.test", "localhost"}, "https://a.ipns.dweb.test/"},
		{"https://gw.test:444", []string{"dweb.test", "gw.test"}, "https://a.ipns.gw.test:444/"},
		{"", []string{"dweb.test"}, ""},
	} {
		public, local := withSubdomains(c.gateway, c.hosts...).SubdomainURL("a")
		if public+local != c.want || (local != "") != strings.Contains(c.want, "localhost") {
			t.Errorf("%+v: got %q and %q", c, public, local)
		}
	}
}

func TestLabelsBelowAGatewayGetCertificates(t *testing.T) {
	d := withSubdomains("https://gw.test", "gw.test", "localhost")
	for host, want := range map[string]bool{"app.ipns.gw.test": true, "none.ipns.gw.test": false,
		"app.ipns.other.test": false, "app.ipns.localhost": false} {
		if got, err := d.Serves(t.Context(), host); got != want || err != nil {
			t.Errorf("%s: %t, %v", host, got, err)
		}
	}
}

func TestLocalBrowsersGoToTheOrigin(t *testing.T) {
	const local, page = "http://127.0.0.1:8080", "text/html,*/*"
	for _, c := range []struct{ gateway, url, accept, want string }{
		{local, local + "/ipns/absolute", page, "http://absolute.ipns.localhost:8080/"},
		{local, local + "/ipns/app/a%3Fb/?c=d", page, "http://app.ipns.localhost:8080/a%3Fb/?c=d"},
		{local, local + "/ipns/draft/", page, "http://draft.ipns.localhost:8080/"},
		{"http://0.0.0.0:8080", "http://127.0.0.1:81/ipns/app/", page, "http://app.ipns.localhost:81/"},
		{local, local + "/ipns/app/", "*/*", ""},
		{local, local + "/ipns/relative/", page, ""},
		{local, local + "/ipns/based/", page, ""},
		{local, local + "/ipns/pdf", page, ""},
		{local, local + "/ipns/none/", page, ""},
		{"http://0.0.0.0:8080", "http://192.0.2.1:8080/ipns/app/", page, ""},
		{"https://gw.test", local + "/ipns/app/", page, ""},
	} {
		r := httptest.NewRequest(http.MethodGet, c.url, nil)
		r.Header.Set("Accept", c.accept)
		got := httptest.NewRecorder()
		withSubdomains(c.gateway, "localhost").Wrap(http.NotFoundHandler()).ServeHTTP(got, r)
		if to := got.Header().Get("Location"); to != c.want {
			t.Errorf("%+v: %d to %q", c, got.Code, to)
		}
	}
}
