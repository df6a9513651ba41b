package sites_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// On this gateway, only browsers on its own machine can use the host of a website.
func TestAbsolutePathsBelowTheGateway(t *testing.T) {
	t.Parallel()
	p := publisher{Peer: peertest.Start(t, nil), t: t, admin: authz.AsOperator(t.Context())}
	var err error
	p.sites, err = sites.Open(p.Peer, sites.Options{Logger: slog.New(slog.DiscardHandler),
		Hosts: domains.Settings{Gateway: "http://0.0.0.0:8080",
			Subdomains: func() []string { return []string{"localhost"} }}})
	p.check(err)
	const styled = `<link rel="stylesheet" href="/a.css">`
	for _, c := range []struct {
		home, errorPage string
		hosts           []string
		warning         string
		redirects       bool
	}{
		{errorPage: `<a href="/">Home</a>`},
		{errorPage: styled, redirects: true},
		{home: styled, warning: "add a custom domain", redirects: true},
		{home: styled, hosts: []string{"shop.test"}, warning: "open it at shop.test", redirects: true},
	} {
		site := p.site(siteFiles{"index.html": c.home, "404.html": c.errorPage})
		n := p.change(p.admin, "site", api.NameRequest{Cid: site.Cid().String(), Hosts: &c.hosts})
		if got := fmt.Sprint(n.Warnings); !strings.Contains(got, c.warning) ||
			c.warning == "" && len(n.Warnings) > 0 {
			t.Errorf("%+v: the warnings are %s", c, got)
		}
		r := httptest.NewRequest(http.MethodGet, "http://127.0.0.1:8080/ipns/site/guide/nope", nil)
		r.Header.Set("Accept", "text/html")
		w := httptest.NewRecorder()
		p.sites.Wrap(http.NotFoundHandler()).ServeHTTP(w, r)
		if (w.Code == http.StatusFound) != c.redirects {
			t.Errorf("%+v: a browser gets status %d", c, w.Code)
		}
	}
}
