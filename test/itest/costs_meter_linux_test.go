package itest

import (
	"fmt"
	"math"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// The kinds of cost.
const (
	costSyncs = iota
	costMessages
	costReads
	costWrites
	costAllocations
	costWritten
	costKinds
)

// cost has a count of each kind.
type cost [costKinds]float64

func costNames() []string {
	return []string{"syncs", "messages", "database reads", "database writes", "allocations",
		"bytes written"}
}

// plus returns c with a multiple of another cost added.
func (c cost) plus(factor float64, other cost) cost {
	for kind := range c {
		c[kind] += factor * other[kind]
	}
	return c
}

// rounded returns c with one decimal place, and without negative counts.
func (c cost) rounded() cost {
	for kind := range c {
		c[kind] = max(0, math.Round(10*c[kind])/10)
	}
	return c
}

// costReading has the counters of all peers together at one time.
type costReading struct {
	cost
	at      time.Time
	scrapes int     // readings so far
	hellos  float64 // and negotiations of streams, which hellos need too; not in cost
	busy    bool    // a peer has entries to apply or pins to fetch
}

// costMeter measures a cluster.
type costMeter struct {
	*Cluster
	scrapes   int
	perScrape cost // caused by a reading itself
	perSecond cost // caused by timers
}

// scrape returns the metrics and the kernel's counters of each peer. It asks all peers at once,
// because fewer timers disturb a shorter sample.
func (m *costMeter) scrape() []string {
	m.t.Helper()
	counters := make([]string, len(m.Peers))
	var all errgroup.Group
	for i, p := range m.Peers {
		all.Go(func() error {
			metrics, err := p.Do(http.MethodGet, p.API+"/metrics?only=costs")
			if err != nil {
				return err
			}
			io, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.PID))
			counters[i] = string(metrics) + string(io)
			return err
		})
	}
	m.must(nil, all.Wait())
	return counters
}

func (m *costMeter) read() costReading {
	m.t.Helper()
	m.scrapes++
	r := costReading{at: time.Now(), scrapes: m.scrapes}
	var indexes []float64
	for _, counters := range m.scrape() {
		// wchar counts the bytes of writes. write_bytes would count newly dirtied pages instead.
		for line := range strings.Lines(counters) {
			series, text, _ := strings.Cut(strings.TrimSpace(line), " ")
			value, _ := strconv.ParseFloat(text, 64) // 0 in comments
			switch name, labels, _ := strings.Cut(series, "{"); name {
			case "underlay_disk_syncs_total":
				r.cost[costSyncs] += value
			case "underlay_peer_messages_total":
				if strings.Contains(labels, "/underlay/peer/") || strings.Contains(labels, "negotiation") {
					r.hellos += value
				} else {
					r.cost[costMessages] += value
				}
			case "underlay_database_reads_total":
				r.cost[costReads] += value
			case "underlay_database_writes_total":
				r.cost[costWrites] += value
			case "underlay_allocations_total":
				r.cost[costAllocations] += value
			case "wchar:":
				r.cost[costWritten] += value
			case "underlay_raft_last_index", "underlay_raft_applied_index":
				indexes = append(indexes, value)
			case "underlay_pins_unsettled", "underlay_pins_queue_length", "underlay_pins_scanning":
				r.busy = r.busy || value > 0
			}
		}
	}
	if kind := slices.Index(r.cost[:], 0); kind >= 0 {
		m.t.Fatalf("the peers do not count their %s", costNames()[kind])
	}
	r.busy = r.busy || slices.Min(indexes) != slices.Max(indexes)
	return r
}

// settle returns a reading after the peers have finished the work that they have deferred.
func (m *costMeter) settle() costReading {
	m.t.Helper()
	last := m.read()
	Eventually(m.t, 5*time.Minute, func() error {
		before := last
		last = m.read()
		if before.busy || last.busy || last.cost[costSyncs] != before.cost[costSyncs] ||
			last.cost[costWrites] != before.cost[costWrites] {
			return fmt.Errorf("the peers keep working: %+v, then %+v", before, last)
		}
		return nil
	})
	return last
}

// between returns the cost between two readings. It deducts the cost of readings and timers.
func (m *costMeter) between(from, to costReading) cost {
	c := to.plus(-1, from.cost).plus(-float64(to.scrapes-from.scrapes), m.perScrape)
	elapsed := to.at.Sub(from.at)
	for kind, rate := range m.perSecond {
		// Periodic messages and reads come about once a second, so a shorter sample may have none.
		if kind == costMessages || kind == costReads {
			c[kind] -= rate * elapsed.Truncate(time.Second).Seconds()
		} else {
			c[kind] -= rate * elapsed.Seconds()
		}
	}
	return c
}

// measureScrape lowers the cost of a reading to the least that it has seen.
func (m *costMeter) measureScrape() {
	last := m.read()
	for range 5 {
		next := m.read()
		own := next.plus(-1, last.cost)
		if m.perScrape == (cost{}) {
			m.perScrape = own
		}
		for kind := range own {
			m.perScrape[kind] = min(m.perScrape[kind], own[kind])
		}
		last = next
	}
}

// idleWindow is longer than the intervals of most timers.
const idleWindow = 3 * time.Second

// watch returns the cost per second of all peers while they have nothing to do. It has the
// hellos separately.
func (m *costMeter) watch() (perSecond cost, hellos float64) {
	from := m.settle()
	<-time.After(idleWindow)
	to := m.read()
	m.measureScrape()
	seconds := to.at.Sub(from.at).Seconds()
	return cost{}.plus(1/seconds, m.between(from, to)), (to.hellos - from.hellos) / seconds
}

// idleWindows is the number of windows in which an idle peer is measured.
const idleWindows = 15

// idle returns the cost of one idle peer per second, as the least of each kind in all windows. An
// election or the end of earlier work only adds to the cost of a window.
func (m *costMeter) idle() (least cost) {
	for window := range idleWindows {
		all, hellos := m.watch()
		all[costMessages] += hellos
		for kind, count := range (cost{}).plus(1/float64(len(m.Peers)), all).rounded() {
			if window == 0 || count < least[kind] {
				least[kind] = count
			}
		}
	}
	return least
}

// calibrate measures the cost of timers, which is then deducted from each sample. A rare
// timer may inflate the measurement, so the cost of an idle peer bounds it.
func (m *costMeter) calibrate(idle cost) {
	rate, _ := m.watch()
	for kind := range rate {
		m.perSecond[kind] = min(rate[kind], idle[kind]*float64(len(m.Peers)))
	}
}

// costRounds is the number of samples of an operation through each peer. A busy machine disturbs
// many of them.
const costRounds = 9

// operation returns the cost of an operation, on average over the peers that may receive it.
func (m *costMeter) operation(row budget, do func(*Peer)) (mean cost) {
	for _, p := range m.Peers { // opens streams, and fills caches
		do(p)
	}
	m.settle()
	m.measureScrape()
	samples := make([][]cost, len(m.Peers))
	last := m.read()
	for range costRounds {
		for i, p := range m.Peers {
			before := m.beginSample(p, last)
			for range row.batch {
				do(p)
			}
			last = m.settle()
			samples[i] = append(samples[i], m.between(before, last))
		}
	}
	for _, ofPeer := range samples {
		mean = mean.plus(1/float64(len(m.Peers)*row.batch), typical(ofPeer))
	}
	return mean.rounded()
}

// beginSample returns the first reading of a sample through a peer. It renews the peer's lease
// first, by listing the tokens. An operation renews a lease that is older than a second, so on a
// slow machine every sample would otherwise include a renewal.
func (m *costMeter) beginSample(p *Peer, last costReading) costReading {
	m.t.Helper()
	m.must(p.Do(http.MethodGet, "/access/tokens"))
	r := m.read()
	// Syncs and writes since the last sample are deferred work, which must be counted.
	r.cost[costSyncs], r.cost[costWrites] = last.cost[costSyncs], last.cost[costWrites]
	return r
}

// typical returns the cost of an undisturbed sample. Timers only add to a count, so that is the
// minimum. They cause few syncs and writes. The median of those also covers deferred work, even if
// a sample has ended before it.
func typical(samples []cost) (c cost) {
	for kind := range c {
		var counts []float64
		for _, s := range samples {
			counts = append(counts, s[kind])
		}
		slices.Sort(counts)
		if c[kind] = counts[0]; kind == costSyncs || kind == costWrites {
			c[kind] = counts[len(counts)/2]
		}
	}
	return c
}
