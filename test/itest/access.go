package itest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// As sends all further requests of the test with a token, or without one if it is empty.
func (c *Cluster) As(token string) {
	for _, p := range c.Peers {
		p.http = p.newClient()
		if token != "" {
			p.http.Transport = bearerTransport{p.http.Transport, token}
		}
	}
}

// bearerTransport adds a token to each request that has no credential of its own.
type bearerTransport struct {
	http.RoundTripper
	token string
}

// RoundTrip implements http.RoundTripper.
func (b bearerTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Header.Get("Authorization") == "" {
		req = req.Clone(req.Context())
		req.Header.Set("Authorization", "Bearer "+b.token)
	}
	return b.RoundTripper.RoundTrip(req)
}

// MakeToken creates a token through the peer. scopes are the elements of a JSON list. A token
// with the scope admin may also change the shared files.
func (p *Peer) MakeToken(name, scopes string) (id, token string, err error) {
	fields := fmt.Sprintf(`"name": %q, "scopes": [%s]`, name, scopes)
	var answer []byte
	if scopes == `"admin"` {
		answer, err = p.post("/access/tokens", "{"+fields+`, "files": true}`)
	}
	// Earlier releases refuse the option, and their tokens do not need it.
	if scopes != `"admin"` || err != nil && strings.Contains(err.Error(), "files") {
		answer, err = p.post("/access/tokens", "{"+fields+"}")
	}
	if err != nil {
		return "", "", err
	}
	var made struct{ ID, Token string }
	err = json.Unmarshal(answer, &made)
	return made.ID, made.Token, err
}

// mustToken creates a token for a test that cannot go on without it.
func mustToken(t testing.TB, p *Peer, scopes string) string {
	t.Helper()
	_, token, err := p.MakeToken("test", scopes)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// Try sends a request with this token instead of that of [Cluster.As], or without any if it is
// empty, and returns the status.
func (p *Peer) Try(method, url, token string) (int, error) {
	status, _, err := p.tryBody(method, url, token)
	return status, err
}

// tryBody is Try, and returns the body too.
func (p *Peer) tryBody(method, url, token string) (status int, body string, err error) {
	switch {
	case strings.HasPrefix(url, "/api/v0/"), strings.HasPrefix(url, "/debug/"):
		url = p.API + url
	case strings.HasPrefix(url, "/"):
		url = p.REST + url
	}
	req, err := http.NewRequest(method, url, nil)
	if err != nil {
		return 0, "", err
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	client := p.http
	if b, ok := client.Transport.(bearerTransport); ok {
		client = &http.Client{Timeout: requestTimeout, Transport: b.RoundTripper}
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, "", err
	}
	answer, err := ReadResponse(resp)
	if refused, ok := errors.AsType[*StatusError](err); ok {
		return refused.Code, refused.Body, nil
	}
	return resp.StatusCode, string(answer), err
}

// adminToken is the admin token in the settings of [startWithAdmin].
const adminToken = "admin-token-of-more-than-32-characters"

// startWithAdmin starts a cluster with an admin token and further settings. The requests of the
// test use the token.
func startWithAdmin(t testing.TB, settings string, args ...string) *Cluster {
	t.Helper()
	file := settingsFile(t, "api: {admin_token: "+adminToken+"}\n"+settings)
	c := Start(t, append([]string{"--config", file}, args...)...)
	c.As(adminToken)
	return c
}
