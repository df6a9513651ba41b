package bench

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Environment variables.
const (
	existingVariable = "BENCH_PINS"   // existing pins; several numbers, with commas, run one by one
	roundsVariable   = "BENCH_ROUNDS" // rounds in which the sides take turns
	killsVariable    = "BENCH_KILLS"  // kills of each side's leader
)

// BenchmarkPins compares the pinsets for each number of existing pins.
func BenchmarkPins(b *testing.B) {
	rounds, kills := intSetting(b, roundsVariable, 3), intSetting(b, killsVariable, 5)
	loadPlugins(b)
	for field := range strings.SplitSeq(setting(existingVariable, "10000"), ",") {
		existing, err := strconv.Atoi(field)
		if err != nil || existing < 1 {
			b.Fatalf("%s: got %q, want a positive number of pins", existingVariable, field)
		}
		b.Run("existing="+field, func(b *testing.B) {
			for range b.N {
				comparePins(b, existing, rounds, kills)
			}
			b.ReportMetric(0, "ns/op") // hides a meaningless figure
		})
	}
}

func comparePins(b *testing.B, existing, rounds, kills int) {
	cids := inlineCIDs(existing)
	sides := []*side{startStock(b, cids), startOurs(b, cids)}
	t := newTable()
	takeTurns(b, sides, t, rounds, pinMeasurements())
	for _, s := range sides {
		t.add(s, "start of three peers to ready, s", "%.1f", true, s.startup.Seconds())
		t.add(s, "memory per peer (PSS) after the rounds, MiB", "%.0f", true,
			memory(b, s.pids())/float64(len(s.hosts)))
	}
	takeTurns(b, sides, t, rounds, []measurement{measureRestart})
	takeTurns(b, sides, t, kills, []measurement{measureLeaderKill})
	fmt.Printf("\n### %d existing pins, %d rounds\n\n%s\n", existing, rounds, t.markdown())
}

// measurement adds figures of a side to the table.
type measurement func(b *testing.B, s *side, t *table)

// takeTurns runs the measurements on all sides in every round. The order of the sides changes with
// the round, so that none always comes first.
func takeTurns(b *testing.B, sides []*side, t *table, rounds int, measurements []measurement) {
	b.Helper()
	for round := range rounds {
		order := slices.Clone(sides)
		if round%2 == 1 {
			slices.Reverse(order)
		}
		for _, measure := range measurements {
			for _, s := range order {
				began := time.Now()
				measure(b, s, t)
				b.Logf("round %d, %s: %.0f s", round+1, s.name, time.Since(began).Seconds())
			}
		}
	}
}

// setting returns an environment variable, or its default.
func setting(name, byDefault string) string {
	if v := os.Getenv(name); v != "" {
		return v
	}
	return byDefault
}

func intSetting(b *testing.B, name string, byDefault int) int {
	b.Helper()
	n, err := strconv.Atoi(setting(name, strconv.Itoa(byDefault)))
	if err != nil || n < 1 {
		b.Fatalf("%s: got %q, want a positive number", name, os.Getenv(name))
	}
	return n
}
