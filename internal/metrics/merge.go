package metrics

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// hostLabel is the label that names the library that a series comes from.
const hostLabel = "host"

// Host is the registry of a library that runs in this process as if it were alone. Its metrics get
// the label host and conventional names. Process-wide metrics are omitted, because the program's
// own registry has them.
type Host struct {
	Name string
	From prometheus.Gatherer
}

// Gather implements prometheus.Gatherer.
func (h Host) Gather() ([]*dto.MetricFamily, error) {
	families, err := h.From.Gather()
	if err != nil {
		err = fmt.Errorf("gather metrics of %s: %w", h.Name, err)
	}
	families = slices.DeleteFunc(families, func(f *dto.MetricFamily) bool {
		return ofProcess(f.GetName())
	})
	for _, f := range families {
		rename(f)
		for _, m := range f.Metric {
			if clash := label(m, h.Name); clash {
				err = errors.Join(err, fmt.Errorf("metric %s of %s has a label %s of its own", f.GetName(),
					h.Name, hostLabel))
			}
		}
	}
	return families, err
}

// ofProcess reports whether a metric describes the whole process.
func ofProcess(name string) bool {
	return strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_") ||
		strings.HasPrefix(name, "promhttp_")
}

// label adds the host label, keeping the labels sorted. It reports whether there already was one.
func label(m *dto.Metric, host string) (clash bool) {
	at, clash := slices.BinarySearchFunc(m.Label, hostLabel, func(l *dto.LabelPair, name string) int {
		return strings.Compare(l.GetName(), name)
	})
	if !clash {
		m.Label = slices.Insert(m.Label, at, &dto.LabelPair{Name: new(hostLabel), Value: new(host)})
	}
	return clash
}

// rename renames a library's metric according to Prometheus's conventions: only counters end in
// _total, and only histograms and summaries have series that end in _count.
func rename(f *dto.MetricFamily) {
	name := f.GetName()
	switch f.GetType() {
	case dto.MetricType_COUNTER:
		name = strings.TrimSuffix(name, "_total") + "_total"
	default:
		name = strings.TrimSuffix(strings.TrimSuffix(name, "_total"), "_count")
	}
	f.Name = &name
	if f.GetHelp() == "" {
		f.Help = new("The library gives no description.")
	}
}
