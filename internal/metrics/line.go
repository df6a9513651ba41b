package metrics

import (
	"math"
	"time"

	dto "github.com/prometheus/client_model/go"
)

// LineKind defines how a value is computed from a metric.
type LineKind string

// Kinds of lines.
const (
	Value     LineKind = "value"      // value of a gauge
	PerSecond LineKind = "per_second" // growth of a counter since the previous sample
	Mean      LineKind = "mean"       // mean of a histogram's observations since the previous sample
)

// Line is one line of the history: the sum over all series of a metric with these labels.
type Line struct {
	Name   string            `json:"name"` // name of the line
	Kind   LineKind          `json:"kind"`
	Unit   string            `json:"unit"`
	Metric string            `json:"-"`
	Labels map[string]string `json:"-"`
}

// total is the sum over a metric's series. Histograms use both fields.
type total struct{ sum, count float64 }

// reading has the totals of all lines at one time.
type reading struct {
	at     time.Time
	totals []total
}

func read(at time.Time, lines []Line, families []*dto.MetricFamily) reading {
	by := make(map[string]*dto.MetricFamily, len(families))
	for _, f := range families {
		by[f.GetName()] = f
	}
	r := reading{at, make([]total, len(lines))}
	for i, l := range lines {
		r.totals[i] = l.total(by[l.Metric])
	}
	return r
}

func (l Line) total(f *dto.MetricFamily) (t total) {
	for _, m := range f.GetMetric() {
		if !l.matches(m) {
			continue
		}
		t.sum += m.GetGauge().GetValue() + m.GetCounter().GetValue() + m.GetHistogram().GetSampleSum()
		t.count += float64(m.GetHistogram().GetSampleCount())
	}
	return t
}

func (l Line) matches(m *dto.Metric) bool {
	found := 0
	for _, label := range m.GetLabel() {
		if want, ok := l.Labels[label.GetName()]; ok && want == label.GetValue() {
			found++
		}
	}
	return found == len(l.Labels)
}

// since computes the values of a sample from this reading and the previous one.
func (r reading) since(before reading, lines []Line) []*float64 {
	values := make([]*float64, len(lines))
	for i, l := range lines {
		now := r.totals[i]
		v := now.sum
		switch {
		case l.Kind == Value:
		case before.totals == nil:
			continue
		case l.Kind == PerSecond:
			v = (now.sum - before.totals[i].sum) / r.at.Sub(before.at).Seconds()
		default: // NaN if nothing was observed
			v = (now.sum - before.totals[i].sum) / (now.count - before.totals[i].count)
		}
		if !math.IsNaN(v) && !math.IsInf(v, 0) {
			values[i] = &v
		}
	}
	return values
}
