package console

import (
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/metrics"
	"github.com/underlay/underlay/peer/link"
)

// healthPages is the area Health, which shows the connections and metrics of all peers.
type healthPages struct {
	links Survey[api.Links]
	hours Survey[metrics.Hour]
}

func (pg *healthPages) routes() []route {
	return []route{
		{"GET", Root + "health", pg.healthPage},
		{"GET", Root + "health/hour", pg.hourJSON},
	}
}

// healthData is the input of the template for the health page.
type healthData struct {
	Graph   graphData
	Figures []chart
	Absent  string // names of the peers that do not reply
}

// healthPage shows the connections between the peers, and their metrics in the last hour.
func (pg *healthPages) healthPage(c *call) error {
	links, err := pg.links(c.ctx)
	if err != nil {
		return err
	}
	hours, err := pg.hours(c.ctx)
	if err != nil {
		return err
	}
	past := newHourCharts(hours)
	return c.show("health", "Health",
		healthData{newGraph(links), past.Figures, strings.Join(past.Absent, ", ")})
}

// hourJSON returns the values of the charts, for the script of the page.
func (pg *healthPages) hourJSON(c *call) error {
	hours, err := pg.hours(c.ctx)
	if err != nil {
		return err
	}
	body, err := json.Marshal(newHourCharts(hours))
	if err != nil {
		return err
	}
	if c.useGzip() {
		body = compress(body)
	}
	return c.send(http.StatusOK, "application/json", "no-store", body)
}

// charts lists the charts of the health page. Each has the name of the metric that it shows.
func charts() []chart {
	return []chart{
		{Name: "commit", Title: "Time to commit a change"},
		{Name: "operations", Title: "Pinset changes"},
		{Name: "unsettled", Title: "Unfinished pins"},
		{Name: "rpc", Title: "IPFS API requests"},
		{Name: "gateway", Title: "Gateway requests"},
		{Name: "gateway_errors", Title: "Gateway errors"},
		{Name: "disk_free", Title: "Free disk space"},
		{Name: "memory", Title: "Memory"},
		{Name: "cpu", Title: "CPU"},
	}
}

// chart is a chart of one metric of all peers over the last hour.
type chart struct {
	Name  string   `json:"name"`
	Title string   `json:"title"`
	Unit  string   `json:"unit"`
	Scale float64  `json:"scale"` // divides the values, to convert them to Unit
	Lines []series `json:"lines"`
}

// series is the curve of one peer in a chart.
type series struct {
	Label         string     `json:"label"`
	Values        []*float64 `json:"values"`
	Now, Min, Max string     `json:"-"` // empty without values
	Hue, Dash     int        `json:"-"` // CSS classes
}

// lineStyles is the number of line colours, and of dash patterns. Consecutive lines differ in both.
const lineStyles = 5

// hourCharts has the charts of the last hour.
type hourCharts struct {
	Times   []int64  `json:"times"`
	Figures []chart  `json:"figures"`
	Absent  []string `json:"-"` // peers that do not reply
}

// newHourCharts builds the charts of the last hour from the metric samples of all peers. It rounds
// the samples' times down to the sampling interval, so that the peers' curves align.
func newHourCharts(replies link.Replies[metrics.Hour]) hourCharts {
	const interval = int64(metrics.SampleInterval / time.Second)
	h := hourCharts{Times: []int64{}, Figures: charts()}
	first, last := int64(math.MaxInt64), int64(0)
	for _, a := range replies.All {
		if a.Err != nil {
			h.Absent = append(h.Absent, a.Label())
		}
		for _, s := range a.Value.Samples {
			first, last = min(first, s.At/interval), max(last, s.At/interval)
		}
	}
	// Show at most one hour, even if a peer's clock is wrong.
	first = max(first, last-int64(3600/interval))
	for slot := first; slot <= last; slot++ {
		h.Times = append(h.Times, slot*interval)
	}
	for i := range h.Figures {
		f := &h.Figures[i]
		for n, a := range replies.All {
			l := series{Label: a.Label(), Hue: n % lineStyles, Dash: (n + n/lineStyles) % lineStyles,
				Values: make([]*float64, len(h.Times))}
			if column := column(a.Value, f); column >= 0 {
				for _, s := range a.Value.Samples {
					if slot := s.At/interval - first; slot >= 0 && column < len(s.Values) {
						l.Values[slot] = s.Values[column]
					}
				}
			}
			f.Lines = append(f.Lines, l)
		}
		f.format()
	}
	return h
}

// column returns the index of a metric in a peer's samples, and sets the unit of its chart. It
// returns -1 if the peer runs a version without this metric.
func column(h metrics.Hour, c *chart) int {
	i := slices.IndexFunc(h.Lines, func(l metrics.Line) bool { return l.Name == c.Name })
	if i >= 0 {
		c.Unit = h.Lines[i].Unit
	}
	return i
}

// format chooses the unit that suits the chart's largest value. It also formats the latest, lowest
// and highest value of each curve.
func (c *chart) format() {
	var largest float64
	known := make([][]float64, len(c.Lines))
	for i, l := range c.Lines {
		for _, v := range l.Values {
			if v != nil {
				known[i] = append(known[i], *v)
				largest = max(largest, *v)
			}
		}
	}
	c.Unit, c.Scale = fitUnit(c.Unit, largest)
	for i, values := range known {
		if len(values) > 0 {
			l := &c.Lines[i]
			l.Now = decimal(values[len(values)-1] / c.Scale)
			l.Min, l.Max = decimal(slices.Min(values)/c.Scale), decimal(slices.Max(values)/c.Scale)
		}
	}
}

// decimal formats a number with about three significant digits.
func decimal(v float64) string {
	digits := 2
	switch size := math.Abs(v); {
	case size >= 100:
		digits = 0
	case size >= 10:
		digits = 1
	}
	text := strconv.FormatFloat(v, 'f', digits, 64)
	if strings.Contains(text, ".") {
		text = strings.TrimRight(strings.TrimRight(text, "0"), ".")
	}
	return text
}

// fitUnit returns a readable unit for a value, such as MiB for bytes, and the divisor that converts
// the value to it.
func fitUnit(unit string, value float64) (name string, scale float64) {
	type step struct {
		name  string
		scale float64
	}
	var steps []step
	switch unit {
	case "s":
		steps = []step{{"s", 1}, {"ms", 1e-3}, {"µs", 1e-6}}
	case "bytes":
		steps = []step{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}}
	default:
		return unit, 1
	}
	for _, s := range steps {
		if value >= s.scale {
			return s.name, s.scale
		}
	}
	smallest := steps[len(steps)-1]
	return smallest.name, smallest.scale
}
