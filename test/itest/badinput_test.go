package itest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// badRequest is an invalid request. The peer must refuse it in the API's own error format.
type badRequest struct {
	// url is a path of the REST API, unless it begins with /api/v0/ or /psa/.
	method, url string
	contentType string
	body        string
	code        int    // 0: any 4xx
	says        string // part of the message, in any case
}

// Every route of every API refuses invalid requests with a 4xx and a message about the fault. They
// change nothing.
func testBadRequests(t *testing.T, c *Cluster) {
	p := c.Peers[0]
	kept := c.add(p, []byte("must stay as it is"), "pin-name=kept")
	p.awaitSettledRequests(t)
	before := p.state(t)
	for _, requests := range []func(kept string) []badRequest{restRequests, optionRequests,
		bulkRequests, accessRequests, pinningRequests, rpcRequests, listRequests} {
		for _, r := range requests(kept) {
			p.expectRefusal(t, r)
		}
	}
	for _, r := range badRequestsOfAllRoutes(t) {
		p.expectRefusal(t, r)
	}
	if code := crossOrigin(t, p.API+"/api/v0/pin/rm?arg="+kept); code != http.StatusForbidden {
		t.Errorf("pin/rm from another web site: status %d, want 403", code)
	}
	if after := p.state(t); after != before {
		t.Errorf("invalid requests have changed the cluster:\n%s", difference(before, after))
	}
}

// crossOrigin sends a request as a page of another web site does.
func crossOrigin(t *testing.T, url string) int {
	t.Helper()
	req, err := http.NewRequest(http.MethodPost, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Origin", "https://evil.example")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}

// awaitSettledRequests waits until the pinning requests no longer change by themselves. A request
// shows its progress in Info until the leader has recorded that its content is held.
func (p *Peer) awaitSettledRequests(t *testing.T) {
	t.Helper()
	Eventually(t, time.Minute, func() error {
		list, err := p.PinRequests(anyStatus, "limit=1000")
		for _, r := range list.Results {
			if len(r.Info) > 0 {
				return fmt.Errorf("the pinning request %q has not settled: %v", r.Pin.Name, r.Info)
			}
		}
		return err
	})
}

// state returns the replicated state as one text: pins, members, credentials, rules, pinning
// requests, keys, files and settings.
func (p *Peer) state(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	for _, path := range []string{"/allocations", "/access/tokens", "/access/users", "/deny"} {
		body, err := p.Do(http.MethodGet, path)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&all, "%s: %s\n", path, body)
	}
	requests, err := p.PinRequests(anyStatus, "limit=1000")
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(&all, "pinning requests: %d\n", requests.Count)
	for _, r := range requests.Results {
		r.Delegates = nil // not replicated: the addresses that the members have last sent
		fmt.Fprintf(&all, "pinning request: %+v\n", r)
	}
	members, err := p.Do(http.MethodGet, "/peers")
	if err != nil {
		t.Fatal(err)
	}
	ids := regexp.MustCompile(`(?m)^\{"id":"\w+"`).FindAllString(string(members), -1)
	slices.Sort(ids)
	fmt.Fprintf(&all, "members: %q\n", ids)
	for _, command := range []string{"key/list", "files/stat?arg=/", "config/show", "pin/ls",
		"bootstrap/list"} {
		body, err := p.Do(http.MethodPost, p.API+"/api/v0/"+command)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&all, "%s: %s\n", command, body)
	}
	return all.String()
}

// expectRefusal sends an invalid request, and checks status, message and format of the response.
func (p *Peer) expectRefusal(t *testing.T, r badRequest) {
	t.Helper()
	url := p.base(r.url) + r.url
	req, err := http.NewRequest(r.method, url, strings.NewReader(r.body))
	if err != nil {
		t.Fatal(err)
	}
	if r.contentType != "" {
		req.Header.Set("Content-Type", r.contentType)
	}
	resp, err := p.http.Do(req)
	name := r.method + " " + abridge(r.url) + " " + abridge(r.body)
	if err != nil {
		t.Errorf("%s: %v", name, err)
		return
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Errorf("%s: %v", name, err)
	}
	text := strings.ToLower(string(body))
	switch {
	case r.code != 0 && resp.StatusCode != r.code, resp.StatusCode < 400 || resp.StatusCode >= 500:
		t.Errorf("%s: status %d, want %d (0: any 4xx): %s", name, resp.StatusCode, r.code,
			abridge(string(body)))
	case !strings.Contains(text, strings.ToLower(r.says)):
		t.Errorf("%s: the message does not mention %q: %s", name, r.says, abridge(string(body)))
	case !inErrorFormat(r.url, resp.StatusCode, body):
		t.Errorf("%s: the answer has not the error format of this API: %s", name, abridge(string(body)))
	case resp.StatusCode == http.StatusMethodNotAllowed && resp.Header.Get("Allow") == "" &&
		!isRPC(r.url):
		t.Errorf("%s: status 405 without the header Allow", name)
	}
}

// base returns the URL of the listener for a path.
func (p *Peer) base(path string) string {
	if isRPC(path) || strings.HasPrefix(path, "/psa/") {
		return p.API
	}
	return p.REST
}

func isRPC(path string) bool { return strings.HasPrefix(path, "/api/v0/") }

// inErrorFormat reports whether an error has the format that clients of the API expect. Errors of
// the RPC API come from kubo's own code, as text or JSON.
func inErrorFormat(path string, status int, body []byte) bool {
	switch {
	case isRPC(path):
		return true
	case strings.HasPrefix(path, "/psa/"):
		var e struct {
			Error struct{ Reason, Details string }
		}
		return json.Unmarshal(body, &e) == nil && e.Error.Reason != "" && e.Error.Details != ""
	default:
		var e struct {
			Code    int
			Message string
		}
		return json.Unmarshal(body, &e) == nil && e.Code == status && e.Message != ""
	}
}

func abridge(text string) string {
	const most = 200
	if len(text) > most {
		return fmt.Sprintf("%.*s... (%d bytes)", most, text, len(text))
	}
	return text
}

// badRequestsOfAllRoutes returns invalid requests for all routes that access-matrix.md lists: wrong
// methods, queries and path elements.
func badRequestsOfAllRoutes(t *testing.T) []badRequest {
	t.Helper()
	raw := testkit.ReadFile(t, filepath.Join(root(), "cmd/underlay/testdata/access-matrix.md"))
	routes := []string{"GET /psa/pins", "POST /psa/pins", "GET /psa/pins/{id}", "POST /psa/pins/{id}",
		"DELETE /psa/pins/{id}"}
	for _, found := range regexp.MustCompile("(?m)^\\| `([A-Z]+ /[^`]*)`").FindAllSubmatch(raw, -1) {
		if route := string(bytes.ReplaceAll(found[1], []byte(`\|`),
			[]byte("|"))); route != "POST /anything/else" && isREST(route) {
			routes = append(routes, route)
		}
	}
	if len(routes) < 40 {
		t.Fatalf("access-matrix.md: found %d routes, want at least 40: %q", len(routes), routes)
	}
	methods := make(map[string][]string)
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		path = regexp.MustCompile(`\{keyType[^}]*\}/\{[^}]*\}`).ReplaceAllString(path, "ipfs/{path}")
		methods[path] = append(methods[path], method)
	}
	var all []badRequest
	for path, allowed := range methods {
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch,
			http.MethodDelete, "NONSENSE"} {
			if !slices.Contains(allowed, method) && !isAnotherRoute(method, path) {
				all = append(all, badRequest{method: method, url: withElement(path, "x"), code: 405,
					says: method})
			}
		}
		for _, method := range allowed {
			all = append(all,
				badRequest{method: method, url: withElement(path, "x") + "?local=%zz", code: 400,
					says: "query"},
				badRequest{method: method, url: withElement(path, "x") + "?local=%ff", code: 400,
					says: "local"},
				badRequest{method: method, url: withElement(path, "x") + "?local=true&local=false", code: 400,
					says: "local"})
			if path != withElement(path, "x") {
				all = append(all, badRequest{method: method, url: withElement(path, "%ff%fe"), code: 400,
					says: "UTF-8"})
				if path != "/monitor/metrics/{name}" { // any name is valid
					all = append(all,
						badRequest{method: method, url: withElement(path, strings.Repeat("x", 100_000))})
				}
			}
		}
	}
	return all
}

// isREST reports whether a route belongs to the REST API. Health checks, console, metrics and
// profiles have tests of their own.
func isREST(route string) bool {
	_, path, _ := strings.Cut(route, " ")
	return !regexp.MustCompile(`^/(healthz|readyz|ui|webui|metrics|debug)(/|$)`).MatchString(path)
}

// isAnotherRoute reports whether the test's path element makes it another route, such as
// /pins/recover for /pins/{cid}.
func isAnotherRoute(method, path string) bool {
	return method == http.MethodGet && path == "/pins/recover" || method != http.MethodPost &&
		(path == "/pins/recover" || path == "/pins/rebalance")
}

// withElement replaces the parameters of a path.
func withElement(path, element string) string {
	return regexp.MustCompile(`\{[^}]*\}`).ReplaceAllString(path, element)
}
