package pages

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

const browserAccepts = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

// failing responds with an error as boxo does.
func failing(status int, header ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for i := 0; i+1 < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		http.Error(w, "message of <boxo>", status)
	})
}

func TestErrorsAreExplained(t *testing.T) {
	p := newPages(t, Options{Diagnostics: "https://check.example"})
	for _, c := range []struct {
		name, path string
		status     int
		header     []string
		want       []string
	}{
		{"a CID in lower case", "/ipfs/qm" + strings.Repeat("a", 44), 400, nil, []string{"capital"}},
		{"no such page", "/nothing", 404, nil, []string{"nothing at this address", `href="/"`}},
		{"not a CID", "/ipfs/nonsense", 400, nil, []string{"incomplete or incorrect"}},
		{"not a format", "/ipfs/" + directory + "?format=car&dag-scope=x", 400, nil,
			[]string{"does not understand this request"}},
		{"denied", "/ipfs/" + directory, 410, nil, []string{"does not serve this content", "mistake"}},
		{"denied by law", "/ipfs/" + directory, 451, nil, []string{"does not serve this content",
			"not allowed to"}},
		{"too many requests", "/ipfs/" + directory, 429, []string{"Retry-After", "60"},
			[]string{"Too many requests", "in 60 seconds"}},
		{"too many requests for a second", "/ipfs/" + directory, 429, []string{"Retry-After", "1"},
			[]string{"in a second."}},
		{"not found in time", "/ipfs/" + directory + "/film", 504, nil,
			[]string{"not found in time", `href="https://check.example/?cid=` + directory + `"`,
				"check.example</a>"}},
		{"starting", "/ipfs/" + directory, 503, nil, []string{"Not available at the moment",
			"in 5 seconds"}},
		{"read only", "/ipfs/" + directory, 405, nil, []string{"is read-only"}},
		{"range of a large file", "/ipfs/" + directory, 501, nil, []string{"The request failed"}},
		{"range after the end", "/ipfs/" + directory, 416, nil, []string{"after the end of the file"}},
		{"not cached", "/ipfs/" + directory, 412, nil, []string{"is not cached"}},
		{"trustless only", "/ipfs/" + directory, 406, nil, []string{"?format=raw"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := ask(t, p.Errors(failing(c.status, c.header...)), "GET", c.path, "Accept", browserAccepts)
			if got.StatusCode != c.status || got.Header.Get("Cache-Control") != "no-store" ||
				got.Header.Get("Vary") != "Accept" {
				t.Errorf("status %d, headers %v", got.StatusCode, got.Header)
			}
			for _, want := range append(c.want, http.StatusText(c.status)) {
				if !strings.Contains(got.body, want) {
					t.Errorf("the page lacks %q:\n%s", want, got.body[strings.Index(got.body, "<main"):])
				}
			}
			if again := c.status == 429 || c.status == 503 ||
				c.status == 504; again != (got.Header.Get("Retry-After") != "") {
				t.Errorf("Retry-After %q", got.Header.Get("Retry-After"))
			}
			if id := got.Header.Get("X-Request-Id"); id != "" {
				t.Errorf("request number %q, although the gateway has not failed", id)
			}
			checkOurs(t, got)
		})
	}
}

// Only messages about the visitor's own request are public. The log has all of them.
func TestInternalMessagesStayInTheLog(t *testing.T) {
	const message = "lookup _dnslink.nope. on 10.0.0.2:53"
	public := []int{400, 403, 405, 406, 412, 414, 416, 429, 501}
	var logged bytes.Buffer
	p := newPages(t, Options{Logger: slog.New(slog.NewTextHandler(&logged,
		&slog.HandlerOptions{Level: slog.LevelDebug}))})
	check := func(status int, cause error, want bool) {
		t.Helper()
		h := p.Errors(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if why, ok := errors.AsType[*Cause](cause); ok {
				Explain(w, why)
			}
			http.Error(w, message, status)
		}))
		for _, accept := range []string{browserAccepts, "*/*", "application/json"} {
			logged.Reset()
			got := ask(t, h, "GET", "/ipns/nope", "Accept", accept)
			if strings.Contains(got.body, message) != want || !strings.Contains(logged.String(), message) {
				t.Errorf("%d as %s: the body is %.300q, the log %q", status, accept, got.body, &logged)
			}
		}
	}
	for status := 400; status < 600; status++ {
		if http.StatusText(status) != "" {
			check(status, nil, slices.Contains(public, status))
		}
	}
	err := errors.New(message)
	check(404, Unpublished(err), false)
	check(404, Missing(err, "a", "/ipns/nope"), false)
	check(404, InvalidLink(err), false)
	check(410, TakenDown(err), false)
	check(500, WebsiteMistake(err), true)
}

// The page and the log line of a gateway failure have the same request number.
func TestFailuresAreNumbered(t *testing.T) {
	var logged bytes.Buffer
	p := newPages(t, Options{Logger: slog.New(slog.NewTextHandler(&logged, nil))})
	got := ask(t, p.Errors(failing(500)), "GET", "/ipfs/x", "Accept", browserAccepts)
	id := got.Header.Get("X-Request-Id")
	if len(id) != 12 || !strings.Contains(got.body, id) || !strings.Contains(logged.String(), id) {
		t.Errorf("number %q, page %s, log %s", id, got.body, logged.String())
	}
	if again := ask(t, p.Errors(failing(500)), "GET", "/ipfs/x"); again.Header.Get(
		"X-Request-Id") == id || !strings.Contains(again.body, "Request number") {
		t.Errorf("the next failure: %v %q", again.Header, again.body)
	}
	checkOurs(t, got)
}

// A request that its client has cancelled fails through no fault of the gateway.
func TestCancelledRequestsAreNotLogged(t *testing.T) {
	var logged bytes.Buffer
	p := newPages(t, Options{Logger: slog.New(slog.NewTextHandler(&logged, nil))})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	p.Errors(failing(500)).ServeHTTP(httptest.NewRecorder(),
		httptest.NewRequestWithContext(ctx, http.MethodGet, "/ipns/site", nil))
	if logged.Len() > 0 {
		t.Errorf("logged %s", logged.String())
	}
}

func TestFormOfErrors(t *testing.T) {
	p, plain := newPages(t, Options{}), newPages(t, Options{PlainErrors: true})
	for _, c := range []struct {
		name, accept, kind string
		pages              *Pages
	}{
		{"a browser", browserAccepts, "text/html; charset=utf-8", p},
		{"curl", "*/*", "text/plain; charset=utf-8", p},
		{"nothing", "", "text/plain; charset=utf-8", p},
		{"JSON", "application/json", "application/problem+json", p},
		{"a problem document", "application/problem+json", "application/problem+json", p},
		{"blocks", "application/vnd.ipld.raw", "text/plain; charset=utf-8", p},
		{"a browser, without HTML errors", browserAccepts, "text/plain; charset=utf-8", plain},
		{"JSON, without HTML errors", "application/json", "application/problem+json", plain},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := ask(t, c.pages.Errors(failing(400, "Content-Disposition", "attachment", "Etag", `"x"`)),
				"GET", "/x", "Accept", c.accept)
			if kind := got.Header.Get("Content-Type"); kind != c.kind || got.Header.Get("Etag")+
				got.Header.Get("Content-Disposition") != "" {
				t.Errorf("headers %v, want the type %s", got.Header, c.kind)
			}
			switch {
			case strings.HasSuffix(c.kind, "json"):
				var told struct {
					Title, Message string
					Status         int
				}
				if err := json.Unmarshal([]byte(got.body), &told); err != nil || told.Status != 400 ||
					told.Title == "" || told.Message != "message of <boxo>" {
					t.Errorf("%v: %s", err, got.body)
				}
			case strings.HasPrefix(c.kind, "text/plain"):
				if !strings.HasPrefix(got.body, "message of <boxo>\n") ||
					!strings.Contains(got.body, "400 Bad Request") {
					t.Errorf("the text is %q", got.body)
				}
			}
			head := ask(t, c.pages.Errors(failing(404)), "HEAD", "/x", "Accept", c.accept)
			if head.StatusCode != 404 || head.Header.Get("Content-Type") != c.kind || head.body != "" {
				t.Errorf("HEAD: status %d, headers %v, body %q", head.StatusCode, head.Header, head.body)
			}
		})
	}
}

// Content passes unchanged whatever its status. Errors are never cached.
func TestContentPasses(t *testing.T) {
	p := newPages(t, Options{})
	ownPage := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		w.WriteHeader(404)
		_, _ = io.WriteString(w, "the website's own page")
	})
	if got := ask(t, p.Errors(ownPage), "GET", "/x", "Accept",
		browserAccepts); got.StatusCode != 404 || got.body != "the website's own page" {
		t.Errorf("status %d: %q", got.StatusCode, got.body)
	}
	text := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		_, _ = io.Copy(w, strings.NewReader("a text"))
		w.(http.Flusher).Flush()
		_, _ = io.WriteString(w, " in two parts")
	})
	if got := ask(t, p.Errors(text), "GET", "/x", "Accept", browserAccepts); got.StatusCode != 200 ||
		got.body != "a text in two parts" || got.Header.Get("Vary") != "" {
		t.Errorf("status %d: %q, headers %v", got.StatusCode, got.body, got.Header)
	}
	short := failing(404, "Cache-Control", "public, max-age=5")
	if got := ask(t, p.Errors(short), "GET", "/x", "Accept", browserAccepts); got.Header.Get(
		"Cache-Control") != "no-store" {
		t.Errorf("Cache-Control %q", got.Header.Get("Cache-Control"))
	}
	silent := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(500) })
	if got := ask(t, p.Errors(silent), "GET", "/x", "Accept", browserAccepts); !strings.Contains(
		got.body, "Something went wrong") {
		t.Errorf("an error without a message: %q", got.body)
	}
}

// The memory for an error does not grow with the length of its message.
func TestLongMessagesAreCut(t *testing.T) {
	p := newPages(t, Options{})
	endless := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(400)
		for range 1000 {
			_, _ = w.Write(bytes.Repeat([]byte("x"), 10_000))
		}
	})
	if got := ask(t, p.Errors(endless), "GET", "/x", "Accept", browserAccepts); len(
		got.body) > 20_000 || strings.Count(got.body, "x") < maxMessage {
		t.Errorf("%d bytes", len(got.body))
	}
}

// The service that looks for content does not know the labels of this cluster.
func TestTimeoutOfALabelHasNoDiagnostics(t *testing.T) {
	p := newPages(t, Options{Diagnostics: "https://check.example"})
	r := httptest.NewRequest(http.MethodGet, "/ipns/site/film", nil)
	if text := p.explainTimeout(r).text(); strings.Contains(text, "check.example") {
		t.Error(text)
	}
}
