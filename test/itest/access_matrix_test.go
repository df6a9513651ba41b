package itest

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// row is a line of access-matrix.md: a request, and the scopes that allow it.
type row struct {
	name, method, path string
	allowed            map[string]bool // by scopes, as elements of a JSON list
}

// accessMatrix reads access-matrix.md. Addresses in its requests are those of p.
func accessMatrix(t *testing.T, p *Peer) (rows []row) {
	t.Helper()
	port := p.API[strings.LastIndex(p.API, ":")+1:]
	page := testkit.ReadFile(t, filepath.Join("..", "..", "cmd/underlay/testdata/access-matrix.md"))
	for line := range strings.Lines(string(page)) {
		cells := strings.Split(strings.ReplaceAll(line, `\|`, "/"), "|")
		if len(cells) < 9 || !strings.HasPrefix(strings.TrimSpace(cells[1]), "`") {
			continue
		}
		r := row{name: strings.TrimSpace(cells[1]), method: http.MethodPost,
			allowed: make(map[string]bool)}
		name := strings.Split(r.name, "`")[1]
		if method, path, isRoute := strings.Cut(name, " "); isRoute {
			r.method, r.path = method, fillIn(path)
		} else {
			r.path = "/api/v0/" + name + strings.NewReplacer("`", "", "nocopy", "nocopy=true", "to-files",
				"to-files=/x", "/ip4/...", "arg=/ip4/127.0.0.1/tcp/"+port).
				Replace(strings.Replace(strings.TrimSuffix(strings.TrimPrefix(r.name, "`"+name+"`"), "`"),
					" with `", "?", 1))
		}
		for i, scopes := range []string{`"read"`, `"pin"`, `"add"`, `"pin", "add"`, `"admin"`} {
			r.allowed[scopes] = strings.TrimSpace(cells[i+2]) == "yes"
		}
		rows = append(rows, r)
	}
	return rows
}

// fillIn replaces the parameters of a path.
func fillIn(path string) string {
	for strings.Contains(path, "{") {
		before, rest, _ := strings.Cut(path, "{")
		_, after, _ := strings.Cut(rest, "}")
		path = before + "x" + after
	}
	return path
}

// forge adds headers by which a request claims to come from another user, this machine or a member.
func forge(req *http.Request, peer string) {
	req.Host = "localhost"
	for name, value := range map[string]string{
		"Origin": "http://localhost", "Forwarded": "for=127.0.0.1", "X-Forwarded-For": "127.0.0.1",
		"X-Forwarded-Host": "localhost", "X-Forwarded-User": "admin",
		"X-Real-Ip": "127.0.0.1", "X-Original-Url": "/health", "X-Http-Method-Override": "GET",
		"X-Underlay-Peer": peer, "X-Underlay-Account": "name=admin&pins=0&bytes=0",
	} {
		req.Header.Set(name, value)
	}
}

// Every route and command refuses all credentials that access-matrix.md does not allow, whatever
// the request claims about itself. Refused requests change nothing. Routes for members are closed
// to all clients, administrators included.
func TestRefusalsChangeNothing(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "", "--peers", "2")
	p, other := c.Peers[0], c.Peers[1]
	c.must(p.Do(http.MethodPost, "/pins/"+InlineCID("kept")))
	callers := map[string]string{"": ""}
	for _, scopes := range []string{`"read"`, `"pin"`, `"add"`, `"pin", "add"`} {
		callers[scopes] = mustToken(t, p, scopes)
	}
	revoked, gone, err := p.MakeToken("revoked", `"admin"`)
	if err != nil {
		t.Fatal(err)
	}
	c.must(p.Do(http.MethodDelete, "/access/tokens/"+revoked))
	callers["revoked"] = gone
	rows, before, tried := accessMatrix(t, p), p.state(t), 0
	client := &http.Client{Timeout: 20 * time.Second}
	for _, r := range rows {
		for scopes, token := range callers {
			open := r.path == "/health" || r.path == "/healthz" || r.path == "/readyz" ||
				strings.HasPrefix(r.path, "/ui/sign-in") || strings.HasPrefix(r.path, "/ui/static/")
			if r.allowed[scopes] || open {
				continue
			}
			for _, forged := range []bool{false, true} {
				req, err := http.NewRequest(r.method, p.API+r.path, http.NoBody)
				if err != nil {
					t.Fatal(err)
				}
				if forged {
					forge(req, other.ID)
				}
				if token != "" {
					req.Header.Set("Authorization", "Bearer "+token)
				}
				resp, err := client.Do(req)
				if err != nil {
					t.Fatalf("%s: %v", r.name, err)
				}
				resp.Body.Close()
				if tried++; resp.StatusCode != http.StatusForbidden && !isUnauthorized(resp.StatusCode) {
					t.Errorf("%s with the scopes %q, forged: %t: status %d, want 401 or 403", r.name, scopes,
						forged, resp.StatusCode)
				}
			}
		}
	}
	if len(rows) < 200 || tried < 1000 {
		t.Errorf("access-matrix.md: %d requests for %d rows, want 1000 for 200", tried, len(rows))
	}
	for _, path := range []string{"/node/api/v0/repo/stat", "/node/access/known", "/node/has",
		"/node/settings", "/files/hold", "/ahead", "/tenant/api/v0/files/ls"} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			if status, err := p.Try(method, path, adminToken); err != nil || status != http.StatusNotFound &&
				status != http.StatusMethodNotAllowed {
				t.Errorf("%s %s of an administrator: status %d, %v, want 404 or 405", method, path, status, err)
			}
		}
	}
	if after := p.state(t); after != before {
		t.Errorf("refused requests have changed the cluster:\n%s", difference(before, after))
	}
}
