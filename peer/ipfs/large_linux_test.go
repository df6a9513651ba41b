package ipfs

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

const (
	largeMachine = 4 << 30
	// largeMemory is the limit for the peak of each row.
	largeMemory = 1536 << 20
)

// largeRow is the work of one process. It ends with a clean stop, unless it crashes.
type largeRow struct {
	name  string
	limit time.Duration // 0: none
	run   func(*largeNode)
}

var largeRows = []largeRow{
	{"rebuild", 0, (*largeNode).rebuild},
	{"check-after-rebuild", 0, (*largeNode).checkAfterRebuild},
	{"clean-start", 30 * time.Second, (*largeNode).startClean},
	{"crash", 0, (*largeNode).crash},
	{"start-after-crash", 0, (*largeNode).startAfterCrash},
	{"collection", 0, func(n *largeNode) { n.open(); collect(n, n.maintainer) }},
	{"weekly-finding", 0, (*largeNode).findGarbage},
	{"weekly-removing", 0, (*largeNode).removeGarbage},
}

// BenchmarkLargeStore measures a node with 25 million blocks, on a machine with 4 GiB. Each row is
// a process that begins with an empty page cache, and with the store that the rows before have
// left. bench/README.md lists the variables.
func BenchmarkLargeStore(b *testing.B) {
	leaves, err := strconv.Atoi(cmp.Or(os.Getenv("BENCH_BLOCKS"), "25000000"))
	testkit.Must(b, err)
	if dir := os.Getenv("BENCH_ROW_DIR"); dir != "" {
		runLargeRow(&largeNode{B: b, dir: dir, leaves: leaves}, os.Getenv("BENCH_ROW"))
		return
	}
	dir := filepath.Join(cmp.Or(os.Getenv("BENCH_DIR"), b.TempDir()), strconv.Itoa(leaves))
	if _, err := os.Stat(filepath.Join(dir, "roots")); err != nil {
		roots := makeLargeStore(b, dir, leaves)
		testkit.Must(b, os.WriteFile(filepath.Join(dir, "roots"), roots, 0o600))
	}
	members := newMemoryGroup(b, largeMachine)
	for _, row := range largeRows {
		b.Run(row.name, func(b *testing.B) { measureLargeRow(b, row, dir, members) })
	}
}

// newMemoryGroup makes a control group, and returns the file that lists its processes.
func newMemoryGroup(b *testing.B, bytes int64) string {
	parent, limit := "/sys/fs/cgroup", "memory.max"
	groups, err := os.ReadFile("/proc/self/cgroup")
	testkit.Must(b, err)
	if own := regexp.MustCompile(`:memory:(.*)`).FindSubmatch(groups); own != nil { // version 1
		parent, limit = "/sys/fs/cgroup/memory"+string(own[1]), "memory.limit_in_bytes"
	}
	group, err := os.MkdirTemp(parent, "underlay-test-")
	if err != nil {
		b.Skipf("the benchmark needs root and control groups: %v", err)
	}
	b.Cleanup(func() { testkit.Must(b, os.Remove(group)) })
	testkit.Must(b, os.WriteFile(filepath.Join(group, limit), fmt.Append(nil, bytes), 0o600))
	return filepath.Join(group, "cgroup.procs")
}

func measureLargeRow(b *testing.B, row largeRow, dir, members string) {
	dropPages(b, filepath.Join(dir, "ipfs"))
	cmd := exec.CommandContext(b.Context(), "sh", "-ec", `echo $$ >"$0"; exec "$@"`, members,
		os.Args[0], "-test.run=^$", "-test.bench=^BenchmarkLargeStore$", "-test.benchtime=1x")
	if profiles := os.Getenv("BENCH_PROFILES"); profiles != "" {
		cmd.Args = append(cmd.Args, "-test.cpuprofile="+filepath.Join(profiles, row.name))
	}
	// The daemon runs Go's collector at least so often on a large heap.
	cmd.Env = append(os.Environ(), "BENCH_ROW="+row.name, "BENCH_ROW_DIR="+dir, "GOGC=50")
	out, err := cmd.CombinedOutput()
	var took time.Duration
	var peak int64
	_, figures, _ := strings.Cut(string(out), "figures:")
	if _, unread := fmt.Sscan(figures, &took, &peak); err != nil || unread != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took.Seconds(), "s")
	b.ReportMetric((cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), "CPU-s")
	b.ReportMetric(float64(peak>>20), "peak-MiB")
	if peak > largeMemory || row.limit > 0 && took > row.limit {
		b.Errorf("%s and %d MiB exceed the limits", took, peak>>20)
	}
}

// dropPages removes the files below a directory from the page cache.
func dropPages(b *testing.B, dir string) {
	testkit.Must(b, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		if path == dir {
			return unix.Syncfs(int(file.Fd()))
		}
		return unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)
	}))
}

// largeNode is the process of one row.
type largeNode struct {
	*testing.B
	dir        string
	leaves     int
	began      time.Time
	place      *testPlace
	maintainer *packMaintainer
	pins       *LocalPins
}

func runLargeRow(n *largeNode, name string) {
	for _, row := range largeRows {
		if row.name == name {
			row.run(n)
			n.report()
		}
	}
	n.awaitListing()
	checkCopies(n, n.maintainer) // so that the next start is clean
}

func (n *largeNode) open() {
	n.began, n.place = time.Now(), largePlace(n, n.dir)
	n.maintainer, n.pins = newMaintainer(n, n.place.open(filepath.Join(n.dir, "ipfs")))
}

func (n *largeNode) awaitListing() {
	testkit.Eventually(n, time.Hour, "the place is listed", func() bool {
		status := n.place.status()
		return !status.Listed.IsZero() && status.Doubt == nil
	})
}

func (n *largeNode) crash() {
	n.open()
	n.report()
	os.Exit(0)
}

// report prints the time since the row began, and the peak of the resident size.
func (n *largeNode) report() {
	status, err := os.ReadFile("/proc/self/status")
	testkit.Must(n, err)
	var kib int64
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	_, err = fmt.Sscan(peak, &kib)
	testkit.Must(n, err)
	fmt.Println("figures:", int64(time.Since(n.began)), kib<<10)
}

func (n *largeNode) roots() (all []cid.Cid) {
	roots, err := os.ReadFile(filepath.Join(n.dir, "roots"))
	testkit.Must(n, err)
	for root := range strings.FieldsSeq(string(roots)) {
		all = append(all, cid.MustParse(root))
	}
	return all
}

func (n *largeNode) rebuild() {
	indexes, err := filepath.Glob(filepath.Join(n.dir, "ipfs", blocks.Dir, "index-*"))
	testkit.Must(n, err)
	for _, index := range indexes {
		testkit.Must(n, os.RemoveAll(index))
	}
	n.open()
}

func (n *largeNode) checkAfterRebuild() {
	n.open()
	for _, root := range n.roots() {
		testkit.Must(n, n.pins.pinner.table.put(n.Context(), root, pin.Recursive))
	}
	n.began = time.Now()
	testkit.Must(n, n.maintainer.CheckPins(n.Context(), func(context.Context) error { return nil }))
	if stats := n.maintainer.store.Stats(); stats.Missing > 0 {
		n.Fatalf("%d blocks are missing", stats.Missing)
	}
}

func (n *largeNode) startClean() {
	if n.open(); !n.pins.AllChecked() {
		n.Fatal("the pins are unchecked after a clean stop")
	}
}

func (n *largeNode) startAfterCrash() {
	if n.open(); n.pins.AllChecked() {
		n.Fatal("the pins are checked after a crash")
	}
	// The first announcement runs at the same time, and has a snapshot too.
	ctx, stop := context.WithCancel(n.Context())
	var announcing sync.WaitGroup
	defer announcing.Wait()
	defer stop()
	announcing.Go(func() {
		_ = eachPinned(ctx, n.pins.node, false, func(cid.Cid) error { return nil })
	})
	n.awaitListing()
	checkCopies(n, n.maintainer)
	if _, partial := n.pins.proofs.summary(); partial > 0 || !n.pins.AllChecked() {
		n.Fatalf("the check has not ended, or %d pins are partial", partial)
	}
}

// findGarbage runs a weekly collection after nine tenths of the pins have gone.
func (n *largeNode) findGarbage() {
	n.open()
	roots := n.roots()
	for _, root := range roots[len(roots)/10:] {
		testkit.Must(n, n.pins.pinner.table.remove(n.Context(), root))
	}
	n.collectWeekly()
}

func (n *largeNode) removeGarbage() {
	n.open()
	before := n.place.status().Live
	if n.collectWeekly(); n.place.status().Live > before/9 {
		n.Fatalf("%d of %d bytes are left", n.place.status().Live, before)
	}
}

func (n *largeNode) collectWeekly() {
	schedule, err := n.maintainer.store.SweepSchedule()
	testkit.Must(n, err)
	testkit.Must(n, n.maintainer.removeReleasedAndSweep(n.Context(), func(g packs.Garbage) error {
		return n.maintainer.sweepWeekly(n.Context(), g, schedule, 0)
	}))
	if reads := n.place.status().Reads; reads > 0 {
		n.Fatalf("the collection has read %d cold blocks", reads)
	}
}
