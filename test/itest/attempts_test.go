package itest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// A peer counts wrong passwords of all its listeners together, and answers further ones with 429.
// It logs one line for a burst, without the passwords. Known clients and tokens still work.
func TestGuessedPasswordsAreLimitedOnAllListeners(t *testing.T) {
	c := startWithAdmin(t, "")
	p := c.Peers[0]
	if _, err := p.post("/access/users",
		`{"name": "alice", "password": "correct horse", "scopes": ["read"]}`); err != nil {
		t.Fatal(err)
	}
	token := mustToken(t, p, `"read"`)
	urls := []string{p.API + "/id", p.REST + "/id", p.PSA + "/pins", p.API + "/api/v0/version"}
	try := func(url, password string) int {
		method := http.MethodGet
		if strings.Contains(url, "/api/v0/") {
			method = http.MethodPost
		}
		req, err := http.NewRequest(method, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("alice", password)
		resp, err := p.http.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = ReadResponse(resp)
		if resp.StatusCode == http.StatusTooManyRequests && resp.Header.Get("Retry-After") == "" {
			t.Errorf("%s: status 429 without Retry-After", url)
		}
		return resp.StatusCode
	}
	for _, url := range urls {
		if status := try(url, "correct horse"); status != http.StatusOK {
			t.Fatalf("%s with the right password: status %d, want 200", url, status)
		}
	}
	counts, limited := make(map[int]int), make(map[string]bool)
	for n := range 40 {
		url := urls[n%len(urls)]
		status := try(url, fmt.Sprintf("a guessed horse %d", n))
		counts[status]++
		// Not always the last status: the budget regains an attempt every few seconds.
		limited[url] = limited[url] || status == http.StatusTooManyRequests
	}
	if counts[http.StatusUnauthorized] < 20 || counts[http.StatusTooManyRequests] < 5 ||
		len(counts) != 2 {
		t.Errorf("statuses of 40 wrong passwords: %v, want at least 20 times 401, then 429", counts)
	}
	for _, url := range urls {
		if !limited[url] {
			t.Errorf("%s: no wrong password got the status 429", url)
		}
		if status := try(url, "correct horse"); status != http.StatusOK {
			t.Errorf("%s, right password after wrong ones: status %d, want 200", url, status)
		}
	}
	for _, q := range c.Peers[:2] {
		if status, err := q.Try(http.MethodGet, "/id", token); err != nil || !isAllowed(status) {
			t.Errorf("token on %s after wrong passwords: status %d, %v, want 200", q.Name, status, err)
		}
	}
	log := p.log(t)
	if n := strings.Count(log, "wrong credential"); n != 1 || strings.Contains(log, "horse") {
		t.Errorf("the log has %d lines about the burst, want 1 and no password: %s", n, log)
	}
}
