package console_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/console"
)

// clusterAPI returns fixed responses and records the requests.
type clusterAPI struct {
	t       *testing.T
	answers map[string]string // by method and path; default: an empty list
	refuse  string            // error message for all changes
	asked   []string
}

func (a *clusterAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		a.t.Error(err)
	}
	call := r.Method + " " + r.URL.Path
	if r.Method != http.MethodGet {
		a.asked = append(a.asked, strings.TrimSpace(call+" "+string(body)))
		if a.refuse != "" {
			w.WriteHeader(http.StatusConflict)
			_ = json.NewEncoder(w).Encode(map[string]any{"code": 409, "message": a.refuse})
			return
		}
	}
	answer, ok := a.answers[call]
	if !ok {
		answer = "[]"
	}
	_, _ = io.WriteString(w, answer)
}

func withLeader(backend *clusterAPI) *fake {
	return &fake{api: backend, overview: api.Overview{Leader: "p", At: noon(),
		Peers: []api.PeerOverview{{Vitals: api.Vitals{ID: "p", Name: "peer1"}}}}}
}

// A new token has the options of the form. The page shows it once, with commands that use it.
func TestCreateToken(t *testing.T) {
	backend := &clusterAPI{t: t, answers: map[string]string{
		"POST /access/tokens": `{"id": "77", "name": "ci", "scopes": ["add"], "token": "ul_secret"}`,
		"GET /access/tokens": `[{"id": "77", "name": "ci", "scopes": ["add"], "max_bytes": 1000,
			"used": {"bytes": 400}}, {"id": "78", "name": "child", "parent": "token 77"}]`,
	}}
	c := newConsole(t, withLeader(backend))
	w := postForm(c, "/ui/admin/tokens", url.Values{"name": {" ci "}, "may": {"add"},
		"bytes": {"50 GB"},
		"pins":  {""}, "days": {"30"}})
	page := w.Body.String()
	for _, want := range []string{"ul_secret", "export UNDERLAY_TOKEN=ul_secret",
		"export UNDERLAY_API=http://example.com", "underlay add -r", "400 B of 1000 B",
		`<rect width="40"`, "can add content"} {
		if w.Code != http.StatusOK || !strings.Contains(page, want) {
			t.Errorf("%d, without %q: %s", w.Code, want, page)
		}
	}
	if strings.Contains(page, "child") {
		t.Error("the page lists a token that was derived from another one")
	}
	const want = `POST /access/tokens {"name":"ci","scopes":["add"],"expire_in":"30d","max_bytes":50000000000}`
	if len(backend.asked) != 1 || backend.asked[0] != want {
		t.Errorf("asked %q, want %q", backend.asked, want)
	}
	if strings.Contains(get(c, "/ui/admin").Body.String(), "ul_secret") {
		t.Error("the token is shown again")
	}
}

// Behind a proxy that ends TLS, the commands must not send the token in plain text.
func TestCommandsUseSchemeOfBrowser(t *testing.T) {
	backend := &clusterAPI{t: t, answers: map[string]string{"POST /access/tokens": `{"name": "ci"}`}}
	r := newRequest(http.MethodPost, "/ui/admin/tokens", strings.NewReader("name=ci&may=add"))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("X-Forwarded-Proto", "https")
	w := httptest.NewRecorder()
	newConsole(t, withLeader(backend)).ServeHTTP(w, r)
	if page := w.Body.String(); !strings.Contains(page, "export UNDERLAY_API=https://example.com") {
		t.Errorf("%d: %s", w.Code, text(page))
	}
}

// A failed form shows the error and keeps the user's input, except for the password.
func TestRefusedCredentials(t *testing.T) {
	for name, test := range map[string]struct {
		path   string
		form   url.Values
		refuse string
		says   string
		status int
	}{
		"a size": {"/ui/admin/tokens", url.Values{"name": {"typed"}, "may": {"add"}, "bytes": {"much"}},
			"",
			"the size must be a size such as", 400},
		"pins": {"/ui/admin/tokens", url.Values{"name": {"typed"}, "may": {"add"}, "pins": {"-1"}}, "",
			"must be a whole number", 400},
		"an existing user": {"/ui/admin/users", url.Values{"name": {"typed"}, "may": {"read"},
			"password": {"correct horse"}}, "there is a user typed already", "there is a user typed already",
			409},
	} {
		c := newConsole(t, withLeader(&clusterAPI{t: t, refuse: test.refuse}))
		w := postForm(c, test.path, test.form)
		page := w.Body.String()
		if w.Code != test.status || !strings.Contains(page, test.says) ||
			!strings.Contains(page, `value="typed"`) || strings.Contains(page, "correct horse") {
			t.Errorf("%s: %d %s", name, w.Code, page)
		}
	}
}

// Changes fail soon without a leader.
func TestWithoutLeaderNothingWaits(t *testing.T) {
	f := withLeader(&clusterAPI{t: t})
	f.overview.Leader = ""
	w := postForm(newConsole(t, f), "/ui/retry", nil)
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(),
		"The cluster has no leader, so this is not possible now.") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// Each button sends the matching request to the API.
func TestButtons(t *testing.T) {
	for path, test := range map[string]struct {
		form        url.Values
		asks, leads string
	}{
		"/ui/retry": {nil, "POST /pins/recover", "/ui/"},
		"/ui/admin/revoke": {url.Values{"kind": {"user"}, "id": {"a/b"}, "name": {"a/b"}},
			"DELETE /access/users/a/b", "/ui/admin?done=revoked#access"},
		"/ui/admin/members": {url.Values{"id": {"q"}, "name": {"peer2"}}, "DELETE /peers/q",
			"/ui/admin?done=left#members"},
	} {
		backend := &clusterAPI{t: t}
		w := postForm(newConsole(t, withLeader(backend)), path, test.form)
		if w.Code != http.StatusSeeOther || w.Header().Get("Location") != test.leads ||
			!slices.Equal(backend.asked, []string{test.asks}) {
			t.Errorf("%s: %d to %q, asked %q", path, w.Code, w.Header().Get("Location"), backend.asked)
		}
	}
}

// The page sums up the deleted blocks of all peers, and shows the error of each peer.
func TestCollect(t *testing.T) {
	backend := &clusterAPI{t: t, answers: map[string]string{"POST /ipfs/gc": `{"peer_map": {
		"p": {"peer": "", "peername": "peer1", "keys": [{"key": {"/": "bafkqaaa"}}, {"key": {"/": "bafkqaba"}}]},
		"q": {"peer": "", "peername": "peer2", "error": "it is away"}}}`}}
	page := text(postForm(newConsole(t, withLeader(backend)), "/ui/admin/collect", nil).Body.String())
	if !strings.Contains(page, "Deleted 2 blocks. peer2 : it is away.") {
		t.Error(page)
	}
}

func TestSettings(t *testing.T) {
	f := &fake{settings: []console.Setting{{Path: "api.listen", Value: "127.0.0.1:9095",
		Default: true},
		{Path: "name", Value: "<b>", Source: "flag --name"}}}
	page := get(newConsole(t, f), "/ui/admin/settings").Body.String()
	own, others := strings.Index(page, "&lt;b&gt;"), strings.Index(page, "127.0.0.1:9095")
	if own < 0 || others < own || !strings.Contains(page, "flag --name") {
		t.Errorf("%s", page)
	}
}

// The pages below Admin show the data of the APIs.
func TestAdminPages(t *testing.T) {
	f := withLeader(&clusterAPI{t: t, answers: map[string]string{
		"GET /access/tenants": `{}`,
		"GET /access/accounts": `[{"id": "user ada", "name": "ada", "max_pins": 10,
			"used": {"pins": 4}}]`,
		"GET /access/users": `[{"name": "bob", "scopes": ["pin", "add"],
			"created": "2026-03-11T11:00:00Z", "expires": "2026-03-11T14:00:00Z"}]`,
		"GET /access/usage": `[{"id": "user a", "name": "ada", "pins": 3, "bytes": 7, "unmeasured": 1,
			"file_bytes": 2}, {"id": "bob", "name": "bob", "pins": 1, "unmeasured": 1}]`,
		"GET /moves": `[{"id": "m", "state": "done", "warnings": ["another name"]}]`,
	}})
	f.audit = []api.AuditEntry{{At: noon().Add(-time.Hour), What: "first", Credential: "token 7"},
		{At: noon().Add(-time.Minute), What: "x", Detail: "second", Account: "ada", Via: "p",
			From: "::1", Client: "::2"}}
	c := newConsole(t, f)
	for path, want := range map[string]string{
		"":          "bob can publish, add and remove content user, created 1h ago, expires in 2h",
		"/accounts": "ada ID: user ada. No user or token 4 of 10 pins",
		"/audit":    "second ada , from ::2 via ::1, through peer1 1m ago first token 7 (cluster) 1h ago",
		"/moves":    "Warning: another name",
		"/usage":    "ada ID: user a 3 at least 7 B 1 2 B bob 1 unknown 1 0 B",
	} {
		w := get(c, "/ui/admin"+path)
		if page := text(w.Body.String()); w.Code != http.StatusOK || !strings.Contains(page, want) {
			t.Errorf("/ui/admin%s: %d, without %q: %s", path, w.Code, want, page)
		}
	}
}

// The error of a form appears once, on the page of that form.
func TestFailedAdminForms(t *testing.T) {
	c := newConsole(t, withLeader(&clusterAPI{t: t, refuse: "not today",
		answers: map[string]string{"GET /access/tenants": `{}`}}))
	for action, heading := range map[string]string{"tokens": "Admin", "users": "Admin",
		"revoke": "Admin", "members": "Admin", "collect": "Admin", "accounts": "Accounts"} {
		w := postForm(c, "/ui/admin/"+action, url.Values{"id": {"7"}, "name": {"ada"}})
		if page := w.Body.String(); w.Code != http.StatusConflict ||
			strings.Count(page, "not today") != 1 || !strings.Contains(page, "Error: not today") ||
			!strings.Contains(page, "<h1>"+heading+"</h1>") {
			t.Errorf("%s: %d %s", action, w.Code, page)
		}
	}
	kind, body := form(sent{field: "from", content: "/typed"})
	w := post(c, "/ui/admin/moves", kind, body)
	if page := w.Body.String(); w.Code != http.StatusConflict ||
		!strings.Contains(page, "not today") || !strings.Contains(page, `value="/typed"`) {
		t.Errorf("moves: %d %s", w.Code, page)
	}
}

// The console cannot force a revocation, so it does not advise that.
func TestLastAdminStays(t *testing.T) {
	c := newConsole(t, withLeader(&clusterAPI{t: t,
		refuse: "create another one first, or use force=true to go ahead"}))
	w := postForm(c, "/ui/admin/revoke", url.Values{"id": {"7"}})
	if w.Code != http.StatusConflict ||
		!strings.Contains(w.Body.String(), "Error: create another one first<") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// A link cannot put its own text into a notice.
func TestNoticesAreFixed(t *testing.T) {
	c := newConsole(t, withLeader(&clusterAPI{t: t, answers: map[string]string{
		"GET /access/tenants": `{}`, "GET /access/users": `[{"name": "bob"}]`}}))
	for path, shown := range map[string]bool{"?done=Call": false, "/accounts?done=Call": false,
		"?done=user&name=Call": false, "?done=user&name=bob": true, "?done=revoked": true,
		"?done=left": true, "/accounts?done=saved": true} {
		if strings.Contains(get(c, "/ui/admin"+path).Body.String(), `id="done"`) != shown {
			t.Errorf("%s has a notice: %t", path, !shown)
		}
	}
}

func TestExportNeedsAFolder(t *testing.T) {
	kind, body := form(sent{field: "to", content: " "})
	w := post(newConsole(t, withLeader(&clusterAPI{t: t})), "/ui/admin/moves", kind, body)
	if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "to export to") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// The other credentials of an account are named before a revocation, and after it.
func TestRevokeNamesRemainingCredentials(t *testing.T) {
	api := &clusterAPI{t: t, answers: map[string]string{
		"GET /access/tokens": `[{"id": "77", "name": "ci", "scopes": ["add"], "account": "token 77"}]`,
		"GET /access/accounts": `[{"id": "token 77", "name": "ci",
			"credentials": ["s3 K1", "token 77"]}]`,
	}}
	c := newConsole(t, withLeader(api))
	page := get(c, "/ui/admin").Body.String()
	if !strings.Contains(page, "underlay s3 key rm K1") || strings.Contains(page, "token rm 77") ||
		!strings.Contains(page, `name="account" value="token 77"`) {
		t.Errorf("before: %s", page)
	}
	w := postForm(c, "/ui/admin/revoke", url.Values{"id": {"77"}, "account": {"token 77"}})
	api.answers = map[string]string{
		"GET /access/accounts": `[{"id": "token 77", "name": "ci", "credentials": ["s3 K1"]}]`}
	next, _, _ := strings.Cut(w.Header().Get("Location"), "#")
	if page := get(c, next).Body.String(); !strings.Contains(page, "underlay s3 key rm K1") {
		t.Errorf("after: %s", page)
	}
}
