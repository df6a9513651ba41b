package gatewayspec

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// Group has the rules of a specification, or of a part of it.
type Group struct {
	Name  string
	Rules []Rule
}

// Rule is a requirement of a specification.
type Rule struct {
	Name    string
	request request
	want    []expect
}

// request is the request of a rule. host is the Host header; Run gets the address.
type request struct {
	method, host, path string
	header             http.Header
}

func get(path string) request {
	return request{method: http.MethodGet, host: PathHost, path: path}
}
func head(path string) request {
	return request{method: http.MethodHead, host: PathHost, path: path}
}

// on returns the request with another host.
func (r request) on(host string) request {
	r.host = host
	return r
}

// with returns the request with more header lines.
func (r request) with(lines ...string) request {
	r.header = r.header.Clone()
	if r.header == nil {
		r.header = make(http.Header)
	}
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		r.header.Add(name, value)
	}
	return r
}

// response is the HTTP response to a rule's request.
type response struct {
	*http.Response
	body   []byte
	resend func(lines ...string) (*response, error) // repeats the request with more header lines
}

// expect returns an error if the response is wrong.
type expect func(*response) error

// Run sends the requests of all rules to the server at address (host:port), and checks the
// responses.
func Run(t *testing.T, address string, groups []Group) {
	t.Helper()
	run(t, &http.Transport{DisableCompression: true}, address, groups)
}

// RunHTTP2 is like Run, over HTTP/2 without TLS.
func RunHTTP2(t *testing.T, address string, groups []Group) {
	t.Helper()
	transport := &http.Transport{DisableCompression: true, Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	run(t, transport, address, groups)
}

func run(t *testing.T, transport *http.Transport, address string, groups []Group) {
	t.Helper()
	client := &http.Client{
		Timeout:       time.Minute,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     transport,
	}
	defer client.CloseIdleConnections()
	for _, g := range groups {
		t.Run(g.Name, func(t *testing.T) {
			for _, rule := range g.Rules {
				t.Run(rule.Name, func(t *testing.T) {
					got, err := rule.request.send(t.Context(), client, address)
					if err != nil {
						t.Fatal(err)
					}
					for _, e := range rule.want {
						if err := e(got); err != nil {
							t.Errorf("%s %s on %s: %v; the answer was %s with headers %v and body %.300q",
								rule.request.method, rule.request.path, rule.request.host, err, got.Status, got.Header,
								got.body)
						}
					}
				})
			}
		})
	}
}

func (r request) send(ctx context.Context, client *http.Client, address string) (*response, error) {
	target, err := url.Parse("http://" + address + r.path)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, r.method, target.String(), nil)
	if err != nil {
		return nil, err
	}
	req.Host = r.host
	if r.header != nil {
		req.Header = r.header.Clone()
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("read the body: %w", err)
	}
	return &response{Response: resp, body: body, resend: func(lines ...string) (*response, error) {
		return r.with(lines...).send(ctx, client, address)
	}}, nil
}

func status(want int) expect {
	return func(a *response) error {
		if a.StatusCode != want {
			return fmt.Errorf("got status %d, want %d", a.StatusCode, want)
		}
		return nil
	}
}

// header expects a header with exactly this value. An empty value expects no such header.
func header(name, want string) expect {
	return func(a *response) error {
		if got := strings.Join(a.Header.Values(name), ", "); got != want {
			return fmt.Errorf("got %s %q, want %q", name, got, want)
		}
		return nil
	}
}

// headerHas expects a header that contains want.
func headerHas(name, want string) expect {
	return func(a *response) error {
		if got := strings.Join(a.Header.Values(name), ", "); !strings.Contains(got, want) {
			return fmt.Errorf("got %s %q, want %q in it", name, got, want)
		}
		return nil
	}
}

// body expects exactly these bytes.
func body(want []byte) expect {
	return func(a *response) error {
		if !bytes.Equal(a.body, want) {
			return fmt.Errorf("got a body of %d bytes, want %d: %.60q", len(a.body), len(want), want)
		}
		return nil
	}
}

func text(want string) expect { return body([]byte(want)) }

// contains expects this text in the body.
func contains(want string) expect {
	return func(a *response) error {
		if !bytes.Contains(a.body, []byte(want)) {
			return fmt.Errorf("the body lacks %q", want)
		}
		return nil
	}
}

func omits(unwanted string) expect {
	return func(a *response) error {
		if bytes.Contains(a.body, []byte(unwanted)) {
			return fmt.Errorf("the body must not have %q", unwanted)
		}
		return nil
	}
}

// notModifiedAgain repeats the request with the response's Etag and expects 304.
func notModifiedAgain(a *response) error {
	etag := a.Header.Get("Etag")
	if !strings.HasSuffix(etag, `"`) {
		return fmt.Errorf("got Etag %q, want one in quotes", etag)
	}
	for _, condition := range []string{etag, `"other", W/` + strings.TrimPrefix(etag, "W/"), "*"} {
		again, err := a.resend("If-None-Match: " + condition)
		if err != nil {
			return err
		}
		if again.StatusCode != http.StatusNotModified || len(again.body) > 0 {
			return fmt.Errorf("with If-None-Match: %s, got status %d and %d bytes, want 304 without a body",
				condition, again.StatusCode, len(again.body))
		}
	}
	again, err := a.resend(`If-None-Match: "other"`)
	if err == nil && again.StatusCode != a.StatusCode {
		err = fmt.Errorf("with another Etag in If-None-Match, got status %d, want %d", again.StatusCode,
			a.StatusCode)
	}
	return err
}

// immutable expects the cache lifetime of content that never changes.
var immutable = header("Cache-Control", "public, max-age=29030400, immutable")

// mutable expects a response that caches do not keep forever.
func mutable(a *response) error {
	if got := a.Header.Get("Cache-Control"); strings.Contains(got, "immutable") {
		return fmt.Errorf("got Cache-Control %q, want it without immutable", got)
	}
	return nil
}
