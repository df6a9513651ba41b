package bench

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// Environment variables of BenchmarkInternet. bench/README.md explains them.
const (
	roundTripVariable = "BENCH_RTT"
	scaleVariable     = "BENCH_SCALE"
	longVariable      = "BENCH_LONG"
	previousVariable  = "BENCH_PREVIOUS"
)

const internetSides = "kubo,previous,underlay"

// internetRun has the settings and the results of BenchmarkInternet.
type internetRun struct {
	rows       []internetRow
	sides      []string
	roundTrips []time.Duration
	rounds     int
	scale      float64
	long       time.Duration
	results    map[internetCell][]trialResult // one for each round
}

type internetCell struct {
	row, side string
	roundTrip time.Duration
}

// BenchmarkInternet compares fetching from a distant node, and serving it, with a plain kubo and
// the previous release.
func BenchmarkInternet(b *testing.B) {
	r := newInternetRun(b)
	for _, row := range r.rows {
		b.Run(row.name, func(b *testing.B) { r.measure(b, row) })
	}
	for _, roundTrip := range r.roundTrips {
		fmt.Printf("\n### Round trip of %d ms, %d rounds, sizes times %g\n\n%s\n",
			roundTrip.Milliseconds(), r.rounds, r.scale, r.markdown(roundTrip))
	}
}

func newInternetRun(b *testing.B) *internetRun {
	r := &internetRun{
		rows:    selectInternetRows(b),
		sides:   listSetting(b, sidesVariable, internetSides),
		rounds:  intSetting(b, roundsVariable, 3),
		long:    time.Duration(intSetting(b, longVariable, 15)) * time.Second,
		results: make(map[internetCell][]trialResult),
	}
	for field := range strings.SplitSeq(setting(roundTripVariable, "50,0"), ",") {
		roundTrip, err := time.ParseDuration(field + "ms")
		if err != nil || roundTrip < 0 {
			b.Fatalf("%s: got %q, want milliseconds", roundTripVariable, field)
		}
		r.roundTrips = append(r.roundTrips, roundTrip)
	}
	var err error
	factor := setting(scaleVariable, "1")
	if r.scale, err = strconv.ParseFloat(factor, 64); err != nil || r.scale <= 0 {
		b.Fatalf("%s: got %q, want a positive number", scaleVariable, factor)
	}
	return r
}

// measure runs all trials of a row. Each is a benchmark of its own, so that its nodes end with it.
func (r *internetRun) measure(b *testing.B, row internetRow) {
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
	shared := trial{content: row.content.generate(b, r.scale)}
	if row.network.hasProvider() {
		shared.outside = startOutsideNode(b)
		shared.provide(b, shared.outside.side)
	}
	order := slices.Clone(r.sides)
	for round := range r.rounds {
		for _, roundTrip := range r.roundTrips {
			for _, name := range order {
				work, ok := row.on(name)
				cell := internetCell{work.name, name, roundTrip}
				if !ok || r.hasEnough(cell, round) {
					continue
				}
				b.Run(fmt.Sprintf("%s/%s/%d", roundTrip, name, round+1), func(b *testing.B) {
					t := shared
					t.b, t.cell, t.row = b, cell, work
					r.results[cell] = append(r.results[cell], t.run())
				})
			}
		}
		slices.Reverse(order)
	}
}

// hasEnough reports whether a cell needs no trial in this round. Another row may have filled it.
func (r *internetRun) hasEnough(cell internetCell, round int) bool {
	results := r.results[cell]
	return len(results) > round ||
		len(results) > 0 && cell.side != "underlay" && results[0].took > r.long
}

func (r *internetRun) markdown(roundTrip time.Duration) string {
	var out strings.Builder
	fmt.Fprintf(&out, "| row | work | kubo, s | %[1]s, s | underlay, s | kubo / underlay "+
		"| %[1]s / underlay | sent: kubo | %[1]s | underlay |\n|%s\n",
		releases.Previous, strings.Repeat("---|", 10))
	for _, row := range r.rows {
		fmt.Fprintf(&out, "| %s | %s | %s |\n", row.name, row.what,
			strings.Join(r.figures(row, roundTrip), " | "))
	}
	out.WriteString("\nSent: MiB from the content's source, and as a multiple of the whole DAG. " +
		"*: fewer rounds.\n")
	return out.String()
}

// figures returns the times, ratios and sent bytes of a row.
func (r *internetRun) figures(row internetRow, roundTrip time.Duration) []string {
	times, ratios, sent := []string{"-", "-", "-"}, []string{"-", "-"}, []string{"-", "-", "-"}
	var seconds [3]float64
	for i, name := range strings.Split(internetSides, ",") {
		work, _ := row.on(name)
		results := r.results[internetCell{work.name, name, roundTrip}]
		if len(results) == 0 {
			continue
		}
		took := each(results, func(t trialResult) float64 { return t.took.Seconds() })
		seconds[i] = testkit.Median(took)
		times[i] = fmt.Sprintf("%.3f", seconds[i])
		if len(results) < r.rounds {
			times[i] += "*"
		}
		size := testkit.Median(each(results, func(t trialResult) float64 { return float64(t.sent) }))
		sent[i] = fmt.Sprintf("%.2f (%.2f)", size/(1<<20), size/float64(results[0].dagSize))
	}
	for i := range ratios {
		if ours := seconds[2]; ours > 0 && seconds[i] > 0 {
			ratios[i] = fmt.Sprintf("%.2f", seconds[i]/ours)
		}
	}
	return slices.Concat(times, ratios, sent)
}
