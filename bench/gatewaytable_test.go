package bench

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// gatewayTable collects the figures of all servers.
type gatewayTable struct {
	servers []webServer
	cells   []gatewayCell
	figures map[gatewayCell]map[string][]gatewayFigures // of all rounds, by work and server
}

// compareServers measures the selected kinds of work on all servers, in alternating order.
func compareServers(b *testing.B, title string, servers []webServer, cells []gatewayCell) {
	b.Helper()
	cells = slices.DeleteFunc(cells, func(c gatewayCell) bool {
		return !strings.HasPrefix(c.what, os.Getenv(workVariable))
	})
	t := &gatewayTable{servers, cells, make(map[gatewayCell]map[string][]gatewayFigures)}
	rounds := intSetting(b, roundsVariable, 5)
	order := slices.Clone(servers)
	for range rounds {
		for _, c := range cells {
			for _, s := range order {
				t.add(c, s, measureGateway(b, s, c))
			}
		}
		slices.Reverse(order)
	}
	fmt.Printf("\n### %s, %d rounds\n\n%s\n", title, rounds, t.markdown())
}

func (t *gatewayTable) add(c gatewayCell, s webServer, f gatewayFigures) {
	if t.figures[c] == nil {
		t.figures[c] = make(map[string][]gatewayFigures)
	}
	t.figures[c][s.name] = append(t.figures[c][s.name], f)
}

// markdown returns two tables: throughput, and processor time for a request. They have the medians
// over the rounds, and the ratio of the last server to the first.
func (t *gatewayTable) markdown() string {
	return t.table(func(c gatewayCell, f gatewayFigures) float64 {
		if c.unit == "MiB/s" {
			return f.mebibytes
		}
		return f.requests
	}, func(c gatewayCell) string { return c.unit }, "%.0f") + "\n" +
		t.table(func(_ gatewayCell, f gatewayFigures) float64 {
			return float64(f.cpu) / float64(time.Microsecond)
		}, func(gatewayCell) string { return "CPU µs/request" }, "%.0f")
}

func (t *gatewayTable) table(figure func(gatewayCell, gatewayFigures) float64,
	unit func(gatewayCell) string, format string) string {
	var out strings.Builder
	first, last := t.servers[0].name, t.servers[len(t.servers)-1].name
	out.WriteString("| work | connections | figure |")
	for _, s := range t.servers {
		out.WriteString(" " + s.name + " |")
	}
	fmt.Fprintf(&out, " %s / %s | spread |\n|---|---|---|%s---|---|\n", last, first,
		strings.Repeat("---|", len(t.servers)))
	for _, c := range t.cells {
		values := func(server string) (v []float64) {
			for _, f := range t.figures[c][server] {
				v = append(v, figure(c, f))
			}
			return v
		}
		fmt.Fprintf(&out, "| %s | %d | %s |", c.what, c.connections, unit(c))
		for _, s := range t.servers {
			fmt.Fprintf(&out, " "+format+" |", testkit.Median(values(s.name)))
		}
		limit, ratios := values(first), values(last)
		for i := range ratios {
			ratios[i] /= limit[i]
		}
		fmt.Fprintf(&out, " %.2f | %.2f..%.2f |\n", testkit.Median(ratios), slices.Min(ratios),
			slices.Max(ratios))
	}
	return out.String()
}
