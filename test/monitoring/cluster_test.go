package monitoring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const (
	adminToken   = "the-administrator-of-this-cluster-of-a-test"
	metricsToken = "the-monitoring-system-of-this-cluster"
	absentCID    = "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"
)

// startCluster starts a cluster whose metrics need a token, and returns the file with that token.
func startCluster(t *testing.T) (c *itest.Cluster, tokenFile string) {
	t.Helper()
	dir := t.TempDir()
	tokenFile, settings := filepath.Join(dir, "token"), filepath.Join(dir, "settings.yaml")
	cdn := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(cdn.Close)
	text := fmt.Sprintf("api: {admin_token: %q, metrics_token_file: %q}\ngateway: "+
		"{retrieval_timeout: 2s, purge_url: %q}\ntraffic: {monthly: 1TB}\nstorage: {cold: %q}\n",
		adminToken, tokenFile, cdn.URL, t.TempDir())
	if err := errors.Join(os.WriteFile(tokenFile, []byte(metricsToken), 0o600),
		os.WriteFile(settings, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	c = itest.Start(t, "--config", settings)
	c.As(adminToken)
	admin, err := client.New(client.Options{URL: c.Peers[0].API, Token: adminToken})
	testkit.Must(t, err)
	defer admin.Close()
	_, err = admin.StartMirror(t.Context(),
		api.MirrorRequest{Name: "art", Source: itest.InlineCID("art"), Max: "1MB"})
	testkit.Must(t, err)
	return c, tokenFile
}

// work makes requests of many kinds to a peer.
func work(p, other *itest.Peer) error {
	content := fmt.Appendf(nil, "%s %d", p.Name, rand.Uint64())
	cid, err := p.Add(content, "cid-version=1")
	if err != nil {
		return err
	}
	if got, err := other.Fetch("/ipfs/" + cid); err != nil || !bytes.Equal(got, content) {
		return fmt.Errorf("read %s through %s: got %q, want %q: %w", cid, other.Name, got, content, err)
	}
	for _, command := range []string{"pin/ls", "repo/stat", "repo/gc"} {
		if _, err := p.RPC(command); err != nil {
			return err
		}
	}
	for _, path := range []string{"/pins", "/backup", "/peers"} {
		if _, err := p.Do(http.MethodGet, path); err != nil {
			return err
		}
	}
	_, err = p.RPC("pin/rm", cid)
	return err
}

// load runs work on all peers until ctx ends, and requests an absent block from their gateways.
func load(ctx context.Context, peers []*itest.Peer) error {
	g, ctx := errgroup.WithContext(ctx)
	for i, p := range peers {
		g.Go(func() error {
			for tick := time.Tick(300 * time.Millisecond); ctx.Err() == nil; <-tick {
				if err := work(p, peers[(i+1)%len(peers)]); err != nil {
					return fmt.Errorf("%s: %w", p.Name, err)
				}
			}
			return nil
		})
		g.Go(func() error {
			for ctx.Err() == nil {
				if _, err := p.Fetch("/ipfs/" + absentCID); err == nil {
					return fmt.Errorf("read the absent block %s: got an answer, want an error", absentCID)
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// TestDashboardAndAlertsHaveData checks that a cluster under load exports every series that the
// dashboard and the alerts use.
func TestDashboardAndAlertsHaveData(t *testing.T) {
	testkit.Program(t, "promtool", "prometheus")
	testkit.Program(t, "prometheus", "prometheus")
	c, token := startCluster(t)
	p := startPrometheus(t, c.Peers, token)
	ctx, cancel := context.WithCancel(t.Context())
	var loading sync.WaitGroup
	loading.Go(func() {
		if err := load(ctx, c.Peers); err != nil {
			t.Error(err)
		}
	})
	stop := func() { cancel(); loading.Wait() }
	defer stop()

	var expressions []string
	for _, a := range alerts(t) {
		expressions = append(expressions, a.Expr)
	}
	for _, queries := range panels(t) {
		expressions = append(expressions, queries...)
		for _, e := range queries {
			p.await(t, e, 1)
		}
	}
	for _, s := range selectors(expressions...) {
		p.await(t, s, 1)
	}
	for _, positive := range []string{
		`up{job="underlay"}`, "underlay_gc_runs_total", "underlay_gc_freed_bytes_total",
		`underlay_state_operations_total{outcome="committed"}`,
		`underlay_http_requests_total{api="rest",handler="/backup",code="2xx"}`,
		"underlay_pinset_pins + underlay_raft_applied_index", "underlay_blocks_bytes",
	} {
		if n := p.await(t, positive+" > 0", len(c.Peers)); n != len(c.Peers) {
			t.Errorf("got %d series of %s > 0, want one for each peer", n, positive)
		}
	}
	stop()
	good, broken, err := p.brokenRules()
	if good != len(alerts(t)) || len(broken) > 0 || err != nil {
		t.Errorf("got %d working alerts, want %d; broken: %v; %v", good, len(alerts(t)), broken, err)
	}
	for _, peer := range c.Peers {
		checkOutput(t, peer)
	}
	checkWithoutLeader(t, c)
}

// checkOutput checks that a peer's metrics pass Prometheus's linter, are not too many, and are not
// on the gateway.
func checkOutput(t *testing.T, p *itest.Peer) {
	t.Helper()
	out, err := p.Do(http.MethodGet, p.API+"/metrics")
	if err != nil {
		t.Fatal(err)
	}
	lint := exec.Command(testkit.Program(t, "promtool", "prometheus"), "check", "metrics")
	lint.Stdin = bytes.NewReader(out)
	if problems, err := lint.CombinedOutput(); err != nil || len(problems) > 0 {
		t.Errorf("promtool check metrics of %s: %v\n%s", p.Name, err, problems)
	}
	series := 0
	for line := range bytes.Lines(out) {
		if line[0] != '#' {
			series++
		}
	}
	t.Logf("%s has %d series in %d KiB", p.Name, series, len(out)>>10)
	if bytes.Contains(out, []byte("bafk")) {
		t.Errorf("the metrics of %s contain a CID, so their number grows with the content", p.Name)
	}
	if series > 5000 {
		t.Errorf("%s has %d series, want at most 5000", p.Name, series)
	}
	for _, path := range []string{"/metrics", "/metrics/history", "/debug/metrics/prometheus"} {
		if got, err := p.Fetch(path); err == nil || bytes.Contains(got, []byte("underlay_")) {
			t.Errorf("read %s through the gateway: got %q, want an error without metrics", path, got)
		}
	}
}

// checkWithoutLeader kills two of three peers. The last one must still accept the metrics token,
// and its metrics must show the missing leader.
func checkWithoutLeader(t *testing.T, c *itest.Cluster) {
	t.Helper()
	left, others := c.Peers[0], c.Peers[1:]
	c.KillAll(others...)
	itest.Eventually(t, time.Minute, func() error {
		req, err := http.NewRequest(http.MethodGet, left.API+"/metrics", nil)
		if err != nil {
			return err
		}
		req.Header.Set("Authorization", "Bearer "+metricsToken)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var out bytes.Buffer
		if _, err := out.ReadFrom(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%s, %w", resp.Status, err)
		}
		for _, line := range []string{"underlay_raft_has_leader 0", `underlay_ready{listener="api"} 0`,
			`underlay_members{state="unreachable"} 2`} {
			if !strings.Contains(out.String(), line+"\n") {
				return fmt.Errorf("the metrics of %s lack the line %q", left.Name, line)
			}
		}
		return nil
	})
	for _, p := range others {
		c.Restart(p)
	}
	c.AwaitReady(c.Peers...)
}
