package itest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// awaitStatus waits until the status through the first peer has all the texts.
func (c *Cluster) awaitStatus(texts ...string) {
	c.t.Helper()
	u := newUser(c.t)
	Eventually(c.t, time.Minute, func() (err error) {
		out := u.run("", "--api", c.Peers[0].API, "status")
		for _, text := range texts {
			err = errors.Join(err, contains(out.stdout+out.stderr, text))
		}
		return err
	})
}

// awaitCaution waits until the first peer has this caution. That can take half a minute, even on an
// idle machine.
func (c *Cluster) awaitCaution(want string) {
	c.t.Helper()
	Eventually(c.t, 3*time.Minute, func() error {
		s, err := c.Peers[0].consensus()
		if err == nil && s.Caution != want {
			return fmt.Errorf("the caution is %q, want %q", s.Caution, want)
		}
		return err
	})
}

// The status, the caution and the metrics follow the copies and the drains, and a frozen member
// counts as down everywhere.
func TestStatusFollowsCopies(t *testing.T) {
	t.Parallel()
	c := Start(t, "--copies", "2")
	first, second, third := c.Peers[0], c.Peers[1], c.Peers[2]
	c.expectWarningOfAdds()
	c.addOn([]byte("on two peers"), second, third)
	c.awaitStatus("1: 1 held", "1 peer may be lost right now", "with 2 copies")
	c.awaitCaution("")
	c.expectMetricOnLeader("underlay_peers_may_lose 1\n")

	nowhere := "/pins/" + testkit.RawBlock(multihash.SHA2_256, []byte("nowhere")).Cid().String()
	c.must(first.Do(http.MethodPost, nowhere))
	c.awaitStatus("2: 1 held, 1 in progress", "1 peer may be lost right now")
	c.must(first.Do(http.MethodDelete, nowhere))

	single := c.addOn([]byte("on one peer"), second)
	c.awaitStatus("no peer may be lost right now", "losing 2 can stop writes, losing 1 can destroy")
	c.awaitCaution("") // no wait would give it a second copy
	c.must(first.Do(http.MethodDelete, "/pins/"+single))
	c.Unpinned(single)

	c.Pause(third)
	c.awaitStatus("peer3 is down", "no peer may be lost right now", "losing 1 can stop writes and")
	c.awaitCaution("do not replace another disk yet: no peer but peer2 has a copy of 1 pin")
	first.expectSilent(t)
	c.Resume(third)
	c.awaitStatus("1 peer may be lost right now")

	for _, p := range []*Peer{first, third} {
		c.must(first.Do(http.MethodPost, "/peers/"+p.ID+"/drain"))
	}
	c.awaitStatus("The drain of peer3 cannot finish: too few other peers", "peer3 is draining, 1 pin")
	c.expectMetricOnLeader(`underlay_cluster_alerts{kind="drain"} 1`)
	c.must(first.Do(http.MethodDelete, "/peers/"+first.ID+"/drain"))
	c.awaitStatus("peer3 is drained")
}

// expectWarningOfAdds asks for as many copies as peers, and then for two again. Every view warns,
// and the signals for rolling updates stay as they are.
func (c *Cluster) expectWarningOfAdds() {
	const warning, margin = "the loss of one peer stops adds", "losing 1 can stop adds"
	u, p := newUser(c.t), c.Peers[0]
	c.awaitStatus("1 peer may be lost right now")
	c.must(nil, contains(u.run("", "--api", p.API, "copies", "3").stderr, warning))
	c.awaitStatus(warning, margin)
	page, err := p.Do(http.MethodGet, p.API+"/ui/")
	c.must(nil, errors.Join(err, contains(string(page), warning), contains(string(page), margin)))
	c.awaitCaution("")
	c.expectMetricOnLeader("underlay_peers_may_lose 1\n")
	u.must("--api", p.API, "copies", "2")
}

func (c *Cluster) expectMetricOnLeader(line string) {
	c.t.Helper()
	Eventually(c.t, time.Minute, func() error {
		leader := c.Leader()
		if _, err := leader.Do(http.MethodGet, "/overview"); err != nil { // sooner than its leader task
			return err
		}
		page, err := leader.Do(http.MethodGet, leader.API+"/metrics")
		if err != nil {
			return err
		}
		return contains(string(page), line)
	})
}

// expectSilent waits until no listing waits for a frozen member, although it is still connected.
func (p *Peer) expectSilent(t testing.TB) {
	for _, path := range []string{"/overview", "/peers", "/pins"} {
		Eventually(t, time.Minute, func() error {
			body, err := p.Do(http.MethodGet, path)
			if err != nil {
				return err
			}
			// Under load the connection may have timed out by now.
			if contains(string(body), "no usable connection") == nil {
				return nil
			}
			return contains(string(body), "has not answered for some seconds")
		})
	}
}

// BenchmarkStatus measures the command with many pins of two copies, also while a peer is frozen.
func BenchmarkStatus(b *testing.B) {
	pins, rounds := testkit.EnvInt(b, "BENCH_PINS", 10_000), testkit.EnvInt(b, "BENCH_ROUNDS", 9)
	c := Start(b, "--copies", "2")
	// Without running peers, the final check of the cluster, which would take very long, is skipped.
	b.Cleanup(func() { c.KillAll(c.Peers...) })
	began, n := time.Now(), 0
	err := c.Peers[0].PinMany(func() (string, bool) {
		n++
		return fmt.Sprintf(`{"cid": %q}`, InlineCID(fmt.Sprint("benchmark ", n))), n <= pins
	})
	if err != nil {
		b.Fatal(err)
	}
	c.awaitCounts(func(o api.Overview) bool { return o.Counts.Held == pins })
	b.ReportMetric(time.Since(began).Seconds(), "s-set-up")
	b.ReportMetric(c.timeStatus(rounds, pins), "ms-status")
	c.Pause(c.Peers[2])
	c.awaitCounts(func(o api.Overview) bool { return o.Leader != "" && o.Answering() == 2 })
	c.Peers[0].expectSilent(b)
	b.ReportMetric(c.timeStatus(rounds, pins), "ms-status-with-a-frozen-peer")
	b.ReportMetric(0, "ns/op") // meaningless here
}

// awaitCounts waits until the overview has current counts, and passes a check.
func (c *Cluster) awaitCounts(check func(api.Overview) bool) {
	Eventually(c.t, time.Hour, func() error {
		var o api.Overview
		if err := c.Peers[0].get("/overview", &o); err != nil {
			return err
		}
		if o.Counts == nil || !o.Counts.AsOf.IsZero() || !check(o) {
			return fmt.Errorf("the counts are %+v", o.Counts)
		}
		return nil
	})
}

// timeStatus returns the median time of the command in milliseconds. The peer's caches have expired
// in each round.
func (c *Cluster) timeStatus(rounds, pins int) float64 {
	u := newUser(c.t)
	var times []float64
	for range rounds {
		time.Sleep(1100 * time.Millisecond)
		began := time.Now()
		out := u.must("--api", c.Peers[0].API, "status", "--json")
		times = append(times, 1000*time.Since(began).Seconds())
		var status struct{ Pins api.PinCounts }
		if err := json.Unmarshal([]byte(out), &status); err != nil || status.Pins.Held != pins {
			c.t.Fatalf("%s: %v", out, err)
		}
	}
	slices.Sort(times)
	return times[len(times)/2]
}
