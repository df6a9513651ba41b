package domains

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/test/dnstest"
	"github.com/underlay/underlay/test/testkit"
)

// authority has issued every certificate. test/itest has a real one.
type authority struct{}

func (authority) Has(context.Context, string) bool          { return true }
func (authority) Order(context.Context, string) error       { return nil }
func (authority) Issuers(context.Context) ([]string, error) { return []string{"ca.test"}, nil }

func shop(_ context.Context, host string) (keys.Site, bool, error) {
	if inDomain(host, "unreadable.test") {
		return keys.Site{}, false, errors.New("the record is damaged")
	}
	return keys.Site{IPNS: "k51shop"}, inDomain(host, "shop.test"), nil
}

// web is a gateway at 127.0.0.1, and other servers on the same port.
type web struct {
	*Domains
	resolver, zone *dnstest.Server
	intruded       atomic.Bool
}

func startWeb(t *testing.T) *web {
	w := &web{resolver: dnstest.Start(t), zone: dnstest.Start(t)}
	gateway := New(Options{NameAt: shop}).Wrap(http.NotFoundHandler()).ServeHTTP
	port := "0"
	for i, h := range []http.HandlerFunc{
		gateway,
		http.NotFound, // .2: the earlier host of the website
		func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Via", "1.1 cdn") },
		gateway, // .4: a CDN that passes requests on
		func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		func(http.ResponseWriter, *http.Request) { w.intruded.Store(true) }, // .6: not allowed
		func(w http.ResponseWriter, r *http.Request) { // .7: a registrar's redirect
			http.Redirect(w, r, "https://www."+r.Host, http.StatusMovedPermanently)
		},
	} {
		ip := fmt.Sprint("127.0.0.", i+1)
		testkit.NeedLoopback(t, ip)
		l, err := net.Listen("tcp", net.JoinHostPort(ip, port))
		testkit.Must(t, err)
		_, port, _ = net.SplitHostPort(l.Addr().String())
		s := &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
		s.Start()
		t.Cleanup(s.Close)
	}
	w.Domains = New(Options{NameAt: shop, Certs: authority{},
		Settings: Settings{Gateway: "https://gw.test", Resolver: w.resolver.Addr, HTTPPort: port},
		Dials: reach.Networks([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/30"),
			netip.MustParsePrefix("127.0.0.4/31"), netip.MustParsePrefix("127.0.0.7/32")})})
	_, w.dnsPort, _ = net.SplitHostPort(w.zone.Addr)
	return w
}

func TestCheck(t *testing.T) {
	const gw, right = "gw.test A 127.0.0.1, ", "www.shop.test CNAME gw.test"
	const at = gw + "www.shop.test 600 A 127.0.0."
	w := startWeb(t)
	for name, c := range map[string]struct{ cached, zone, state, text string }{
		"no record":         {gw, "", api.DomainNoRecord, "{www.shop.test CNAME gw.test.}"},
		"an alias":          {gw + right, "", api.DomainWorks, "https://www.shop.test/"},
		"an address":        {at + "1", "", api.DomainWorks, ""},
		"another server":    {at + "2", "", api.DomainWrongRecord, "A record of www.shop.test leads to"},
		"one record more":   {at + "1, " + at + "2", "", api.DomainWrongRecord, "127.0.0.2"},
		"a mistyped alias":  {gw + right + ".shop.test", "", api.DomainWrongRecord, "gw.test.shop.test"},
		"a proxy":           {at + "3", "", api.DomainProxy, "DNS only"},
		"a working CDN":     {at + "4", "", api.DomainWorks, "through 127.0.0.4"},
		"a private address": {at + "6", "", api.DomainWrongRecord, ""},
		"an old answer":     {at + "2", right, api.DomainCached, "11 minutes"},
		"an old absence":    {gw, right, api.DomainCached, ""},
		"a balancer":        {"gw.test A 127.0.0.2, " + right, "", api.DomainProxy, "status 404"},
		"no answer":         {"gw.test A 127.0.0.5, " + right, "", api.DomainUnreachable, ""},
		"another authority": {at + `1, shop.test CAA 0 issue "other.test"`, "", api.DomainCAA,
			`{shop.test CAA 0 issue "ca.test"}`},
		"no authority":   {at + `1, shop.test CAA 0 issue ";"`, "", api.DomainCAA, ""},
		"this authority": {at + `1, shop.test CAA 0 issue "ca.test; a=b"`, "", api.DomainWorks, ""},
	} {
		lines := func(text string) []string {
			return strings.Split(strings.TrimSuffix("shop.test NS ns.test, ns.test A 127.0.0.1, "+text,
				", "), ", ")
		}
		w.resolver.Set(lines(c.cached)...)
		w.zone.Set(lines(c.zone)...)
		got := w.Check(t.Context(), "www.shop.test", "k51shop")
		if got.State != c.state || !strings.Contains(fmt.Sprint(got), c.text) {
			t.Errorf("%s: %+v, want %s and %q", name, got, c.state, c.text)
		}
	}
	if w.intruded.Load() {
		t.Error("a check has connected to an address that is not allowed")
	}
}

func TestAdmitSparesOtherWebsites(t *testing.T) {
	d := New(Options{Settings: Settings{Hosts: func() []string { return []string{"*.gw.test"} },
		Resolver: dnstest.Start(t, `_dnslink.theirs.test TXT "dnslink=/ipns/k51other"`,
			`_dnslink.mine.test TXT "dnslink=/ipns/k51mine"`).Addr}})
	user := authz.WithOwner(t.Context(), authz.Owner{Name: "alice", Confined: true})
	for host, want := range map[string]bool{"theirs.test": false, "a.gw.test": false,
		"www.theirs.test": false, // theirs.test would redirect to it
		"mine.test":       true, "www.mine.test": true, "new.test": true} {
		if err := d.Admit(user, host, "k51mine"); (err == nil) != want {
			t.Errorf("%s for a user: %v", host, err)
		}
		if err := d.Admit(authz.AsOperator(t.Context()), host, "k51mine"); err != nil {
			t.Errorf("%s for an administrator: %v", host, err)
		}
	}
}

// A resolver that cannot tell does not say that there is no record.
func TestFailingResolver(t *testing.T) {
	w := startWeb(t)
	w.resolver.Set("gw.test A 127.0.0.1")
	user := authz.WithOwner(t.Context(), authz.Owner{Name: "alice", Confined: true})
	for name, spoil := range map[string]func(*dns.Msg){
		"SERVFAIL":     func(m *dns.Msg) { m.Rcode = dns.RcodeServerFailure },
		"REFUSED":      func(m *dns.Msg) { m.Rcode = dns.RcodeRefused },
		"no recursion": func(m *dns.Msg) { m.Authoritative, m.RecursionAvailable = false, false },
	} {
		for _, question := range []string{"_dnslink.shop.test. TXT", "_dnslink.www.shop.test. TXT",
			"shop.test. NS", "shop.test. A", "shop.test. AAAA"} {
			w.resolver.ModifyReplies(func(m *dns.Msg) {
				if q := m.Question[0]; q.Name+" "+dns.TypeToString[q.Qtype] == question {
					spoil(m)
				}
			})
			if strings.HasSuffix(question, "TXT") {
				err := w.Admit(user, "shop.test", "k51shop")
				if httperr.Status(err) != http.StatusServiceUnavailable || !httperr.IsRefusal(err) {
					t.Errorf("%s for %s: admitted with %v", name, question, err)
				}
			} else if got := w.Check(t.Context(), "shop.test", "k51shop"); got.State != api.DomainUnknown {
				t.Errorf("%s for %s: %+v", name, question, got)
			}
		}
	}
}

// A host whose name cannot be read keeps its certificate, and its visitors are not sent on.
func TestUnreadableName(t *testing.T) {
	d := New(Options{NameAt: shop, Certs: authority{}})
	if _, err := d.Serves(t.Context(), "unreadable.test"); err == nil {
		t.Error("the host counts as unused")
	}
	w := httptest.NewRecorder()
	visit := httptest.NewRequest("GET", "http://unreadable.test/", nil)
	d.Wrap(http.NotFoundHandler()).ServeHTTP(w, visit)
	if w.Code != http.StatusServiceUnavailable {
		t.Errorf("a visitor without HTTPS gets %d", w.Code)
	}
}

func TestHostsThatNeedACertificate(t *testing.T) {
	hosts := []string{"dweb.example.org", "*.example.org", "gw.internal", "a.localhost", "10.0.0.1"}
	for gateway, want := range map[string]string{
		"https://gw.test":          "[dweb.example.org gw.test]",
		"https://dweb.example.org": "[dweb.example.org]",
		"http://0.0.0.0:8080":      "[dweb.example.org]",
	} {
		d := New(Options{Settings: Settings{Gateway: gateway,
			Hosts: func() []string { return slices.Clone(hosts) }}})
		if got := fmt.Sprint(d.Own()); got != want {
			t.Errorf("with %s: %s, want %s", gateway, got, want)
		}
	}
	d := New(Options{NameAt: func(context.Context, string) (keys.Site, bool, error) {
		return keys.Site{Hosts: []string{"shop.test"}}, true, nil
	}})
	for host, want := range map[string]bool{"shop.test": true, "shop.sites.test": false} {
		if got, err := d.Lists(t.Context(), host); got != want || err != nil {
			t.Errorf("%s is listed: %v, %v", host, got, err)
		}
	}
}
