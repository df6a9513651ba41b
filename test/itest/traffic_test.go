package itest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// byteCounter counts the bytes that are written to it.
type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) Write(b []byte) (int, error) {
	c.Add(int64(len(b)))
	return len(b), nil
}

// downloadInCrowd lets a hundred clients download a URL until it is refused or unreachable. It
// calls meanwhile once the counter has grown by a number of bytes.
func downloadInCrowd(t *testing.T, url string, received *byteCounter, after int64,
	meanwhile func()) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	goal := received.Load() + after
	var clients sync.WaitGroup
	for range 100 {
		clients.Go(func() {
			for received.Load() < 1e8 { // ends the test of a peer without a limit
				res, err := client.Get(url)
				if err != nil {
					return
				}
				if res.StatusCode == http.StatusOK {
					_, _ = io.Copy(received, res.Body) // many are aborted
				}
				if res.Body.Close(); res.StatusCode != http.StatusOK {
					return
				}
			}
		})
	}
	defer clients.Wait()
	testkit.Await(t, "downloads", func() bool { return received.Load() >= goal })
	meanwhile()
}

func (s *site) traffic(p *Peer) (all api.Traffic) {
	s.t.Helper()
	testkit.Must(s.t, json.Unmarshal([]byte(s.user(p).must("traffic", "--json")), &all))
	return all
}

func (s *site) expectStatus(url string, want int) {
	s.t.Helper()
	if got, err := s.Peers[0].Try(http.MethodGet, url, ""); got != want {
		s.t.Errorf("%s: status %d, want %d: %v", url, got, want, err)
	}
}

// A hundred clients cannot overrun the allowance, also across crashes. A key gets the last fifth,
// and the peer stays healthy at zero.
func TestAllowanceOfTraffic(t *testing.T) {
	t.Parallel()
	const capacity = 10_000_000
	s := newSite(t, 1)
	s.configure("traffic", "monthly", "100MB")
	s.found(1)
	p, began := s.Peers[0], time.Now()
	u := s.user(p)
	root := s.add(p, testkit.Noise(1, 10_000), "")
	file := p.Gateway + "/ipfs/" + root
	keyed := file + "?gatewayKey=" + newGatewayKey(t, p, "shop")
	u.says("status", "Traffic peer1 has 10 MB of 10 MB left")
	var received byteCounter
	expectReceived := func(least, most float64) {
		t.Helper()
		refill := 10 * capacity * time.Since(began).Hours() / (30 * 24)
		if got := float64(received.Load()); got < least*capacity || got > most*capacity+refill {
			t.Fatalf("the clients have received %.0f bytes, want %v to %v of %d", got, least, most,
				capacity)
		}
	}
	for _, after := range []int64{capacity / 10, 1} {
		downloadInCrowd(t, file, &received, after, func() { s.Kill(p) })
		s.RestartReady(p)
		if s.traffic(p).Peers[0].Limits.Allowance.State == api.AllowanceKeysOnly {
			break // the clients were faster than the kill
		}
	}
	downloadInCrowd(t, file, &received, 0, func() {})
	expectReceived(0.3, 0.8) // a crash loses the responses that the peer has counted but not sent
	s.Kill(p)
	s.RestartReady(p)
	s.expectStatus(file, http.StatusTooManyRequests)
	u.says("status", "only for keys", "peer1 refuses requests without a key")

	withoutKey := float64(received.Load()) / capacity
	downloadInCrowd(t, keyed, &received, 0, func() {})
	expectReceived(withoutKey+0.13, 1) // the headers count too
	s.expectStatus(keyed, http.StatusTooManyRequests)
	for _, url := range []string{p.Gateway + "/healthz", p.Gateway + "/readyz", p.API + "/readyz",
		p.Gateway + "/ipfs/bafkqaaa", p.REST + "/overview"} {
		s.expectStatus(url, http.StatusOK)
	}
	s.must(p.RPC("cat", root))
	u.says("traffic", ", spent; it refills by 3.33 MB a day", "shop", "127.0.0.1", root)
	s.expectMetricOnLeader("underlay_traffic_allowance_capacity_bytes 1e+07")
	Eventually(t, time.Minute, func() error {
		page, err := p.Do(http.MethodGet, p.API+"/ui/")
		return cmp.Or(err, contains(string(page), "of 10 MB left, spent."))
	})
	if state, err := p.Do(http.MethodGet, "/health/consensus"); err != nil ||
		strings.Contains(string(state), "traffic") {
		t.Errorf("the caution depends on the allowance: %s, %v", state, err)
	}

	reload(t, p, "traffic.monthly", func(all map[string]any) {
		set(all, "traffic", "monthly", "140MB")
	})
	s.expectStatus(file, http.StatusOK)
	Eventually(t, time.Minute, func() error { return contains(u.must("status"), "peer1 is low") })
	reload(t, p, "traffic.monthly", func(all map[string]any) { set(all, "traffic", "monthly", "") })
	u.says("traffic", "nothing is counted")
	Eventually(t, time.Minute, func() error {
		if out := u.must("status"); strings.Contains(strings.ToLower(out), "traffic ") {
			return fmt.Errorf("the status shows an allowance:\n%s", out)
		}
		return nil
	})
}

// The rate slows down only outsiders, and a page loads beside their downloads. The report includes
// members that are down.
func TestRateOfTraffic(t *testing.T) {
	t.Parallel()
	const rate = 100_000
	s := newSite(t, 3)
	for _, p := range s.machines[:2] {
		changeSettings(t, p, func(all map[string]any) { set(all, "traffic", "rate", "100kB/s") })
	}
	s.configure("gateway", "max_read_pause", "1s")
	s.found(3)
	p, other := s.Peers[0], s.Peers[1]
	large := s.add(p, testkit.Noise(1, 8<<20), "")
	page := s.add(p, testkit.Noise(2, rate), "")
	s.must(p.RPC("cat", large))
	_, _, err := p.callNode(other.Name, "cat", large)
	testkit.Must(t, err)
	s.must(p.Do(http.MethodGet, "/backup"))
	for _, member := range s.traffic(p).Peers[:2] {
		if member.Limits.Rate != rate || member.Limits.Sent > 0 {
			t.Errorf("%s has counted members or private APIs: %+v", member.Name, member)
		}
	}

	began := time.Now()
	var received byteCounter
	var downloads sync.WaitGroup
	defer downloads.Wait()
	for range 20 { // each gets less than gateway.min_send_rate
		res, err := http.Get(p.Gateway + "/ipfs/" + large)
		testkit.Must(t, err)
		defer res.Body.Close()
		downloads.Go(func() {
			if _, err := io.Copy(&received, res.Body); err == nil || err == io.ErrUnexpectedEOF {
				t.Errorf("a download has ended before its client: %v", err)
			}
		})
	}
	s.must(p.Fetch("/ipfs/" + page))
	testkit.Await(t, "downloads", func() bool { return received.Load() > 2*rate })
	if got := received.Load() + rate; float64(got) > rate*(time.Since(began).Seconds()+0.3) {
		t.Errorf("%d bytes in %s", got, time.Since(began))
	}

	s.Kill(other)
	s.user(p).says("traffic", "100 kB/s", page, "cannot be reached")
	s.RestartReady(other)
}
