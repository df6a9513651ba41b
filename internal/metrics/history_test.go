package metrics

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metered is a registry with one metric of each kind.
type metered struct {
	*prometheus.Registry
	gauge     prometheus.Gauge
	requests  *prometheus.CounterVec
	durations prometheus.Histogram
}

func newMetered() metered {
	m := metered{
		prometheus.NewRegistry(), prometheus.NewGauge(prometheus.GaugeOpts{Name: "queue"}),
		prometheus.NewCounterVec(prometheus.CounterOpts{Name: "requests_total"}, []string{"api", "code"}),
		prometheus.NewHistogram(prometheus.HistogramOpts{Name: "took_seconds"}),
	}
	m.MustRegister(m.gauge, m.requests, m.durations)
	return m
}

func (m metered) history() *History {
	return NewHistory(m,
		Line{Name: "queue", Kind: Value, Metric: "queue"},
		Line{Name: "requests", Kind: PerSecond, Metric: "requests_total",
			Labels: map[string]string{"api": "rpc"}},
		Line{Name: "took", Kind: Mean, Metric: "took_seconds"},
		Line{Name: "absent", Kind: Value, Metric: "absent"})
}

func TestSamplesAreValuesRatesAndMeans(t *testing.T) {
	m := newMetered()
	h := m.history()
	start := time.Unix(1000, 0)
	m.gauge.Set(3)
	m.requests.WithLabelValues("rpc", "2xx").Add(100)
	h.sample(start)
	m.gauge.Set(5)
	m.requests.WithLabelValues("rpc", "2xx").Add(40)
	m.requests.WithLabelValues("rpc", "5xx").Add(10) // both have the label
	m.requests.WithLabelValues("gateway", "2xx").Add(1000)
	m.durations.Observe(1)
	m.durations.Observe(2)
	h.sample(start.Add(SampleInterval))
	h.sample(start.Add(2 * SampleInterval))
	const want = `[{"at":1000,"values":[3,null,null,0]},{"at":1010,"values":[5,5,1.5,0]},` +
		`{"at":1020,"values":[5,0,null,0]}]`
	if got, err := json.Marshal(h.Hour().Samples); string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}

// The history has one hour, however long it runs.
func TestHistoryKeepsAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newMetered().history()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Hour+time.Second)
		defer cancel()
		if err := h.Serve(ctx); err != nil {
			t.Fatal(err)
		}
		got := h.Hour().Samples
		span := time.Duration(got[len(got)-1].At-got[0].At) * time.Second
		if len(got) != maxSamples || cap(h.samples) != maxSamples || span != time.Hour-SampleInterval {
			t.Errorf("%d samples in %d places over %s", len(got), cap(h.samples), span)
		}
	})
}

// A missing value is null in JSON.
func TestHistoryIsServedAsJSON(t *testing.T) {
	m := newMetered()
	h := m.history()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest("GET", "/metrics/history", nil))
	if want := `"samples":[]`; !strings.Contains(w.Body.String(), want) {
		t.Errorf("without samples: %s, want %s", w.Body, want)
	}
	m.gauge.Set(3)
	h.sample(time.Unix(1000, 0))
	w = httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest("GET", "/metrics/history", nil))
	for _, want := range []string{`{"interval":10,`, `{"name":"queue","kind":"value","unit":""}`,
		`"samples":[{"at":1000,"values":[3,null,null,0]}]`} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s, want %s", w.Body, want)
		}
	}
}
