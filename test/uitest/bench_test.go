package uitest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// timings returns the time to the first byte and to the first paint in milliseconds, and the size
// of the page.
const timings = `(() => {
	const page = performance.getEntriesByType('navigation')[0]
	const paint = performance.getEntriesByName('first-contentful-paint')[0]
	if (!page.loadEventEnd || !paint) return []
	return [page.responseStart, paint.startTime, page.encodedBodySize]
})()`

// BenchmarkConsole measures the pages of the console with many pins, and the memory of the peer
// that serves them. It never fails for being slow.
func BenchmarkConsole(b *testing.B) {
	pins, rounds := testkit.EnvInt(b, "BENCH_PINS", 1_000_000), testkit.EnvInt(b, "BENCH_ROUNDS", 9)
	tab := browser.Open(b)
	c := itest.Start(b)
	peer := c.Peers[1]
	// Without running peers, the final check of the cluster, which would take very long, is skipped.
	b.Cleanup(func() { c.KillAll(c.Peers...) })
	before := memoryOf(b, peer)
	cids := make([]string, 0, pins)
	err := c.Peers[0].PinMany(func() (string, bool) {
		if len(cids) == pins {
			return "", false
		}
		cids = append(cids, itest.InlineCID(fmt.Sprint("benchmark ", len(cids))))
		return fmt.Sprintf(`{"cid": %q, "name": "pin %d", "metadata": {"batch": "%d"}}`,
			cids[len(cids)-1], len(cids), len(cids)/1000), true
	})
	if err != nil {
		b.Fatal(err)
	}
	awaitCalm(tab, peer)
	filled := memoryOf(b, peer)

	fmt.Printf("| page | bytes | first byte, ms | first render, ms |\n|---|---|---|---|\n")
	for _, page := range []struct{ name, path string }{
		{"Overview", ""}, {"Pins, first page", "pins"},
		{"Pins, page in the middle", "pins?after=" + middle(b, peer, cids[pins/2])},
		{"Pins, by name", "pins?name=pin+5"}, {"Pins, by metadata", "pins?q=batch%3D500"},
		{"Pins in error, of which there are none", "pins?state=error"},
		{"one pin", "pins/" + cids[pins/2]},
	} {
		measure(tab, page.name, peer.API+"/ui/"+page.path, rounds)
	}
	for name, kib := range map[string]int{"empty": before, "filled": filled,
		"looked-at": memoryOf(b, peer)} {
		b.ReportMetric(float64(kib)/1024, "MiB-"+name)
	}
	b.ReportMetric(0, "ns/op") // meaningless here
}

// measure opens a page several times with a filled cache, and prints the medians.
func measure(tab *browser.Tab, name, url string, rounds int) {
	var first, shown []float64
	bytes := 0.
	for range rounds {
		tab.Goto(url, wide, "light")
		var got []float64
		itest.Eventually(tab.T, time.Minute, func() error {
			if got = browser.Evaluate[[]float64](tab, timings); len(got) == 0 {
				return fmt.Errorf("%s is not shown yet", url)
			}
			return nil
		})
		first, shown, bytes = append(first, got[0]), append(shown, got[1]), got[2]
	}
	fmt.Printf("| %s | %.0f | %s | %s |\n", name, bytes, median(first), median(shown))
}

func median(values []float64) string {
	return fmt.Sprintf("%.0f (%.0f..%.0f)", testkit.Median(values), slices.Min(values),
		slices.Max(values))
}

// awaitCalm waits until all pins are stored.
func awaitCalm(tab *browser.Tab, p *itest.Peer) {
	tab.Goto(p.API+"/ui/pins", wide, "light")
	itest.Eventually(tab.T, 20*time.Minute, func() error {
		text := browser.Evaluate[string](tab, "document.querySelector('#counts').innerText")
		if strings.Contains(text, "waiting") || strings.Contains(text, "fetching") {
			return fmt.Errorf("the list still says %s", text)
		}
		return nil
	})
}

// middle returns the cursor after a pin, in the order by date.
func middle(b *testing.B, p *itest.Peer, cid string) string {
	pin, err := p.Allocation(cid)
	if err != nil {
		b.Fatal(err)
	}
	return pinset.Query{ByDate: true}.CursorAfter(pin)
}

func memoryOf(b *testing.B, p *itest.Peer) int {
	memory, err := p.Memory()
	if err != nil {
		b.Fatal(err)
	}
	return memory["proportional"]
}
