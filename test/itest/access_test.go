package itest

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// expectAccess checks whether requests with a token are allowed through each peer. The requests
// need the scope read, and cover both private APIs.
func expectAccess(t *testing.T, peers []*Peer, token string, want bool) {
	t.Helper()
	for _, p := range peers {
		for url, method := range map[string]string{"/api/v0/pin/ls": http.MethodPost,
			"/pins": http.MethodGet, "/id": http.MethodGet} {
			status, err := p.Try(method, url, token)
			if err != nil || isAllowed(status) != want || isUnauthorized(status) == want {
				t.Errorf("%s %s through %s: status %d, %v; allowed: want %t", method, url, p.Name,
					status, err, want)
			}
		}
	}
}

// isUnauthorized also accepts 429, because a test may use up its attempts.
func isUnauthorized(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusTooManyRequests
}

func isAllowed(status int) bool { return status == http.StatusOK || status == http.StatusNoContent }

// The first credential closes all peers at once. A token works on all peers until its revocation is
// acknowledged, also under load and on a peer that was suspended meanwhile.
func TestCredentialsOfACluster(t *testing.T) {
	t.Parallel()
	c := Start(t)
	expectAccess(t, c.Peers, "", true)
	admin := mustToken(t, c.Peers[0], `"admin"`)
	expectAccess(t, c.Peers, "", false)
	c.AwaitReady(c.Peers...) // health checks need no credential
	c.As(admin)

	id, token, err := c.Peers[0].MakeToken("reader", `"read"`)
	if err != nil {
		t.Fatal(err)
	}
	expectAccess(t, c.Peers, token, true)
	if status, err := c.Peers[1].Try(http.MethodPost, "/api/v0/repo/gc", token); err != nil ||
		status != http.StatusForbidden {
		t.Errorf("repo/gc with the scope read: status %d, %v, want 403", status, err)
	}
	// The peer forwards it to all others.
	if _, err := c.Peers[1].RPC("repo/gc"); err != nil {
		t.Errorf("repo/gc of an administrator: %v", err)
	}
	if _, _, err := c.Peers[0].callNode(c.Peers[2].ID, "id"); err != nil {
		t.Errorf("forwarded request of an administrator: %v", err)
	}
	revokeUnderLoad(t, c, id, token)
	revokeWhileFrozen(t, c)

	c.Kill(c.Peers[2])
	c.RestartReady(c.Peers[2])
	expectAccess(t, c.Peers, token, false)
	expectAccess(t, c.Peers, "", false)
	expectAccess(t, c.Peers, admin, true)
}

// A peer without a quorum does not know about revocations, so it refuses tokens with 503. The admin
// token of its settings still works.
func TestCredentialsWithoutAMajority(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "")
	token := mustToken(t, c.Peers[0], `"read"`)
	last := c.Peers[0]
	if status, err := last.Try(http.MethodGet, "/version", token); err != nil || !isAllowed(status) {
		t.Fatalf("request with a token: status %d, %v, want 200", status, err)
	}
	c.KillAll(c.Peers[1], c.Peers[2])
	Eventually(t, 20*time.Second, func() error {
		status, err := last.Try(http.MethodGet, "/version", token)
		if err == nil && status != http.StatusServiceUnavailable {
			err = fmt.Errorf("without a quorum, with a token: status %d, want 503", status)
		}
		return err
	})
	if status, err := last.Try(http.MethodGet, "/version", adminToken); err != nil ||
		!isAllowed(status) {
		t.Errorf("without a quorum, with the admin token: status %d, %v, want 200", status, err)
	}
	if status, err := last.Try(http.MethodGet, "/version", ""); err != nil || !isUnauthorized(status) {
		t.Errorf("without a quorum or a credential: status %d, %v, want 401", status, err)
	}
	u := c.shell()
	Eventually(t, 20*time.Second, func() error {
		out := u.run("", "status", "--api", last.REST, "--token", token)
		if out.code != 4 || !strings.Contains(out.stderr, "no leader") ||
			!strings.Contains(out.stderr, "admin token") {
			return fmt.Errorf("underlay status: %+v, want exit code 4, the cause and a remedy", out)
		}
		return nil
	})
	for _, p := range c.Peers[1:] {
		c.Restart(p)
	}
	c.AwaitReady(c.Peers...)
	expectAccess(t, c.Peers, token, true)
}

// revokeUnderLoad revokes a token while clients use it on all peers. No request that begins after
// the acknowledgement may succeed.
func revokeUnderLoad(t *testing.T, c *Cluster, id, token string) {
	t.Helper()
	var revoked, stop atomic.Bool
	var before, after atomic.Int64
	var running sync.WaitGroup
	for _, p := range c.Peers {
		for range 4 {
			running.Go(func() {
				for !stop.Load() {
					late := revoked.Load()
					status, err := p.Try(http.MethodGet, "/id", token)
					switch {
					case late && isAllowed(status):
						t.Errorf("%s accepts a token after its revocation: status %d", p.Name, status)
					case late:
						after.Add(1)
					case err == nil && isAllowed(status):
						before.Add(1)
					}
				}
			})
		}
	}
	Eventually(t, 20*time.Second, func() error {
		if before.Load() < 100 {
			return fmt.Errorf("%d successful requests, want 100", before.Load())
		}
		return nil
	})
	began := time.Now()
	if _, err := c.Peers[1].Do(http.MethodDelete, "/access/tokens/"+id); err != nil {
		t.Error(err)
	}
	revoked.Store(true)
	t.Logf("revocation acknowledged after %s", time.Since(began))
	Eventually(t, 20*time.Second, func() error {
		if after.Load() < 100 {
			return fmt.Errorf("%d requests after the revocation, want 100", after.Load())
		}
		return nil
	})
	stop.Store(true)
	running.Wait()
}

// revokeWhileFrozen revokes a token that a suspended peer has cached. When the process continues,
// its clock shows no time since then.
func revokeWhileFrozen(t *testing.T, c *Cluster) {
	t.Helper()
	id, token, err := c.Peers[0].MakeToken("frozen", `"read"`)
	if err != nil {
		t.Fatal(err)
	}
	frozen := c.Peers[2]
	if status, err := frozen.Try(http.MethodGet, "/id", token); err != nil || !isAllowed(status) {
		t.Fatalf("request with a new token: status %d, %v, want 200", status, err)
	}
	c.Pause(frozen)
	began := time.Now()
	Eventually(t, time.Minute, func() error { // it may have been the leader
		_, err := c.Peers[0].Do(http.MethodDelete, "/access/tokens/"+id)
		if isStatus(err, http.StatusNotFound) { // an earlier attempt has succeeded
			return nil
		}
		return err
	})
	t.Logf("revocation acknowledged after %s with a suspended peer", time.Since(began))
	c.Resume(frozen)
	for range 50 {
		if status, err := frozen.Try(http.MethodGet, "/id", token); err == nil && isAllowed(status) {
			t.Fatal("a peer that was suspended accepts a token that was revoked meanwhile")
		}
	}
	c.AwaitReady(frozen)
	if status, err := frozen.Try(http.MethodGet, "/id", token); err != nil || !isUnauthorized(status) {
		t.Errorf("revoked token on the peer that was suspended: status %d, %v, want 401", status, err)
	}
}

// Stock clients work with tokens and with users. A burst of wrong credentials is limited, and does
// not affect valid ones.
func testStockClientsWithCredentials(t *testing.T, c *Cluster) {
	token := mustToken(t, c.Peers[0], `"add", "pin"`)
	if _, err := c.Peers[1].post("/access/users",
		`{"name": "alice", "password": "correct horse", "scopes": ["add", "pin"]}`); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "file")
	for i, credential := range []string{"bearer:" + token, "basic:anybody:" + token,
		"basic:alice:correct horse"} {
		testkit.WriteFile(t, file, fmt.Append(nil, "content ", i))
		for _, p := range c.Peers {
			cid := strings.TrimSpace(IPFS(t, "--api", Multiaddr(p.API), "--api-auth", credential, "add",
				"-Q", file))
			if list := IPFS(t, "--api", Multiaddr(p.API), "--api-auth", credential, "pin", "ls",
				"--type=recursive"); !strings.Contains(list, cid) {
				t.Errorf("%s through %s: %s is not pinned: %s", credential, p.Name, cid, list)
			}
			if user, ok := strings.CutPrefix(credential, "basic:"); ok {
				status := Ctl(t, "--host", Multiaddr(p.REST), "--force-http", "--basic-auth", user,
					"status", cid)
				if !strings.Contains(status, "PINNED") {
					t.Errorf("%s through %s: %s is not PINNED: %s", credential, p.Name, cid, status)
				}
			}
			c.Acked(cid)
		}
	}
	curl(t, c.Peers[1], "-u", "alice:correct horse")
	curl(t, c.Peers[2], "-H", "Authorization: Bearer "+token)
	expectRateLimit(t, c.Peers[0], token)
	if log := c.Peers[0].log(t); strings.Count(log, "wrong credential") != 1 ||
		strings.Contains(log, "guessed") {
		t.Errorf("want one line for a burst of wrong credentials, without them: %s", log)
	}
}

// curl reads /access/self with curl, and checks the scopes.
func curl(t *testing.T, p *Peer, args ...string) {
	t.Helper()
	program := testkit.Program(t, "curl", "curl")
	out, err := exec.Command(program, append(args, "-sf", p.API+"/access/self")...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), `"scopes":["pin","add"]`) {
		t.Errorf("curl %v: %v: the answer %s lacks the scopes pin and add", args, err, out)
	}
}

// expectRateLimit sends wrong tokens until the peer limits them, and checks that a valid one works.
func expectRateLimit(t *testing.T, p *Peer, token string) {
	t.Helper()
	counts := make(map[int]int)
	for n := range 30 {
		status, err := p.Try(http.MethodGet, "/id", fmt.Sprint("guessed", n))
		if err != nil {
			t.Fatal(err)
		}
		counts[status]++
	}
	if counts[http.StatusUnauthorized] < 20 || counts[http.StatusTooManyRequests] < 5 ||
		len(counts) != 2 {
		t.Errorf("statuses of 30 wrong tokens: %v, want at least 20 times 401, then 429", counts)
	}
	if status, err := p.Try(http.MethodGet, "/id", token); err != nil || !isAllowed(status) {
		t.Errorf("valid token after wrong ones: status %d, %v, want 200", status, err)
	}
}

// A peer does not start if other hosts can reach its private APIs and no credential is configured.
func TestNoOpenBinding(t *testing.T) {
	t.Parallel()
	short := settingsFile(t, "too short")
	for _, r := range []struct {
		name  string
		flags []string
		says  []string
	}{
		{"open API", nil, []string{"api.listen", "api.admin_token_file", "api.trust_network"}},
		{"open REST API", []string{"--api-listen", "127.0.0.1:0", "--api-rest-listen",
			"0.0.0.0:0"}, []string{"api.rest_listen"}},
		{"short token", []string{"--api-admin-token-file", short}, []string{"api.admin_token_file",
			"at least 32"}},
		{"no token", []string{"--api-admin-token-file", short + ".absent"},
			[]string{"api.admin_token_file", "no such file"}},
		{"no certificate", []string{"--api-trust-network", "--api-tls-cert", short, "--api-tls-key",
			short}, []string{short}},
	} {
		flags := flagsFor(t, filepath.Join(t.TempDir(), "data"))
		for i, flag := range flags {
			if i > 0 && flags[i-1] == "--api-listen" {
				flags[i] = strings.Replace(flag, "127.0.0.1", "0.0.0.0", 1)
			}
		}
		code, out := daemon(t, append(flags, r.flags...)...)
		if code != 2 {
			t.Errorf("%s: exit code %d, want 2: %s", r.name, code, out)
		}
		for _, want := range r.says {
			if !strings.Contains(out, want) {
				t.Errorf("%s: the error does not mention %q: %s", r.name, want, out)
			}
		}
	}
}
