package accounts

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/lease"
	"github.com/underlay/underlay/test/testkit"
)

// browse sends a request as a browser does, with the cookie of a session.
func (r *rig) browse(method, target string, session *http.Cookie,
	header ...string) *httptest.ResponseRecorder {
	req := httptest.NewRequest(method, target, nil)
	req.Header.Set("Accept", "text/html")
	if session != nil {
		req.AddCookie(session)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, req)
	return w
}

// signIn returns the cookie of a new session.
func (r *rig) signIn(name, secret string) *http.Cookie {
	r.t.Helper()
	c, err := r.guard.SignIn(httptest.NewRequest("POST", SignInPath, nil), name, secret)
	if err != nil || c == nil || !c.HttpOnly || c.SameSite != http.SameSiteLaxMode {
		r.t.Fatalf("sign in %s: %+v, %v", name, c, err)
	}
	return c
}

// withAnn returns two peers with the user ann, and the token of an administrator.
func withAnn(t *testing.T) (rigs []*rig, admin string) {
	t.Helper()
	rigs = newRigs(t, 2, nil)
	_, admin = rigs[0].token("", `"admin"`)
	rigs[0].want(http.StatusCreated, "POST", "/access/users", admin,
		`{"name": "ann", "password": "ann's password", "scopes": ["pin"]}`)
	return rigs, admin
}

// A session acts for its user on all peers, for the pages of this site only.
func TestSession(t *testing.T) {
	rigs, _ := withAnn(t)
	session := rigs[0].signIn("ann", "ann's password")
	for name, c := range map[string]struct {
		method, path string
		header       []string
		want         int
	}{
		"a page":        {"GET", "/ui/pins", nil, passed},
		"a change":      {"POST", "/ui/pins", []string{"Origin", "http://example.com"}, passed},
		"too few":       {"POST", "/ui/admin/collect", nil, http.StatusForbidden},
		"another site":  {"POST", "/pins/x", []string{"Origin", "http://evil.example"}, http.StatusForbidden},
		"another port":  {"POST", "/pins/x", []string{"Sec-Fetch-Site", "same-site"}, http.StatusForbidden},
		"a foreign key": {"GET", "/ui/pins", []string{"Authorization", "Bearer x"}, 401},
	} {
		if w := rigs[1].browse(c.method, c.path, session, c.header...); w.Code != c.want {
			t.Errorf("%s: %d %s, want %d", name, w.Code, w.Body, c.want)
		}
	}
}

// Sessions end with the sign-out, a new password, the user, and time.
func TestEndOfSession(t *testing.T) {
	rigs, admin := withAnn(t)
	r := rigs[0]
	for name, end := range map[string]func(*http.Cookie){
		"sign-out": func(c *http.Cookie) { r.inSession(c, func(q *http.Request) { r.signOut(q) }) },
		"password": func(c *http.Cookie) {
			r.inSession(c, func(q *http.Request) {
				if _, err := r.guard.ChangePassword(q, "a wrong one", "another password"); err == nil {
					t.Error("a wrong password is accepted")
				}
				next, err := r.guard.ChangePassword(q, "ann's password", "ann's password")
				testkit.Must(t, err)
				if got := r.browse("GET", "/ui/", next).Code; got != passed {
					t.Errorf("the browser that changed it is signed out: %d", got)
				}
			})
		},
		"time": func(*http.Cookie) { r.clockOffset.Store(int64(sessionLifetime + time.Minute)) },
	} {
		session := r.signIn("ann", "ann's password")
		end(session)
		w := r.browse("GET", "/ui/pins?x=1", session)
		if to := w.Header().Get("Location"); to != SignInPath+"?next=%2Fui%2Fpins%3Fx%3D1" {
			t.Errorf("%s: %d, sent to %q", name, w.Code, to)
		}
		r.clockOffset.Store(0)
	}
	session := r.signIn("ann", "ann's password")
	r.want(http.StatusNoContent, "DELETE", "/access/users/ann", admin, "")
	if got := rigs[1].browse("GET", "/pins", session); got.Code != http.StatusUnauthorized ||
		got.Header().Get("WWW-Authenticate") != "" {
		t.Errorf("after the removal of the user: %d %v", got.Code, got.Header())
	}
}

// inSession calls use with a request that the guard has admitted.
func (r *rig) inSession(session *http.Cookie, use func(*http.Request)) {
	r.t.Helper()
	called := false
	h := r.guard.Wrap(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		called = true
		if q.Header.Get("Cookie") != "" {
			r.t.Error("the handler gets the session")
		}
		use(q)
	}), Private)
	q := httptest.NewRequest("POST", AccountPath, nil)
	q.AddCookie(session)
	h.ServeHTTP(httptest.NewRecorder(), q)
	if !called {
		r.t.Error("the session does not hold")
	}
}

func (r *rig) signOut(q *http.Request) {
	if c, err := r.guard.SignOut(q); err != nil || c.MaxAge >= 0 {
		r.t.Errorf("sign out: %+v, %v", c, err)
	}
}

// Only browsers that open a page are sent to the form. Programs keep their responses.
func TestWhoIsSentToSignIn(t *testing.T) {
	rigs, _ := withAnn(t)
	for name, c := range map[string]struct {
		method, path string
		header       []string
		want         int
	}{
		"a browser":          {"GET", "/ui/", nil, http.StatusSeeOther},
		"a program":          {"GET", "/ui/", []string{"Accept", "*/*"}, 401},
		"an API":             {"GET", "/pins", nil, 401},
		"a form":             {"POST", "/ui/pins", nil, 401},
		"a wrong credential": {"GET", "/ui/", []string{"Authorization", "Bearer x"}, 401},
		"the form itself":    {"GET", SignInPath, nil, passed},
		"its style":          {"GET", "/ui/static/console.css", nil, passed},
	} {
		if w := rigs[0].browse(c.method, c.path, nil, c.header...); w.Code != c.want {
			t.Errorf("%s: %d, want %d", name, w.Code, c.want)
		}
	}
}

// The admin token of the settings has sessions too, which need no replicated record.
func TestSessionOfAdminToken(t *testing.T) {
	const token = "the admin token of this peer's settings"
	r := newRigs(t, 1, func(o *Options) { o.AdminToken = token })[0]
	session := r.signIn("", token)
	if strings.Contains(session.Value, token) {
		t.Error("the cookie contains the token")
	}
	if got := r.browse("GET", "/ui/admin", session).Code; got != passed {
		t.Errorf("status %d", got)
	}
	forged := *session
	forged.Value = "9" + forged.Value
	if got := r.browse("GET", "/ui/admin", &forged).Code; got != http.StatusSeeOther {
		t.Errorf("a forged end: status %d", got)
	}
}

// A sign-out ends a session of the admin token on every peer, and no other one.
func TestSignOutOfAdminToken(t *testing.T) {
	t.Parallel()
	rigs := newRigs(t, 2, withAdmin)
	r := rigs[0]
	other, ended := r.signIn("", adminToken), r.signIn("", adminToken)
	rigs[1].browse("GET", "/pins", ended) // the other peer takes a lease
	r.inSession(ended, r.signOut)
	next := r.signIn("", adminToken)
	expect := func(peer *rig, when string) {
		for session, want := range map[*http.Cookie]int{ended: 401, other: passed, next: passed} {
			if got := peer.browse("GET", "/pins", session).Code; got != want {
				t.Errorf("%s: status %d, want %d", when, got, want)
			}
		}
	}
	expect(rigs[0], "on the same peer")
	expect(rigs[1], "on another peer")
	rigs[1].values.Cut(true)
	expect(rigs[1], "without a leader")
	if r.registry.hasCredentials() {
		t.Error("the sign-out counts as a credential")
	}
	rigs[1].inSession(next, func(q *http.Request) {
		if _, err := rigs[1].guard.SignOut(q); err == nil {
			t.Error("a sign-out without a leader reports success")
		}
	})
	r.clockOffset.Store(int64(sessionLifetime + expiredRetention + time.Minute))
	r.inSession(r.signIn("", adminToken), r.signOut)
	if left, err := r.values.Values(t.Context(), signOutKeys); len(left) != 1 {
		t.Errorf("after two days these sign-outs are left: %v, %v", left, err)
	}
}

// Without a leader the last known credentials open the pages about the outage, and nothing else.
func TestConsoleWithoutLeader(t *testing.T) {
	t.Parallel()
	rigs, _ := withAnn(t)
	r := rigs[0]
	session := r.signIn("ann", "ann's password")
	r.values.Cut(true)
	r.values.AgeLease(lease.Duration) // the trust is over
	for _, c := range []struct {
		method, path, credential string
		want                     int
	}{
		{"GET", "/ui/", "ann:ann's password", passed},
		{"GET", "/ui/", "ann:a wrong password", 401},
		{"GET", "/ui/health", "ann:ann's password", passed},
		{"GET", "/ui/health/hour", "ann:ann's password", passed},
		{"GET", "/ui/pins", "ann:ann's password", 503},
		{"GET", "/ui/pins/x/download", "ann:ann's password", 503},
		{"GET", "/ui/buckets", "ann:ann's password", 503},
		{"POST", "/ui/pins", "ann:ann's password", 503},
		{"GET", "/pins", "ann:ann's password", 503},
	} {
		r.want(c.want, c.method, c.path, c.credential, "")
	}
	for path, want := range map[string]int{"/ui/": passed, "/ui/pins": 503, "/ui/history": 503} {
		if got := r.browse("GET", path, session).Code; got != want {
			t.Errorf("%s in a session: status %d, want %d", path, got, want)
		}
	}
	if w := r.browse("GET", "/ui/pins", nil); w.Code != 401 || len(w.Header()["Www-Authenticate"]) == 0 {
		t.Errorf("without a session the browser cannot ask for the password: %d", w.Code)
	}
}
