package bench

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// pinMeasurements have numbers of pins that take some seconds on either side.
func pinMeasurements() []measurement {
	pins := func(clients, onStock, onOurs int) measurement {
		return func(b *testing.B, s *side, t *table) { measurePins(b, s, t, clients, onStock, onOurs) }
	}
	reads := func(clients int) measurement {
		return func(b *testing.B, s *side, t *table) { measureReads(b, s, t, clients) }
	}
	return []measurement{pins(1, 300, 800), pins(16, 1000, 6000), pins(64, 1500, 12000), measureBulk,
		reads(1), reads(16)}
}

// measurePins pins blocks that every host has stored, one request a pin.
func measurePins(b *testing.B, s *side, t *table, clients, onStock, onOurs int) {
	b.Helper()
	cids := s.importBlocks(b, s.count(onStock, onOurs))
	began := s.mark(b)
	r := load(b, s, clients, cids, s.pin)
	done := awaitSettled(b, s, "pinned", cids)
	t.addLoad(s, fmt.Sprintf("pins, %d clients", clients), r, began, done)
	unpinAll(b, s, cids)
}

func unpinAll(b *testing.B, s *side, cids []string) {
	b.Helper()
	load(b, s, 16, cids, s.unpin)
	awaitSettled(b, s, "unpinned", cids)
}

// measureBulk pins through one host in a single request, which the stock side does not support.
func measureBulk(b *testing.B, s *side, t *table) {
	b.Helper()
	o, supported := s.control.(*ourCluster)
	if !supported {
		return
	}
	host, cids := rand.IntN(len(s.hosts)), inlineCIDs(bulkPins)
	began := time.Now()
	if err := o.bulk(host, "pin", cids); err != nil {
		b.Fatal(err)
	}
	t.add(s, "one bulk request: acknowledged per s", "%.0f", false,
		perSecond(len(cids), time.Since(began)))
	awaitSettled(b, s, "pinned", cids)
	if err := o.bulk(host, "unpin", cids); err != nil {
		b.Fatal(err)
	}
	awaitSettled(b, s, "unpinned", cids)
}

// measureReads pins through one host and reads the pin at once through the next. It repeats the
// reads when the cluster is idle.
func measureReads(b *testing.B, s *side, t *table, clients int) {
	b.Helper()
	const writes = 300
	cids := s.importBlocks(b, writes)
	seen := make(chan time.Duration, writes)
	load(b, s, clients, cids, func(host int, cid string) error {
		if err := s.pin(host, cid); err != nil {
			return err
		}
		began := time.Now()
		if s.sees((host+1)%len(s.hosts), cid) == nil {
			seen <- time.Since(began)
		}
		return nil
	})
	close(seen)
	var first []time.Duration
	for latency := range seen {
		first = append(first, latency)
	}
	slices.Sort(first)
	awaitSettled(b, s, "pinned", cids)
	idle := load(b, s, clients, cids, func(host int, cid string) error {
		return s.sees((host+1)%len(s.hosts), cid)
	})
	unpinAll(b, s, cids)
	what := fmt.Sprintf("reads on another peer, %d clients: ", clients)
	t.add(s, what+"% that see the write", "%.1f", false, 100*float64(len(first))/writes)
	t.add(s, what+"p50 ms", "%.2f", true, quantile(first, 0.5))
	t.add(s, what+"p50 ms when idle", "%.2f", true, quantile(idle.latencies, 0.5))
}
