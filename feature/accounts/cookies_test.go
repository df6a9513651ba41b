package accounts

import (
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// withTwoSessions returns a peer, and the cookies of the accounts ann and ben.
func withTwoSessions(t *testing.T) (r *rig, ann, ben string) {
	r = newRigs(t, 1, nil)[0]
	_, admin := r.token("", `"admin"`, `"for": "ann"`)
	_, other := r.token(admin, `"pin"`, `"for": "ben"`)
	return r, pair(r.signIn("", admin)), pair(r.signIn("", other))
}

func pair(c *http.Cookie) string { return c.Name + "=" + c.Value }

// A cookie that a page has planted neither hides the session nor takes its place.
func TestPlantedSessionCookies(t *testing.T) {
	r, ann, ben := withTwoSessions(t)
	self := r.browse("GET", "/access/self", nil, "Cookie", ann).Body.String()
	const stray = sessionCookie + "="
	for name, c := range map[string]struct {
		cookies []string
		want    int
	}{
		"nonsense first":   {[]string{stray + "x", ann}, http.StatusOK},
		"nonsense last":    {[]string{ann, stray + "x"}, http.StatusOK},
		"an empty one":     {[]string{stray, ann}, http.StatusOK},
		"an ended session": {[]string{stray + newToken(), ann}, http.StatusOK},
		"her own twice":    {[]string{ann, ann}, http.StatusOK},
		"his first":        {[]string{ben, ann}, http.StatusForbidden},
		"his last":         {[]string{ann, ben}, http.StatusForbidden},
		"his around hers":  {[]string{ben, ann, ben}, http.StatusForbidden},
	} {
		w := r.browse("GET", "/access/self", nil, "Cookie", strings.Join(c.cookies, "; "))
		if w.Code != c.want || w.Code == http.StatusOK && w.Body.String() != self {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
}

// A browser loses the planted cookie wherever it is, and gets the page with its own session.
func TestPlantedCookiesAreRemoved(t *testing.T) {
	r, ann, ben := withTwoSessions(t)
	page := &url.URL{Scheme: "http", Host: "console.eu.example.org:9095", Path: "/ui/pins/x"}
	for _, place := range []string{"Path=/ui", "Path=/ui/", "Path=/ui/pins/x",
		"Path=/; Domain=example.org", "Path=/ui/pins; Domain=eu.example.org"} {
		jar, err := cookiejar.New(nil)
		testkit.Must(t, err)
		store := func(h http.Header) { jar.SetCookies(page, (&http.Response{Header: h}).Cookies()) }
		sent := func() string {
			var all []string
			for _, c := range jar.Cookies(page) {
				all = append(all, pair(c))
			}
			return strings.Join(all, "; ")
		}
		store(http.Header{"Set-Cookie": {ann + "; Path=/", ben + "; " + place}})
		w := r.browse("GET", page.String(), nil, "Cookie", sent())
		store(w.Header())
		if to := w.Header().Get("Location"); !strings.HasPrefix(to, page.Path) || sent() != ann {
			t.Errorf("%s: %d to %q, with the cookies %s", place, w.Code, to, sent())
		} else if w = r.browse("GET", to, nil, "Cookie", ben+"; "+ann); w.Code != 403 {
			t.Errorf("%s: a browser that keeps the cookie gets %d", place, w.Code)
		}
	}
}

// With HTTPS, only cookies count that no other host and no longer path can have set.
func TestCookiesWithHTTPS(t *testing.T) {
	_, rigs := loginRigs(t)
	r, secure := rigs[0], httptest.NewRequest("POST", "https://example.com"+SignInPath, nil)
	session, err := r.guard.SignIn(secure, "ann", "ann's password")
	testkit.Must(t, err)
	_, login, err := r.guard.BeginLogin(secure, "/ui/")
	testkit.Must(t, err)
	for _, c := range []*http.Cookie{session, login} {
		if !strings.HasPrefix(c.Name, "__Host-") || !c.Secure || c.Path != "/" || c.Domain != "" {
			t.Errorf("other hosts can set the cookie %s", c.Name)
		}
	}
	for cookie, want := range map[string]int{pair(session): passed,
		sessionCookie + "=" + session.Value: http.StatusUnauthorized} {
		if got := r.browse("GET", "https://example.com/pins", nil, "Cookie", cookie).Code; got != want {
			t.Errorf("%.25s: status %d, want %d", cookie, got, want)
		}
	}
}

// A planted cookie neither blocks a sign-in at the provider nor replaces a session by another.
func TestPlantedLoginCookies(t *testing.T) {
	_, rigs := loginRigs(t)
	r := rigs[0]
	for name, planted := range map[string]string{"nonsense": loginCookie + "=x",
		"another sign-in": r.beginLogin().Header.Get("Cookie")} {
		back := r.beginLogin()
		back.Header.Set("Cookie", planted+"; "+back.Header.Get("Cookie"))
		if _, _, err := r.guard.FinishLogin(back); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	ann, back := r.signIn("ann", "ann's password"), r.beginLogin()
	back.AddCookie(ann)
	if _, _, err := r.guard.FinishLogin(back); err == nil {
		t.Error("a sign-in that began in another browser has replaced the session")
	}
	if _, _, err := r.guard.FinishLogin(r.beginLogin(ann)); err != nil {
		t.Errorf("somebody who is signed in cannot change the account: %v", err)
	}
}

// Handlers get the console's other cookies, but no credential.
func TestOtherCookiesPass(t *testing.T) {
	r, ann, _ := withTwoSessions(t)
	var got string
	r.handler = r.guard.Wrap(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		got = q.Header.Get("Cookie")
	}), Private)
	r.browse("GET", "/ui/history", nil, "Cookie", "zone=60; "+ann+"; __Host-"+ann+"; of_another_app=x")
	if got != "zone=60" {
		t.Errorf("the handler gets %q", got)
	}
}

// No response of a private listener can be embedded in a page of another origin.
func TestEmbedding(t *testing.T) {
	r := newRigs(t, 1, nil)[0]
	for _, path := range []string{"/ui/pins/x/picture", "/ui/static/icon.svg", "/pins/x", "/psa/pins",
		"/allocations/x", "/names/x", "/metrics", "/webui/", "/debug/diag", "/access/self", "/healthz"} {
		for how, refused := range map[string]bool{
			"cross-site no-cors image": true, "same-site no-cors script": true,
			"cross-site navigate iframe": true, "same-site navigate object": true,
			"cross-site navigate document": false, "cross-site cors empty": false,
			"same-origin no-cors image": false, "none navigate document": false,
			"  ": false, // without TLS, browsers do not say
		} {
			sent := strings.Split(how, " ")
			w := r.browse("GET", path, nil, "User-Agent", "Mozilla/5.0", "Sec-Fetch-Site", sent[0],
				"Sec-Fetch-Mode", sent[1], "Sec-Fetch-Dest", sent[2])
			if (w.Code == http.StatusForbidden) != refused || w.Header().Get("X-Frame-Options") != "DENY" ||
				w.Header().Get("Cross-Origin-Resource-Policy") != "same-origin" {
				t.Errorf("%s, %s: %d %v", path, how, w.Code, w.Header())
			}
		}
	}
}
