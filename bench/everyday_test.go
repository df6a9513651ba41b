package bench

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/testkit"
)

// Environment variables of BenchmarkEveryday. bench/README.md explains them.
const (
	seedVariable     = "BENCH_SEED"
	sizesVariable    = "BENCH_SIZES"
	profilesVariable = "BENCH_PROFILES"
)

// profileTime is about how long the requests of a profile take.
const profileTime = 2 * time.Second

// everydayRow is a kind of work of BenchmarkEveryday.
type everydayRow struct {
	name string
	size quantity
	// prepare returns the job of one round, with new inputs.
	prepare func(*workload) job
	// against names our other ways to the same result, if kubo has no counterpart.
	against []string
}

// job is the work of one round, which is the same for all sides.
type job struct {
	calls   []call // timed
	clients int    // 0 means one
	// after returns untimed calls that check the effect of the timed ones, and free their space. It
	// gets the results of the timed calls, and may be nil.
	after func(results []string) []call
}

// everydayRun has the settings and the figures of BenchmarkEveryday.
type everydayRun struct {
	seed    uint64
	rows    []everydayRow
	sides   []string
	scales  []int
	rounds  int
	long    time.Duration
	figures map[everydayCell][]callCost // one for each round
}

type everydayCell struct {
	row, side string
	scale     int
}

// callCost is the mean cost of a job's calls.
type callCost struct{ took, cpu time.Duration }

// workload runs the rows at one size, on nodes that all of them share.
type workload struct {
	*everydayRun
	inputs     // of the current row
	b          *testing.B
	scale      int
	dir        string // has the files of commands
	contenders []*contender
	fixtures   map[string]any
}

// BenchmarkEveryday compares one peer and three peers with one kubo.
func BenchmarkEveryday(b *testing.B) {
	r := newEverydayRun(b)
	fmt.Printf("%s=%d\n", seedVariable, r.seed)
	for _, scale := range r.scales {
		b.Run(fmt.Sprint("size=", scale), func(b *testing.B) {
			w := &workload{everydayRun: r, scale: scale, dir: memoryDir(b), fixtures: make(map[string]any)}
			for _, name := range r.sides {
				w.contenders = append(w.contenders, startContender(b, name))
			}
			for _, row := range r.rows {
				b.Run(row.name, func(b *testing.B) { w.measure(b, row) })
			}
		})
	}
	fmt.Print(r.markdown())
}

func newEverydayRun(b *testing.B) *everydayRun {
	sides := "kubo,one,three"
	if os.Getenv(previousVariable) != "" {
		sides += ",one" + previousSuffix + ",three" + previousSuffix
	}
	r := &everydayRun{
		seed:    uint64(testkit.EnvInt(b, seedVariable, rand.IntN(1e9))),
		rows:    selectEverydayRows(b),
		sides:   listSetting(b, sidesVariable, sides),
		rounds:  intSetting(b, roundsVariable, 3),
		long:    time.Duration(intSetting(b, longVariable, 2)) * time.Second,
		figures: make(map[everydayCell][]callCost),
	}
	for _, size := range listSetting(b, sizesVariable, "1,10") {
		r.scales = append(r.scales, must(strconv.Atoi(size)))
	}
	return r
}

// selectEverydayRows returns the rows that match workVariable, and those they are compared with.
func selectEverydayRows(b *testing.B) []everydayRow {
	pattern, err := regexp.Compile("^(" + setting(workVariable, ".*") + ")$")
	if err != nil {
		b.Fatalf("%s: %v", workVariable, err)
	}
	all := slices.Concat(largeRows(), storeRows(), treeRows(), folderRows(), smallRows())
	var names, selected []string
	for _, row := range all {
		names = append(names, row.name)
		if pattern.MatchString(row.name) {
			selected = append(append(selected, row.name), row.against...)
		}
	}
	if selected == nil {
		b.Fatalf("%s: %s matches none of %s", workVariable, pattern, names)
	}
	return slices.DeleteFunc(all, func(row everydayRow) bool {
		return !slices.Contains(selected, row.name)
	})
}

// measure runs the rounds of a row. Each round begins with another side.
func (w *workload) measure(b *testing.B, row everydayRow) {
	w.b, w.inputs = b, w.inputsOf(row.name)
	sides := slices.DeleteFunc(slices.Clone(w.contenders), func(c *contender) bool {
		return c.isKubo() && row.against != nil
	})
	syscall.Sync()
	began := time.Now()
	var slowest time.Duration // of our sides in the last round
	figures := make(map[string][]callCost)
	for round := 0; round < w.rounds && len(sides) > 0; round++ {
		j := row.prepare(w)
		var all time.Duration
		slowest = 0
		w.runJobs(sides, []job{j}, func(c *contender, do func() time.Duration) {
			before := cpuTime(b, c.pids())
			took := do()
			c.awaitQuiet(b, took)
			cpu, calls := cpuTime(b, c.pids())-before, time.Duration(len(j.calls))
			figures[c.name] = append(figures[c.name], callCost{took / calls, cpu / calls})
			if all += took; !c.isKubo() {
				slowest = max(slowest, took)
			}
		})
		if all > w.long {
			break
		}
		sides = append(sides[1:], sides[0])
	}
	for side, costs := range figures { // only now, because a wrong result has no figure
		w.figures[everydayCell{row.name, side, w.scale}] = costs
		b.ReportMetric(w.median(row.name, side, w.scale, callCost.milliseconds), side+"-ms")
	}
	b.ReportMetric(time.Since(began).Seconds(), "s")
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
	if dir := os.Getenv(profilesVariable); dir != "" && slowest > 0 {
		w.profile(row, sides, dir, int(min(profileTime/slowest, 100))+1)
	}
}

// profile runs further rounds of a row, and writes a profile of each peer. All rounds are prepared
// first, so that the profiles have only the timed calls.
func (w *workload) profile(row everydayRow, sides []*contender, dir string, rounds int) {
	jobs := make([]job, rounds)
	for i := range jobs {
		jobs[i] = row.prepare(w)
	}
	testkit.Must(w.b, os.MkdirAll(dir, 0o755))
	w.runJobs(sides, jobs, func(c *contender, do func() time.Duration) {
		stop := c.startProfiles(w.b, fmt.Sprintf("%s/%s.%d.%s", dir, row.name, w.scale, c.name))
		c.awaitQuiet(w.b, do())
		stop()
	})
}

// runJobs runs the jobs on one side after the other, and checks that all have the same results.
// observe must call do, which runs the timed calls and returns their time.
func (w *workload) runJobs(sides []*contender, jobs []job,
	observe func(c *contender, do func() time.Duration)) {
	for _, c := range w.contenders {
		c.awaitQuiet(w.b, 0)
	}
	runtime.GC()
	results := make([][]string, len(sides))
	for i, c := range sides {
		observe(c, func() (sum time.Duration) {
			for _, j := range jobs {
				got, took, err := c.perform(w.b.Context(), j.calls, max(j.clients, 1))
				testkit.Must(w.b, err)
				results[i], sum = append(results[i], got...), sum+took
			}
			return sum
		})
	}
	rest := w.agreed(sides, results)
	for _, j := range jobs {
		if j.after != nil {
			w.untimed(sides, j.after(rest[:len(j.calls)]))
		}
		rest = rest[len(j.calls):]
	}
}

// setUp makes untimed calls on all sides, and returns their results.
func (w *workload) setUp(calls ...call) []string { return w.untimed(w.contenders, calls) }

// untimed makes calls on several sides at the same time, and returns their results.
func (w *workload) untimed(sides []*contender, calls []call) []string {
	results := make([][]string, len(sides))
	var g errgroup.Group
	for i, c := range sides {
		g.Go(func() (err error) {
			results[i], _, err = c.perform(w.b.Context(), calls, 1)
			return err
		})
	}
	testkit.Must(w.b, g.Wait())
	return w.agreed(sides, results)
}

// agreed returns the results of the first side. The row fails if another side has other ones.
func (w *workload) agreed(sides []*contender, results [][]string) []string {
	for i, got := range results {
		for n, want := range results[0] {
			if got[n] != want {
				w.b.Fatalf("call %d: %s returned %.400q, but %s returned %.400q", n, sides[i].name, got[n],
					sides[0].name, want)
			}
		}
	}
	return results[0]
}

// ours returns the sides other than kubo.
func (w *workload) ours() []*contender {
	return slices.DeleteFunc(slices.Clone(w.contenders), (*contender).isKubo)
}
