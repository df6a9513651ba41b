package itest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// prepareThree makes three peers that have never run, with settings for one cluster. The test
// starts them with Restart.
func prepareThree(t *testing.T) *Cluster {
	t.Helper()
	c := newCluster(t)
	var addrs []string
	for n := range 3 {
		c.prepare(fmt.Sprint("peer", n+1))
		addrs = append(addrs, c.clusterAddr(n))
	}
	for _, p := range c.Peers {
		p.env = []string{"UNDERLAY_CLUSTER_PEERS=" + strings.Join(addrs, ","),
			"UNDERLAY_CLUSTER_BOOTSTRAP_EXPECT=3"}
	}
	t.Cleanup(c.close)
	return c
}

// refusal returns the message of an error in the format of an API.
type refusal func(body []byte) (string, error)

func restRefusal(body []byte) (string, error) {
	var e struct {
		Code    int
		Message string
	}
	err := json.Unmarshal(body, &e)
	if err == nil && e.Code != http.StatusServiceUnavailable {
		err = fmt.Errorf("code %d, want 503", e.Code)
	}
	return e.Message, err
}

func rpcRefusal(body []byte) (string, error) {
	var e struct {
		Message string
		Code    *int
		Type    string
	}
	err := json.Unmarshal(body, &e)
	if err == nil && (e.Code == nil || *e.Code != 0 || e.Type != "error") {
		err = fmt.Errorf("the answer has not kubo's error format: %s", body)
	}
	return e.Message, err
}

func psaRefusal(body []byte) (string, error) {
	var e struct {
		Error struct{ Reason, Details string }
	}
	err := json.Unmarshal(body, &e)
	if err == nil && e.Error.Reason != "SERVICE_UNAVAILABLE" {
		err = fmt.Errorf("reason %q, want SERVICE_UNAVAILABLE", e.Error.Reason)
	}
	return e.Error.Details, err
}

// apiRequest is a request that needs a cluster.
type apiRequest struct {
	form        refusal
	method, url string
	body        string // "file" stands for a form with a file
}

const absentPeer = "12D3KooWGC6TvWhfapngX6wvJHMYvKpDMXPb3ZnCZ6dMoaMtimQ5"

// apiRequests returns requests to all private APIs of a peer that can be repeated.
func (p *Peer) apiRequests() (all []apiRequest) {
	cid := InlineCID("forming")
	for _, base := range []string{p.REST, p.API} {
		for _, q := range []string{
			"GET /pins", "GET /pins/" + cid, "GET /allocations", "GET /allocations/" + cid,
			"POST /pins/" + cid, "POST /pins/recover",
			"POST /pins/" + cid + "/recover", "POST /pins/rebalance", "POST /ipfs/gc", "GET /peers",
			"GET /backup", "GET /deny", "DELETE /pins/" + cid,
		} {
			method, path, _ := strings.Cut(q, " ")
			all = append(all, apiRequest{restRefusal, method, base + path, ""})
		}
		all = append(all, apiRequest{restRefusal, "POST", base + "/pins", `{"cid":"` + cid + `"}`},
			apiRequest{restRefusal, "POST", base + "/add", "file"})
	}
	all = append(all, apiRequest{restRefusal, "GET", p.API + "/access/tokens", ""})
	for _, command := range []string{
		"pin/ls", "pin/add?arg=" + cid, "pin/verify", "pin/update?arg=" + cid + "&arg=" + cid, "files/ls",
		"files/mkdir?parents=true&arg=/a", "files/stat?arg=/",
		"key/list", "name/publish?arg=/ipfs/" + cid, "repo/gc", "config/show", "bootstrap/list",
		"block/rm?force=true&arg=" + cid, "pin/rm?arg=" + cid,
	} {
		all = append(all, apiRequest{rpcRefusal, "POST", p.API + "/api/v0/" + command, ""})
	}
	for _, command := range []string{"add", "add?to-files=/", "files/write?create=true&arg=/f"} {
		all = append(all, apiRequest{rpcRefusal, "POST", p.API + "/api/v0/" + command, "file"})
	}
	for _, base := range []string{p.PSA, p.API + "/psa"} {
		all = append(all, apiRequest{psaRefusal, "GET", base + "/pins", ""},
			apiRequest{psaRefusal, "POST", base + "/pins", `{"cid":"` + cid + `"}`})
	}
	return all
}

// sendRequest sends a request and returns the response.
func (p *Peer) sendRequest(q apiRequest) (*http.Response, []byte, error) {
	// Less than the timeout of requests that wait for a leader.
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	var body io.Reader = strings.NewReader(q.body)
	contentType := "application/json"
	if q.body == "file" {
		body, contentType = FileForm([]byte("content of a file"))
	}
	req, err := http.NewRequestWithContext(ctx, q.method, q.url, body)
	if err != nil {
		return nil, nil, err
	}
	if q.body != "" {
		req.Header.Set("Content-Type", contentType)
	}
	resp, err := p.http.Do(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	return resp, answer, err
}

// With two of three peers running there is no cluster yet. Every API says so at once in its error
// format, and requests about the peer itself succeed. After the third peer has started, all work.
func TestTwoOfThreeStarted(t *testing.T) {
	t.Parallel()
	c := prepareThree(t)
	const reason = "waiting for 3 peers, have 2"
	for _, p := range c.Peers[:2] {
		c.Restart(p)
	}
	for _, p := range c.Peers[:2] {
		Eventually(t, time.Minute, func() error { return p.refusesWith("/health", reason) })
		// Refusals come from the peer's published state, which follows /health by a moment.
		Eventually(t, time.Minute, func() error { return p.refusesWith("/pins", reason) })
		requests := append(p.apiRequests(), apiRequest{restRefusal, "GET", p.REST + "/events", ""},
			apiRequest{restRefusal, "POST", p.REST + "/peers", `{"peer_id":"` + absentPeer + `"}`},
			apiRequest{restRefusal, "DELETE", p.REST + "/peers/" + absentPeer, ""})
		for _, q := range requests {
			resp, body, err := p.sendRequest(q)
			if err != nil {
				t.Errorf("%s %s: %v", q.method, q.url, err)
				continue
			}
			message, err := q.form(body)
			if resp.StatusCode != http.StatusServiceUnavailable || resp.Header.Get("Retry-After") == "" ||
				err != nil || !strings.Contains(message, reason) {
				t.Errorf("%s %s: status %d, Retry-After %q, %v, want 503 and %q: %s", q.method, q.url,
					resp.StatusCode, resp.Header.Get("Retry-After"), err, reason, body)
			}
		}
		for _, url := range []string{"/healthz", "/id", "/version", "/overview", "/health/consensus",
			"/monitor/metrics"} {
			if _, err := p.Do(http.MethodGet, p.API+url); err != nil {
				t.Errorf("%s: %v", url, err)
			}
		}
		for _, command := range []string{"version", "id", "commands", "swarm/peers", "repo/stat"} {
			if _, err := p.Do(http.MethodPost, p.API+"/api/v0/"+command); err != nil {
				t.Errorf("%s: %v", command, err)
			}
		}
		_, err := p.Fetch("/ipfs/" + InlineCID("forming"))
		if !isStatus(err, http.StatusServiceUnavailable) {
			t.Errorf("gateway of %s without a cluster: %v, want status 503", p.Name, err)
		}
	}

	c.Restart(c.Peers[2])
	c.AwaitReady(c.Peers...)
	for _, p := range c.Peers {
		for _, q := range p.apiRequests() {
			if resp, body, err := p.sendRequest(q); err != nil || resp.StatusCode >= 500 {
				t.Errorf("%s %s with a cluster: %v, want no 5xx: %s", q.method, q.url, err, body)
			}
		}
	}
	cid := c.add(c.Peers[0], []byte("in the cluster"), "")
	Eventually(t, time.Minute, func() error { return c.Peers[2].PinnedOn(cid, 3) })
}
