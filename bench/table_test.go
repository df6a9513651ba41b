package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/underlay/underlay/test/testkit"
)

// table collects the figures of both sides. Rows are in the order of their first figures.
type table struct {
	other string // the name of the side that underlay is compared with
	order []string
	rows  map[string]*row
}

// row has a figure of each side for each round.
type row struct {
	what        string
	other, ours []float64
	format      string
	smaller     bool // a smaller figure is better
}

func newTable() *table { return &table{rows: make(map[string]*row)} }

// add adds a side's figure of one round.
func (t *table) add(s *side, what, format string, smaller bool, value float64) {
	r := t.rows[what]
	if r == nil {
		r = &row{what: what, format: format, smaller: smaller}
		t.rows[what], t.order = r, append(t.order, what)
	}
	if s.name == "underlay" {
		r.ours = append(r.ours, value)
		return
	}
	t.other, r.other = s.name, append(r.other, value)
}

// addLoad adds the figures of a load that began at one mark, and was complete on all hosts at the
// other.
func (t *table) addLoad(s *side, what string, r loadResult, began, done checkpoint) {
	n := len(r.latencies)
	t.add(s, what+": acknowledged per s", "%.0f", false, perSecond(n, r.took))
	t.add(s, what+": p50 ms", "%.1f", true, quantile(r.latencies, 0.5))
	t.add(s, what+": p99 ms", "%.1f", true, quantile(r.latencies, 0.99))
	t.add(s, what+": on all three per s", "%.0f", false, perSecond(n, done.at.Sub(began.at)))
	t.add(s, what+": CPU ms each, all peers", "%.2f", true,
		milliseconds(done.cpu-began.cpu)/float64(n))
}

// markdown returns the table with the medians over the rounds. "times better" is the median of the
// rounds' ratios, and "spread" their least and greatest.
func (t *table) markdown() string {
	var out strings.Builder
	fmt.Fprintf(&out, "| work | %s | underlay | times better | spread |\n|---|---|---|---|---|\n",
		cmp.Or(t.other, "stock"))
	for _, what := range t.order {
		out.WriteString(t.rows[what].markdown())
	}
	return out.String()
}

func (r *row) markdown() string {
	ratios := make([]float64, min(len(r.other), len(r.ours)))
	for i := range ratios {
		ratios[i] = r.ours[i] / r.other[i]
		if r.smaller {
			ratios[i] = r.other[i] / r.ours[i]
		}
	}
	figure := func(values []float64) string {
		if len(values) == 0 {
			return "-" // not measured on this side
		}
		return fmt.Sprintf(r.format, testkit.Median(values))
	}
	times, spread := "", ""
	if len(ratios) > 0 {
		times = fmt.Sprintf("%.2f", testkit.Median(ratios))
	}
	if len(ratios) > 1 {
		spread = fmt.Sprintf("%.2f..%.2f", slices.Min(ratios), slices.Max(ratios))
	}
	return fmt.Sprintf("| %s | %s | %s | %s | %s |\n", r.what, figure(r.other), figure(r.ours),
		times, spread)
}
