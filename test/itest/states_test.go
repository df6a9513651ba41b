package itest

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// peerState is a column of stateTable.
type peerState int

const (
	isUnreadable peerState = iota // waits for its replacement, and cannot open its data
	isJoining                     // has a new disk, or has lost its replicated state
	isCatchingUp                  // has missed the denial and the first credential
	isCutOff                      // has missed them too, and has given up waiting for a leader
	isRestored                    // runs on a copy
	isAlone                       // has no majority
	isServing
)

// stateProbe is a request, with the status that it gets in each state.
type stateProbe struct {
	listener, caller, request string
	want                      [isServing + 1]int
}

// stateTable lists requests to all listeners. The cluster has a credential and a denial, and the
// peers have no admin token.
func stateTable() []stateProbe {
	type by = [isServing + 1]int
	alive, leader := by{200, 200, 200, 200, 200, 200, 200}, by{503, 503, 503, 503, 503, 503, 200}
	content, status := by{503, 503, 503, 200, 200, 200, 200}, by{503, 200, 200, 200, 401, 401, 401}
	read, change := by{503, 503, 503, 200, 401, 401, 401}, by{503, 503, 503, 503, 401, 401, 401}
	return []stateProbe{
		{"gateway", "", "GET /healthz", alive},
		{"gateway", "", "GET /readyz", content},
		{"gateway", "", "GET /ipfs/$held", content},
		{"gateway", "", "GET /ipfs/$denied", by{503, 503, 503, 200, 410, 410, 410}},
		{"gateway", "", "GET /ipns/prices", content},
		{"gateway", "", "GET /ipns/unknown", by{503, 503, 503, 404, 404, 404, 404}},
		{"site", "", "GET /", content},
		{"gateway", "", "GET /_underlay/share/$link", by{503, 503, 503, 503, 503, 503, 404}},
		{"rpc", "", "GET /healthz", alive},
		{"rpc", "", "POST /api/v0/id", status},
		{"rpc", "", "POST /api/v0/cat?arg=$held", read},
		{"rpc", "", "POST /api/v0/pin/rm?arg=$held", change},
		{"rpc", "token", "POST /api/v0/pin/ls", leader},
		{"rpc", "token", "POST /api/v0/files/ls", leader},
		{"rpc", "token", "POST /api/v0/name/resolve?arg=prices", leader},
		{"rpc", "token", "POST /api/v0/key/list", leader},
		{"rest", "", "GET /readyz", leader},
		{"rest", "", "GET /health", by{503, 503, 503, 503, 503, 503, 204}},
		{"rest", "", "GET /health/consensus", status},
		{"rest", "", "GET /allocations?consistency=stale", read},
		{"rest", "", "GET /allocations", change},
		{"rest", "", "DELETE /pins/$held", change},
		{"rest", "", "POST /access/tokens", change},
		{"rest", "token", "GET /allocations", leader},
		{"rest", "token", "GET /names/prices", leader},
		{"rest", "token", "GET /deny", leader},
		{"metrics", "", "GET /metrics", status},
		{"psa", "", "GET /healthz", alive},
		{"psa", "", "GET /readyz", leader},
		{"psa", "", "POST /pins", change},
		{"psa", "token", "GET /pins", leader},
		{"console", "", "POST /ui/retry", change},
		{"console", "token", "GET /ui/", by{503, 200, 200, 200, 200, 200, 200}},
		{"console", "token", "GET /ui/pins", by{503, 503, 503, 200, 503, 503, 200}},
		{"console", "token", "GET /ui/admin", leader},
		{"s3", "", "GET /healthz", alive},
		{"s3", "", "GET /readyz", leader},
		{"s3", "", "GET /absent/key", by{503, 503, 503, 503, 503, 503, 404}},
		{"s3", "key", "GET /", leader},
	}
}

// stateTest is a cluster with the content and the credentials of stateTable.
type stateTest struct {
	*Cluster
	cids  *strings.Replacer
	token string
	key   struct{ ID, Secret, Region string }
}

// Every listener answers as the table says, in every state. A refusal does not wait for a leader,
// has the form of its API, and changes nothing. When a majority returns, all peers become ready.
func TestEveryListenerInEveryState(t *testing.T) {
	t.Parallel()
	s := startStateTest(t)
	first, copied, behind := s.Peers[0], s.Peers[1], s.Peers[2]
	s.expect(first, isServing, "with a majority")

	s.Stop(copied)
	log := filepath.Join(copied.dir, "data", "cluster", "log")
	s.must(nil, os.Rename(log, log+".aside"))
	s.Restart(copied)
	fresh := s.prepare("peer4", 0, 1, 2)
	s3 := freeAddress(t)
	fresh.S3, fresh.env = "http://"+s3, []string{"UNDERLAY_S3_LISTEN=" + s3,
		"UNDERLAY_GATEWAY_SITES_DOMAIN=sites.example"}
	s.Restart(fresh)
	s.expect(fresh, isJoining, "on a new disk")
	s.expect(first, isAlone, "without a majority")
	s.expect(copied, isUnreadable, "without its log")

	s.KillAll(first, copied)
	s.must(nil, errors.Join(os.RemoveAll(log), os.Rename(log+".aside", log),
		os.WriteFile(filepath.Join(copied.dir, "data", "cluster", "copied"), nil, 0o600)))
	s.Restart(first)
	s.Restart(copied)
	s.expect(first, isAlone, "restarted without a majority")
	s.expect(copied, isRestored, "on a copy")

	s.Kill(first)
	s.must(nil, os.RemoveAll(filepath.Join(first.dir, "data", "cluster", "state")))
	s.Restart(first)
	s.expect(first, isJoining, "without its state")
	s.Kill(first)

	behind.env = []string{"UNDERLAY_CLUSTER_HEARTBEAT=1h"} // it expects a leader for hours
	s.Restart(behind)
	s.expect(behind, isCatchingUp, "behind")
	s.Kill(behind)
	behind.env = nil
	s.Restart(behind)
	s.expect(behind, isCutOff, "behind and without a majority")

	s.Restart(first)
	s.As(s.token)
	s.AwaitReady(s.Peers...)
	for _, p := range s.Peers {
		s.expect(p, isServing, "after the return of a majority")
	}
	now, err := copied.consensus()
	if err != nil {
		t.Fatal(err)
	}
	if now.ID == copied.ID {
		t.Errorf("the copy has returned under its old ID %s", now.ID)
	}
	copied.ID = now.ID
}

// Kubo's own authorizations, set through the API, also guard a peer that gets them by catching up.
func TestNewPeerHasKubosAuthorizations(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	t.Cleanup(c.close)
	first := c.prepare("peer1")
	c.RestartReady(first)
	c.must(first.RPC("config", "API.Authorizations",
		`{"ann":{"AuthSecret":"bearer:secret","AllowedPaths":["/"]}}`, "json=true"))
	fresh := c.prepare("peer2", 0)
	c.RestartReady(fresh)
	if status, err := fresh.Try("GET", "/allocations", ""); status != http.StatusUnauthorized {
		t.Errorf("without a credential: status %d, %v, want 401", status, err)
	}
	c.As("secret") // for the checks at the end
}

// startStateTest starts three peers. The third stops before the denial and the first credential.
func startStateTest(t *testing.T) *stateTest {
	s := &stateTest{Cluster: Start(t, "--config",
		settingsFile(t, "gateway: {sites_domain: sites.example}"))}
	p := s.Peers[0]
	held, denied := s.add(p, []byte("held"), ""), s.add(p, []byte("denied"), "")
	s.cids = strings.NewReplacer("$held", held, "$denied", denied, "$link", strings.Repeat("a", 24))
	s.must(p.post("/names/prices", fmt.Sprintf(`{"cid": %q}`, held)))
	p.postFor(t, "/access/s3keys", `{"name": "test", "kind": "on-ipfs"}`, &s.key)
	for _, cid := range []string{held, denied} {
		Eventually(t, time.Minute, func() error { return p.PinnedOn(cid, 3) })
	}
	s.must(s.Peers[2].Allocations()) // it has applied all that
	s.Stop(s.Peers[2])
	s.must(p.post("/deny", fmt.Sprintf(`{"rule": %q}`, denied)))
	s.token = mustToken(t, p, `"admin"`)
	return s
}

// expect waits until a peer is in a state, and then sends it every request of the table once.
func (s *stateTest) expect(p *Peer, state peerState, when string) {
	s.t.Helper()
	Eventually(s.t, time.Minute, func() error { return s.isIn(p, state) })
	limit := 18 * time.Second // below the 20 s for which a request can wait for a leader
	if state == isCutOff || state == isRestored || state == isAlone {
		// The peer knows that no leader will come. A page of the console first waits 1.5 s for one.
		limit = min(limit, TimeLimit(2*time.Second))
	}
	var asking sync.WaitGroup
	for _, probe := range stateTable() {
		asking.Go(func() {
			if err := s.check(p, probe, probe.want[state], limit); err != nil {
				s.t.Errorf("%s %s: %s %s, caller %q: %v", p.Name, when, probe.listener, probe.request,
					probe.caller, err)
			}
		})
	}
	asking.Wait()
}

// isIn returns nil if a peer shows the signs of a state.
func (s *stateTest) isIn(p *Peer, state peerState) error {
	switch state {
	case isUnreadable:
		return p.waitsFor("consensus data of this peer is damaged")
	case isJoining:
		return errors.Join(p.waitsFor(""), s.says(p, "gateway", "GET /readyz", "not joined"))
	case isCatchingUp:
		return s.says(p, "gateway", "GET /readyz", "catching up")
	case isRestored:
		return errors.Join(p.waitsFor("restored disk"), s.says(p, "gateway", "GET /readyz", "ok"))
	case isCutOff, isAlone:
		return errors.Join(s.says(p, "gateway", "GET /readyz", "ok"),
			s.says(p, "s3", "GET /absent/key", "no leader"))
	}
	if err := s.says(p, "gateway", "GET /ipfs/$denied", "410"); err != nil {
		return err
	}
	return health(p)
}

// says returns nil if the status or the body of a prompt answer contains a text.
func (s *stateTest) says(p *Peer, listener, request, text string) error {
	resp, body, err := s.request(p, stateProbe{listener: listener, request: request}, time.Second)
	if err == nil && !strings.Contains(resp.Status+string(body), text) {
		err = fmt.Errorf("%s of %s: %s %s, want %q", request, p.Name, resp.Status, body, text)
	}
	return err
}

// check sends a request, and checks its status and the form of a refusal.
func (s *stateTest) check(p *Peer, probe stateProbe, want int, limit time.Duration) error {
	resp, body, err := s.request(p, probe, limit)
	if err != nil {
		return err
	}
	if resp.StatusCode != want {
		return fmt.Errorf("status %d, want %d: %.300s", resp.StatusCode, want, body)
	}
	if want != http.StatusServiceUnavailable {
		return nil
	}
	retry, caching := resp.Header.Get("Retry-After"), resp.Header.Get("Cache-Control")
	if retry == "" || !strings.HasSuffix(caching, "no-store") {
		return fmt.Errorf("the refusal has Retry-After %q and Cache-Control %q", retry, caching)
	}
	message, err := probe.form()(body)
	if err != nil {
		return fmt.Errorf("%w: %.300s", err, body)
	}
	isLink := strings.Contains(probe.request, "$link") // its errors tell a stranger nothing
	if !isLink && !strings.Contains(message, "peer") && !strings.Contains(message, "cluster") {
		return fmt.Errorf("the refusal gives no reason: %.300s", body)
	}
	return nil
}

// form returns the form of the probe's refusals.
func (probe stateProbe) form() refusal {
	forms := map[string]refusal{"rpc": rpcRefusal, "rest": restRefusal, "metrics": restRefusal,
		"psa": psaRefusal, "s3": s3Refusal, "console": pageRefusal}
	if form := forms[probe.listener]; form != nil && probe.request != "GET /readyz" {
		return form
	}
	return func(body []byte) (string, error) { return string(body), nil }
}

func s3Refusal(body []byte) (string, error) {
	var e struct{ Code, Message string }
	if err := xml.Unmarshal(body, &e); err != nil {
		return "", err
	}
	if e.Code != "ServiceUnavailable" {
		return "", fmt.Errorf("code %q, want ServiceUnavailable", e.Code)
	}
	return e.Message, nil
}

func pageRefusal(body []byte) (string, error) {
	if json.Valid(body) || !strings.Contains(string(body), "Not available") {
		return "", errors.New("the answer is not the console's error page")
	}
	return string(body), nil
}

// request sends the request of a probe.
func (s *stateTest) request(p *Peer, probe stateProbe, limit time.Duration) (*http.Response, []byte,
	error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	base := map[string]string{"gateway": p.Gateway, "site": p.Gateway, "rpc": p.API, "rest": p.REST,
		"metrics": p.API, "console": p.API, "psa": p.PSA, "s3": p.S3}[probe.listener]
	method, path, _ := strings.Cut(s.cids.Replace(probe.request), " ")
	req, err := http.NewRequestWithContext(ctx, method, base+path, nil)
	if err != nil {
		return nil, nil, err
	}
	req.Close = true // the peer may have restarted since the last request
	if probe.listener == "site" {
		req.Host = "prices.sites.example"
	}
	switch probe.caller {
	case "token":
		req.Header.Set("Authorization", "Bearer "+s.token)
	case "key":
		const unsigned = "UNSIGNED-PAYLOAD"
		req.Header.Set("X-Amz-Content-Sha256", unsigned)
		key := aws.Credentials{AccessKeyID: s.key.ID, SecretAccessKey: s.key.Secret}
		err := v4.NewSigner().SignHTTP(ctx, key, req, unsigned, "s3", s.key.Region, time.Now())
		if err != nil {
			return nil, nil, err
		}
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}
