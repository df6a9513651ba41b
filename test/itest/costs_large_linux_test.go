package itest

import (
	"fmt"
	"math"
	"net/http"
	"os"
	"strconv"
	"strings"

	"github.com/underlay/underlay/test/testkit"
)

const (
	largeCostMiB    = 48 // the size of each large write
	largeCostRounds = 4  // the number of large writes of each kind
)

// largeCost has the counts of a large write, for each MiB and for three peers together.
type largeCost [5]float64

// largeCounters returns the name of each count in /metrics or /proc/PID/io, and its unit.
func largeCounters() (names []string, units largeCost) {
	return []string{"go_memstats_alloc_bytes_total", "rchar:", "wchar:", "syscr:", "syscw:"},
		largeCost{1 << 20, 1 << 20, 1 << 20, 1, 1}
}

// checkLargeWrites checks the budgets of large writes. Each byte must be read five times: from the
// client, and for each other holder from the disk and the network. It is written five times too:
// to three disks, and twice to the network. Only the receiving peer allocates memory for it.
func (w *costWork) checkLargeWrites(m *costMeter) {
	w.t.Helper()
	seed := uint64(1 << 32)
	for _, row := range []struct {
		name string
		most largeCost // MiB allocated, read and written; calls that read and write
		do   func(content []byte) error
	}{
		{"large S3 PUT", largeCost{2.2, 5.5, 5.5, 200, 120}, func(content []byte) error {
			return w.s3(w.Peers[0], "PUT /costs/large", content)
		}},
		// Kubo's importer copies a leaf of dag-pb twice to encode it.
		{"large add", largeCost{5, 5.5, 5.5, 220, 120}, func(content []byte) error {
			_, err := w.Peers[0].Add(content, "")
			return err
		}},
	} {
		// The first write fills the pools of buffers, and a busy machine disturbs others.
		least := largeCost{math.Inf(1), math.Inf(1), math.Inf(1), math.Inf(1), math.Inf(1)}
		for range largeCostRounds {
			seed++
			content := testkit.Noise(seed, largeCostMiB<<20)
			before := w.readLargeCounts(m)
			w.must(nil, row.do(content))
			for kind, count := range w.readLargeCounts(m) {
				least[kind] = min(least[kind], (count-before[kind])/largeCostMiB)
			}
		}
		report := w.t.Logf
		for kind := range least {
			if least[kind] > row.most[kind] {
				report = w.t.Errorf
			}
		}
		report("%s: MiB allocated, read and written, and calls that read and write, for each MiB: "+
			"%.2f; the budget is %g", row.name, least, row.most)
	}
}

// readLargeCounts returns the totals of all peers, once they have finished their work.
func (w *costWork) readLargeCounts(m *costMeter) (total largeCost) {
	w.t.Helper()
	m.settle()
	names, units := largeCounters()
	for _, p := range w.Peers {
		metrics, err := p.Do(http.MethodGet, p.API+"/metrics")
		w.must(nil, err)
		io, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.PID))
		w.must(nil, err)
		for kind, name := range names {
			_, rest, _ := strings.Cut(string(metrics)+"\n"+string(io), "\n"+name+" ")
			text, _, _ := strings.Cut(rest, "\n")
			value, err := strconv.ParseFloat(text, 64)
			w.must(nil, err)
			total[kind] += value / units[kind]
		}
	}
	return total
}
