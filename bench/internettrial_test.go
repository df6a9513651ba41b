package bench

import (
	"bytes"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/relaytest"
)

// trial is one measurement of BenchmarkInternet. An empty fetcher gets content from a source
// through a relay.
type trial struct {
	b       *testing.B
	cell    internetCell
	row     internetRow
	content randomContent
	root    string

	outside         *outsideNode
	source, fetcher *side
	relay           *relaytest.Relay
	pids            []int // of the measured program

	needed int64 // the source must send at least these bytes; all files, unless the work lowers it
	result trialResult
}

type trialResult struct {
	took          time.Duration
	sent, dagSize int64
}

// provide makes a side the source of the content.
func (t *trial) provide(b *testing.B, s *side) {
	t.source = s
	t.root, t.result.dagSize = t.content.addTo(b, s)
}

func (t *trial) run() trialResult {
	t.startNodes()
	t.warmUp()
	t.needed = t.content.size
	t.row.work(t)
	if t.result.sent < t.needed {
		t.b.Fatalf("the relay carried %d bytes, want at least %d: the content was not cold, "+
			"or took another way", t.result.sent, t.needed)
	}
	return t.result
}

// warmUp makes every host fetch a block, so that connections and streams are open.
func (t *trial) warmUp() {
	block, err := t.source.add(t.source.hosts[0].rpc, bytes.NewReader(testkit.RandomBytes(100)),
		"pin=false")
	testkit.Must(t.b, err)
	for i := range t.fetcher.hosts {
		t.command(t.fetcher, i, "cat?timeout=1m&arg="+block)
	}
	if len(t.fetcher.hosts) > 1 {
		testkit.Must(t.b, t.fetcher.pin(0, block))
		t.awaitHolders(block)
		for _, h := range t.fetcher.hosts { // a new member first knows only the leader
			testkit.Eventually(t.b, settleLimit, "the members are connected", func() bool {
				return bytes.Contains(t.body(t.fetcher.client.Get(h.api+"/metrics")),
					[]byte(`underlay_members{state="unreachable"} 0`))
			})
		}
	}
	syscall.Sync()
}

// timed measures the work. The bytes include late duplicates and unused read-ahead.
func (t *trial) timed(work func()) {
	sent, cpu, began := t.sent(), cpuTime(t.b, t.pids), time.Now()
	work()
	t.result.took = time.Since(began)
	t.b.ReportMetric((cpuTime(t.b, t.pids) - cpu).Seconds(), "CPU-s")
	t.b.ReportMetric(memory(t.b, t.pids), "PSS-MiB")
	for quiet := false; !quiet; {
		before := t.sent()
		syncs.Sleep(t.b.Context(), 2*t.cell.roundTrip+50*time.Millisecond)
		quiet = t.sent()-before < smallFileSize // heartbeats go on
	}
	t.result.sent = t.sent() - sent
	t.b.ReportMetric(t.result.took.Seconds(), "s")
	t.b.ReportMetric(float64(t.result.sent)/(1<<20), "sent-MiB")
	t.b.ReportMetric(0, "ns/op") // hides a meaningless figure
}

// sent returns the bytes that the source has sent so far. Between members it counts both
// directions, because either one may have dialled.
func (t *trial) sent() int64 {
	toServers, fromServers := t.relay.Bytes()
	switch t.row.network {
	case outsideFetches:
		return toServers
	case distantMembers:
		return toServers + fromServers
	default:
		return fromServers
	}
}

// awaitHolders waits until every peer holds a pin. Shorter pauses would take processor time from
// the peers, and longer ones would blur the times without delay.
func (t *trial) awaitHolders(root string) {
	for host, began := 0, time.Now(); host < len(t.fetcher.hosts); {
		switch err := t.fetcher.settled(host, "pinned", root); {
		case err == nil:
			host++
		case time.Since(began) > settleLimit:
			t.b.Fatal(err)
		default:
			syncs.Sleep(t.b.Context(), 20*time.Millisecond)
		}
	}
}

// command returns the response to a command of the RPC API with its query.
func (t *trial) command(s *side, host int, command string) []byte {
	return t.body(s.client.Post(s.hosts[host].rpc+"/api/v0/"+command, "", nil))
}

// body reads a response. An error, even one in the trailer, ends the trial.
func (t *trial) body(resp *http.Response, err error) []byte {
	testkit.Must(t.b, err)
	body, err := itest.ReadResponse(resp)
	testkit.Must(t.b, err)
	return body
}
