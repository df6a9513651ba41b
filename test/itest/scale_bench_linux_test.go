package itest

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// BenchmarkOldCluster fills a peer of the previous release, and measures it before and after its
// upgrade, or only a peer of this release. docs/benchmarks.md has the method, and bench/README.md
// the variables.
func BenchmarkOldCluster(b *testing.B) {
	if interfaces, err := net.Interfaces(); err != nil || len(interfaces) > 1 {
		b.Skip("it turns the public network on, so it needs a network namespace: make bench-old")
	}
	for field := range strings.SplitSeq(benchSetting("BENCH_PINS", "100000,1000000"), ",") {
		pins, err := strconv.Atoi(field)
		testkit.Must(b, err)
		b.Run(field, func(b *testing.B) {
			var m *scaleMeter
			if strings.Contains(benchSetting("BENCH_SIDES", "previous"), "previous") {
				m = newScaleMeter(newLargeCluster(b, Previous(b)), releases.Previous, pins)
				m.measureOnePeer()
				m.upgrade()
			} else {
				m = newScaleMeter(newLargeCluster(b, ""), "underlay", pins)
			}
			m.measureOnePeer()
			m.ifSelected("unavailable", m.measureUnavailable)
			b.ReportMetric(0, "ns/op") // hides a meaningless figure
		})
	}
}

func benchSetting(name, byDefault string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return byDefault
}

// scaleMeter prints the figures of a large cluster.
type scaleMeter struct {
	*largeCluster
	release string
	removed int // the pins with lower numbers are removed
}

// newScaleMeter fills a cluster, and prints what that has cost.
func newScaleMeter(c *largeCluster, release string, pins int) *scaleMeter {
	c.fill(pins)
	m := &scaleMeter{largeCluster: c, release: release}
	m.printUse("the load")
	m.print("the data directory: MB", m.bytesBelow(m.first.dir)/1e6)
	return m
}

// printUse prints what the first peer uses from its start until it rests.
func (m *scaleMeter) printUse(work string) {
	m.print(work+", until rest: processor s", m.awaitRest(m.first))
	m.printPeak(work)
}

func (m *scaleMeter) printPeak(work string) {
	m.print(work+": most resident MiB", float64(m.first.memoryMiB(m.t, "VmHWM")))
}

func (m *scaleMeter) print(row string, value float64) {
	fmt.Printf("| %d pins | %s | %s | %.4g |\n", m.pins, row, m.release, value)
}

// ifSelected measures a group of rows, unless BENCH_WORK leaves it out.
func (m *scaleMeter) ifSelected(group string, measure func()) {
	if strings.Contains(benchSetting("BENCH_WORK", group), group) {
		measure()
	}
}

func (m *scaleMeter) measureOnePeer() {
	m.awaitRest(m.first)
	m.ifSelected("restart", m.measureRestarts)
	m.ifSelected("lists", func() { m.measureSmallJobs("") })
	m.ifSelected("gc", m.measureCollection)
	m.ifSelected("full", m.measureNearlyFull)
	m.ifSelected("snapshots", m.measureSnapshots)
	m.ifSelected("backup", m.measureBackup)
	m.ifSelected("heap", m.measureHeap)
}

func (m *scaleMeter) upgrade() {
	m.Stop(m.first)
	m.program, m.first.program, m.user.exe, m.release = "", "", Underlay(m.t), "underlay"
	m.start(m.first)
	m.printUse("the upgrade")
}

// busy returns the processor seconds of a peer since its start.
func (m *scaleMeter) busy(p *Peer) float64 {
	stat := string(testkit.ReadFile(m.t, fmt.Sprintf("/proc/%d/stat", p.PID)))
	var user, system float64
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')'):])
	m.must(fmt.Sscan(fields[12]+" "+fields[13], &user, &system))
	return (user + system) / 100
}

// restWindow is longer than the interval of the block store's maintenance.
const restWindow = 6 * time.Second

// awaitRest waits until a peer uses under 4 % of a core, and returns its processor seconds so far.
func (m *scaleMeter) awaitRest(p *Peer) float64 {
	m.awaitHeld(p)
	m.awaitBelow(p, 4)
	return m.busy(p)
}

// awaitBelow waits until a peer uses less than a percentage of a core.
func (m *scaleMeter) awaitBelow(p *Peer, percent float64) {
	Eventually(m.t, scaleLimit, func() error {
		if used := m.shareOfCore(p, func() { syncs.Sleep(m.t.Context(), restWindow) }); used >= percent {
			return fmt.Errorf("%s uses %.0f %% of a core", p.Name, used)
		}
		return nil
	})
}

// shareOfCore returns the percentage of a core that a peer uses while f runs.
func (m *scaleMeter) shareOfCore(p *Peer, f func()) float64 {
	before := m.busy(p)
	seconds := secondsOf(f)
	return 100 * (m.busy(p) - before) / seconds
}

func secondsOf(f func()) float64 {
	began := time.Now()
	f()
	return time.Since(began).Seconds()
}

func (m *scaleMeter) measureRestarts() {
	status := m.smallJobs()[0].do
	m.restartWith()
	m.printUse("a clean restart")
	m.print("status after a clean restart: s", leastOf(func() float64 {
		m.restartWith()
		return secondsOf(status)
	}))
	m.awaitRest(m.first)
	m.Kill(m.first)
	m.start(m.first)
	m.print("status after a crash: s", secondsOf(status))
	m.printUse("a crash")
}

// leastOf returns the least seconds of several runs, or those of one slow run.
func leastOf(run func() float64) float64 {
	least := run()
	for n := 0; n < 4 && least < 1; n++ {
		least = min(least, run())
	}
	return least
}

func (m *scaleMeter) measureSmallJobs(prefix string) {
	for _, job := range m.smallJobs() {
		m.print(prefix+job.name+": s", leastOf(func() float64 { return secondsOf(job.do) }))
	}
}

func (m *scaleMeter) measureCollection() {
	before := m.busy(m.first)
	m.user.must("--api", m.first.API, "gc")
	m.print("a collection: processor s", m.busy(m.first)-before)
	m.printPeak("the last start and a collection")
}
