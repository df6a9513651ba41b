package bench

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/itest"
)

const (
	scrapeInterval  = time.Second     // Prometheus scrapes every 15 s by default
	windowLength    = 2 * time.Second // has many garbage collections of each peer
	scrapesMeasured = 200             // of each peer, without other load
)

// observationMode is a way to observe the peers.
type observationMode struct {
	name    string
	scraped bool
	traced  int64 // traces one request of this many; 0: none
}

// waysToObserve returns the compared ways. The first is the baseline.
func waysToObserve() []observationMode {
	return []observationMode{
		{name: "not at all"},
		{name: fmt.Sprintf("metrics read every %s", scrapeInterval), scraped: true},
		{name: "one request in 100 traced", traced: 100},
		{name: "every request traced", traced: 1},
	}
}

// BenchmarkObserve measures the cost of metrics and traces while clients write without a pause. The
// way to observe changes every windowLength in random order, so that slow changes of the machine
// affect all ways alike.
func BenchmarkObserve(b *testing.B) {
	rounds := intSetting(b, roundsVariable, 100)
	loadPlugins(b)
	b.Setenv("OTEL_TRACES_EXPORTER", "otlp")
	b.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", itest.StartCollector(b).URL)
	b.Setenv("OTEL_TRACES_SAMPLER", "parentbased_always_off") // the client chooses the traced requests
	// In ms; sends traces within their window.
	b.Setenv("OTEL_BSP_SCHEDULE_DELAY", "200")
	for range b.N {
		s := startOurs(b, inlineCIDs(1000))
		client := &tracingTransport{RoundTripper: s.client.Transport}
		s.client.Transport = client
		w := startWrites(b, s)
		w.window(b, client, observationMode{}) // warms the caches
		ways := waysToObserve()
		used := make([][]usage, len(ways)) // by way and round
		for range rounds {
			for _, way := range rand.Perm(len(ways)) {
				used[way] = append(used[way], w.window(b, client, ways[way]))
			}
		}
		w.stop()
		printObserved(ways, used, scrapeCPU(b, s))
	}
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
}

// printObserved prints the processor time of a write for each way, and that of a scrape.
func printObserved(ways []observationMode, used [][]usage, scrape time.Duration) {
	fmt.Printf("\n### Observed, %d rounds\n\n| how | CPU ms a write, all peers | difference "+
		"|\n|---|---|---|\n", len(used[0]))
	alone := each(used[0], usage.perWrite)
	for way, o := range ways {
		cpu := each(used[way], usage.perWrite)
		percent, deviation := difference(alone, cpu)
		fmt.Printf("| %s | %.3f | %+.2f %% ± %.2f |\n", o.name, mean(cpu), percent, deviation)
	}
	second := mean(each(used[0], usage.perSecond))
	fmt.Printf("\nA scrape of all peers takes %.1f ms of CPU. Under this load the peers take %.0f ms "+
		"a second; scrapes are %.2f %% of that.\n\n",
		milliseconds(scrape), second, 100*milliseconds(scrape)/scrapeInterval.Seconds()/second)
}

// usage has the figures of all peers in a window.
type usage struct {
	cpu, took time.Duration
	writes    int64 // acknowledged
}

func (u usage) perWrite() float64  { return milliseconds(u.cpu) / float64(u.writes) }
func (u usage) perSecond() float64 { return milliseconds(u.cpu) / u.took.Seconds() }

func each[T any](from []T, f func(T) float64) []float64 {
	out := make([]float64, len(from))
	for i, v := range from {
		out[i] = f(v)
	}
	return out
}

func mean(values []float64) (m float64) {
	for _, v := range values {
		m += v / float64(len(values))
	}
	return m
}

// difference returns the mean difference between the values of the same rounds, in percent of the
// mean of from, and its standard error. It does not divide round by round, because noise in the
// divisor would make the mean too large.
func difference(from, to []float64) (percent, deviation float64) {
	base := mean(from)
	var more []float64
	for i := range from {
		more = append(more, 100*(to[i]-from[i])/base)
	}
	percent = mean(more)
	var squares float64
	for _, v := range more {
		squares += (v - percent) * (v - percent)
	}
	n := float64(len(more))
	return percent, math.Sqrt(squares / max(n-1, 1) / n)
}

// tracingTransport requests a trace for one request of every many.
type tracingTransport struct {
	http.RoundTripper
	every, sent atomic.Int64
}

// RoundTrip implements http.RoundTripper.
func (t *tracingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if every := t.every.Load(); every > 0 && t.sent.Add(1)%every == 0 {
		r = r.Clone(r.Context())
		r.Header.Set("Traceparent", fmt.Sprintf("00-%032x-%016x-01", t.sent.Load(), 1))
	}
	return t.RoundTripper.RoundTrip(r)
}

// pinLoad are clients that pin and unpin until they are stopped.
type pinLoad struct {
	side *side
	done atomic.Int64 // acknowledged
	stop func()
}

// startWrites starts 64 clients. Each has its own blocks, which all hosts store. It keeps half of
// them pinned, so that the nodes have time to pin them too.
func startWrites(b *testing.B, s *side) *pinLoad {
	b.Helper()
	const clients, blocks = 64, 64
	l := &pinLoad{side: s}
	cids := s.importBlocks(b, clients*blocks)
	ctx, cancel := context.WithCancel(b.Context())
	var g errgroup.Group
	for client := range clients {
		own := cids[client*blocks:][:blocks]
		g.Go(func() error { return l.write(ctx, client, own) })
	}
	l.stop = sync.OnceFunc(func() {
		cancel()
		if err := g.Wait(); err != nil {
			b.Error(err)
		}
	})
	b.Cleanup(l.stop)
	return l
}

// write runs a client, which uses the hosts in turn.
func (l *pinLoad) write(ctx context.Context, client int, own []string) error {
	for n := 0; ctx.Err() == nil; n++ {
		host := (client + n) % len(l.side.hosts)
		if err := l.side.pin(host, own[n%len(own)]); err != nil {
			return err
		}
		l.done.Add(1)
		if n < len(own)/2 {
			continue
		}
		if err := l.side.unpin(host, own[(n+len(own)/2)%len(own)]); err != nil {
			return err
		}
		l.done.Add(1)
	}
	return nil
}

// window measures the peers for windowLength while they are observed in this way.
func (l *pinLoad) window(b *testing.B, client *tracingTransport, how observationMode) usage {
	b.Helper()
	client.every.Store(how.traced)
	ctx, cancel := context.WithTimeout(b.Context(), windowLength)
	defer cancel()
	before, written := l.side.mark(b), l.done.Load()
	var scrapers sync.WaitGroup
	if how.scraped {
		for _, h := range l.side.hosts {
			scrapers.Go(func() { scrape(ctx, b, h.rpc+"/metrics") })
		}
	}
	<-ctx.Done()
	scrapers.Wait()
	after := l.side.mark(b)
	u := usage{cpu: after.cpu - before.cpu, took: after.at.Sub(before.at),
		writes: l.done.Load() - written}
	if u.writes == 0 {
		b.Fatalf("measure %q: no write was acknowledged within %s", how.name, windowLength)
	}
	return u
}

// scrapeCPU returns the processor time of a scrape of all peers.
func scrapeCPU(b *testing.B, s *side) time.Duration {
	b.Helper()
	began := s.mark(b)
	for range scrapesMeasured {
		for _, h := range s.hosts {
			if _, err := s.request(http.MethodGet, h.rpc+"/metrics"); err != nil {
				b.Fatal(err)
			}
		}
	}
	return (s.mark(b).cpu - began.cpu) / scrapesMeasured
}

// scrape reads the metrics at each interval until ctx ends.
func scrape(ctx context.Context, b *testing.B, url string) {
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	tick := time.NewTicker(scrapeInterval)
	defer tick.Stop()
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			b.Error(err)
			return
		}
		resp, err := client.Do(req)
		if ctx.Err() != nil {
			return
		}
		if err != nil || resp.StatusCode != http.StatusOK {
			b.Errorf("scrape %s: %v, %v", url, resp, err)
			return
		}
		_, _ = io.Copy(io.Discard, resp.Body) // after an error, the next scrape fails too
		resp.Body.Close()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
