package hot

import (
	"fmt"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// figures count the cache's hits, misses and evictions.
type figures struct {
	answerHits, answerMisses, evictedAnswers atomic.Uint64
	nodeHits, nodeMisses, evictedNodes       atomic.Uint64
}

// Show registers the metrics of this cache, replacing an earlier cache's. The label kind
// distinguishes answers and nodes.
func (c *Cache) Show(to prometheus.Registerer) error {
	counter := func(name, kind, help string, n *atomic.Uint64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{
			Namespace: "underlay", Subsystem: "gateway_cache", Name: name, Help: help,
			ConstLabels: prometheus.Labels{"kind": kind},
		}, func() float64 { return float64(n.Load()) })
	}
	gauge := func(name, kind, help string, of func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Namespace: "underlay", Subsystem: "gateway_cache", Name: name, Help: help,
			ConstLabels: prometheus.Labels{"kind": kind},
		}, of)
	}
	const hits, misses, evictions = "Cache hits.", "Cache misses.", "Entries evicted to make room."
	const bytes, entries = "Memory in use.", "Approximate number of entries."
	f := &c.figures
	for _, m := range []prometheus.Collector{
		counter("hits_total", "answers", hits, &f.answerHits),
		counter("hits_total", "nodes", hits, &f.nodeHits),
		counter("misses_total", "answers", misses, &f.answerMisses),
		counter("misses_total", "nodes", misses, &f.nodeMisses),
		counter("evictions_total", "answers", evictions, &f.evictedAnswers),
		counter("evictions_total", "nodes", evictions, &f.evictedNodes),
		gauge("bytes", "answers", bytes, func() float64 { return float64(c.answers.WeightedSize()) }),
		gauge("bytes", "nodes", bytes, func() float64 { return float64(c.nodes.WeightedSize()) }),
		gauge("entries", "answers", entries, func() float64 {
			return float64(c.answers.EstimatedSize())
		}),
		gauge("entries", "nodes", entries, func() float64 { return float64(c.nodes.EstimatedSize()) }),
	} {
		to.Unregister(m) // one of the same name
		if err := to.Register(m); err != nil {
			return fmt.Errorf("register the metrics of the cache: %w", err)
		}
	}
	return nil
}
