package itest

import (
	"bytes"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/testkit"
)

// psaClients is the number of concurrent clients.
const psaClients = 16

// BenchmarkPSA creates requests in the pinning service through all peers in turn, and then lists
// them. There are 10,000, or BENCH_REQUESTS. Pins through the REST API are the reference.
func BenchmarkPSA(b *testing.B) {
	total := testkit.EnvInt(b, "BENCH_REQUESTS", 10_000)
	c := Start(b)
	measure := func(what string, total int, one func(p *Peer, n int) error) {
		began, before := time.Now(), c.cpu()
		requestMany(b, c, total, one)
		b.ReportMetric(float64(total)/time.Since(began).Seconds(), what+"/s")
		b.ReportMetric(float64((c.cpu()-before).Microseconds())/1000/float64(total), "cpu-ms/"+what)
	}
	measure("REST-pin", min(total, 5000), func(p *Peer, n int) error {
		_, err := p.Do(http.MethodPost, "/pins/"+InlineCID(fmt.Sprintf("pin %d", n)))
		return err
	})
	measure("create", total, func(p *Peer, n int) error {
		name := fmt.Sprintf("request %d", n)
		_, err := p.RequestPin(InlineCID(name), name)
		return err
	})
	p := c.Peers[0]
	began := time.Now()
	Eventually(b, 10*time.Minute, func() error {
		list, err := p.PinRequests("limit=1")
		if err == nil && list.Count != total {
			err = fmt.Errorf("%d requests are pinned, want %d", list.Count, total)
		}
		return err
	})
	b.ReportMetric(time.Since(began).Seconds(), "s-until-pinned")
	Eventually(b, 10*time.Minute, func() error { return settled(p) })
	b.ReportMetric(time.Since(began).Seconds(), "s-until-settled")
	for what, filters := range map[string][]string{
		"first-page":  {},
		"any-status":  {anyStatus},
		"by-name":     {"name=request 17"},
		"by-part":     {"name=EST 17", "match=ipartial"},
		"by-cid":      {"cid=" + InlineCID("request 17")},
		"by-meta":     {`meta={"no":"such"}`},
		"oldest-1000": {"limit=1000", "after=" + time.Now().Add(-time.Hour).Format(time.RFC3339)},
	} {
		began := time.Now()
		const rounds = 5
		for range rounds {
			if _, err := p.PinRequests(filters...); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(time.Since(began).Milliseconds())/rounds, "ms-"+what)
	}
}

// settled returns nil if all requests of a list have their final status.
func settled(p *Peer) error {
	list, err := p.PinRequests("limit=1000")
	for _, r := range list.Results {
		if len(r.Info) > 0 {
			return fmt.Errorf("request %s is not settled: %v", r.RequestID, r.Info)
		}
	}
	return err
}

// cpu returns the CPU time of all peers.
func (c *Cluster) cpu() (total time.Duration) {
	c.t.Helper()
	const tick = time.Second / 100 // unit of /proc/PID/stat
	for _, p := range c.Peers {
		raw := testkit.ReadFile(c.t, fmt.Sprintf("/proc/%d/stat", p.PID))
		fields := strings.Fields(string(raw[bytes.LastIndexByte(raw, ')')+1:]))
		for _, field := range fields[11:13] { // user and system time
			ticks, err := strconv.Atoi(field)
			if err != nil {
				c.t.Fatal(err)
			}
			total += time.Duration(ticks) * tick
		}
	}
	return total
}

// requestMany calls one for each number below total, with several clients at a time.
func requestMany(b *testing.B, c *Cluster, total int, one func(p *Peer, n int) error) {
	b.Helper()
	var next atomic.Int64
	var g errgroup.Group
	for client := range psaClients {
		p := c.Peers[client%len(c.Peers)]
		g.Go(func() error {
			for {
				n := next.Add(1) - 1
				if n >= int64(total) {
					return nil
				}
				if err := one(p, int(n)); err != nil {
					return err
				}
			}
		})
	}
	if err := g.Wait(); err != nil {
		b.Fatal(err)
	}
}
