package metrics

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/internal/loops"
)

// This file keeps a few metrics for an hour, for users of a peer without a Prometheus server.
//
// Memory is bounded, however long the peer runs. The history is lost when the process exits.

const (
	// SampleInterval is the time between two samples.
	SampleInterval = 10 * time.Second
	// maxSamples is the number of samples in an hour.
	maxSamples = int(time.Hour / SampleInterval)
)

// Hour is the whole history.
type Hour struct {
	Interval float64  `json:"interval"` // seconds
	Lines    []Line   `json:"lines"`
	Samples  []Sample `json:"samples"` // the oldest first
}

// Sample has the values of all lines at one time.
type Sample struct {
	At     int64      `json:"at"`     // seconds since 1970
	Values []*float64 `json:"values"` // in the order of the lines; nil: no value
}

// History samples a registry. It is safe for concurrent use.
type History struct {
	from  prometheus.Gatherer
	lines []Line

	mu      sync.Mutex
	samples []Sample // the oldest first
	last    reading  // reading of the newest sample
}

// NewHistory returns a history of the given lines. It has no samples before Serve.
func NewHistory(from prometheus.Gatherer, lines ...Line) *History {
	return &History{from: from, lines: lines, samples: make([]Sample, 0, maxSamples)}
}

// Serve takes a sample now and at every interval, until ctx ends.
func (h *History) Serve(ctx context.Context) error {
	tick := time.NewTicker(SampleInterval)
	defer tick.Stop()
	ctx, loop := loops.Start(ctx, "sample the metrics", loops.Quick)
	defer loop.Stop()
	loop.Begin()
	for ok := true; ok; ok = loop.Await(ctx, tick.C, nil) {
		h.sample(time.Now())
	}
	return nil
}

// Hour returns the whole history. The caller must not change its values.
func (h *History) Hour() Hour {
	h.mu.Lock()
	defer h.mu.Unlock()
	return Hour{SampleInterval.Seconds(), h.lines, slices.Clone(h.samples)}
}

// ServeHTTP responds with the whole history in JSON.
func (h *History) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(h.Hour()) // fails only if the client has disconnected
}

func (h *History) sample(at time.Time) {
	families, _ := h.from.Gather() // metrics that failed have no value
	now := read(at, h.lines, families)
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.samples) == maxSamples {
		h.samples = slices.Delete(h.samples, 0, 1)
	}
	h.samples = append(h.samples, Sample{At: at.Unix(), Values: now.since(h.last, h.lines)})
	h.last = now
}
