package itest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// startVisitors starts n clients that request one page at each interval, over kept connections. A
// request that does not return the given content fails the test.
func startVisitors(t testing.TB, n int, every time.Duration, url string, want []byte) *clients {
	visitors, client := newClients(t, 0), newClient()
	t.Cleanup(func() {
		visitors.stop()
		visitors.expectNoFailures()
	})
	for i := range n {
		visitors.run(fmt.Sprint("visitor ", i), every, func(int) error {
			return visit(client, url, want)
		})
	}
	return visitors
}

func visit(client *http.Client, url string, want []byte) error {
	resp, err := client.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err == nil && (resp.StatusCode != http.StatusOK || !bytes.Equal(got, want)) {
		err = fmt.Errorf("status %s with %d bytes, want 200 with %d", resp.Status, len(got), len(want))
	}
	return err
}

// After SIGTERM a peer first reports to load balancers that it drains, and still answers requests
// for drain_delay. No visitor sees an error.
func TestStopBehindABalancer(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "drain_delay: 5s\n"))
	content := testkit.Noise(1, 4096)
	cid := c.add(c.Peers[0], content, "cid-version=1")
	var gateways []string
	for _, p := range c.Peers {
		gateways = append(gateways, p.Gateway)
	}
	b := startChecked(t, gateways, "/readyz", 200*time.Millisecond)
	v := startVisitors(t, 10, 100*time.Millisecond, b.URL+"/ipfs/"+cid, content)
	for _, p := range c.Peers[1:] { // at least one of them is a follower
		v.awaitSteps(100)
		c.signal(p, syscall.SIGTERM)
		began := time.Now()
		expectDraining(t, p, cid, content)
		c.awaitExit(p)
		took := time.Since(began)
		if took < 5*time.Second {
			t.Errorf("%s stopped after %s, want at least the 5 s of drain_delay", p.Name, took)
		}
		t.Logf("%s stopped after %s", p.Name, took.Round(time.Millisecond))
		v.awaitSteps(100)
		c.Restart(p)
		awaitReadyz(t, p)
		c.AwaitReady(p)
	}
	v.awaitSteps(100)
	v.stop()
}

// peers rm gives the pins of a running member to the others, and load balancers its drain_delay.
// No visitor sees an error.
func TestRemovalBehindABalancer(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "drain_delay: 4s\n"))
	leaving := c.Peers[2]
	content := testkit.Noise(2, 4096)
	cid := c.addOn(content, leaving)
	var gateways []string
	for _, p := range c.Peers {
		gateways = append(gateways, p.Gateway)
	}
	u := c.shell()
	c.Kill(c.Peers[1])
	if got := u.run("", "--api", c.Peers[0].API, "peers", "rm", leaving.Name); got.code == 0 {
		t.Fatalf("peers rm has left no majority: %+v", got)
	}
	if err := health(leaving); err != nil {
		t.Errorf("after a refused removal: %v", err)
	}
	c.RestartReady(c.Peers[1])
	b := startChecked(t, gateways, "/readyz", time.Second)
	v := startVisitors(t, 5, 20*time.Millisecond, b.URL+"/ipfs/"+cid, content)
	v.awaitSteps(50)
	u.must("--api", c.Peers[0].API, "peers", "rm", leaving.Name)
	c.StopRemoved(leaving)
	v.awaitSteps(50)
	v.stop()
	Eventually(t, time.Minute, func() error { return c.Peers[0].PinnedOn(cid, 1) })
}

// expectDraining checks that the peer is not ready, but answers requests.
func expectDraining(t *testing.T, p *Peer, cid string, content []byte) {
	t.Helper()
	for url, want := range map[string]int{
		p.Gateway + "/readyz": 503, p.REST + "/health": 503, p.API + "/health": 503,
		p.Gateway + "/healthz": 200,
		p.API + "/readyz":      503, p.REST + "/readyz": 503, p.PSA + "/readyz": 503,
		p.PSA + "/healthz": 200,
		p.REST + "/id":     200,
	} {
		Eventually(t, 4*time.Second, func() error {
			resp, err := p.http.Get(url)
			if err != nil {
				return err
			}
			if resp.StatusCode != want {
				err = fmt.Errorf("%s while draining: status %s, want %d", url, resp.Status, want)
			}
			return errors.Join(err, resp.Body.Close())
		})
	}
	if err := visit(p.http, p.Gateway+"/ipfs/"+cid, content); err != nil {
		t.Errorf("page from %s while draining: %v", p.Name, err)
	}
}

// awaitReadyz waits until a restarted peer is ready. Before that, /readyz must say that it starts.
func awaitReadyz(t *testing.T, p *Peer) {
	t.Helper()
	starting := 0
	Eventually(t, time.Minute, func() error {
		resp, err := p.http.Get(p.Gateway + "/readyz")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		reason, err := io.ReadAll(resp.Body)
		switch {
		case err != nil:
			return err
		case resp.StatusCode == http.StatusServiceUnavailable &&
			bytes.HasPrefix(reason, []byte("starting")):
			starting++
			return fmt.Errorf("%s is still starting", p.Name)
		case resp.StatusCode != http.StatusOK:
			t.Errorf("/readyz of %s: %s %q, want 200", p.Name, resp.Status, reason)
		}
		return nil
	})
	if starting == 0 {
		t.Errorf("/readyz of %s never answered that it was starting", p.Name)
	}
}
