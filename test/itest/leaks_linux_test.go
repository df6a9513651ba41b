package itest

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"

	"github.com/underlay/underlay/test/testkit"
)

const (
	// fineProfile makes a peer's heap profile exact to about a MiB.
	fineProfile = "GODEBUG=memprofilerate=32768"
	// knownGrowth matches the functions whose memory grows during a run: Pebble's memtables and
	// caches, and a block of zeros that bitswap allocates once.
	knownGrowth = `pebble.*/manual\.New|bitswapserver\.New\.func`
	// memoryCeiling, in MiB, has room for the 80 MiB of the databases, and for garbage.
	memoryCeiling = 256
	// growthLimit is the percentage by which a resource may grow from the first round to the last. A
	// heap of 15 MiB includes up to 3 MiB for raft's streams, which open as the lead moves.
	growthLimit = 25
)

// resources is one measurement of a peer. Sizes are in KiB.
type resources struct {
	memory      int // anonymous, with garbage
	known       int // live, of knownGrowth
	heap        int // the rest of the live heap
	goroutines  int
	descriptors int // see countBesidePacks
}

// resourcesOf measures a peer that has fineProfile in its environment.
func resourcesOf(t *testing.T, p *Peer) resources {
	memory, err := p.Memory()
	descriptors, listErr := countBesidePacks(fmt.Sprintf("/proc/%d/fd", p.PID))
	if err = errors.Join(err, listErr); err != nil {
		t.Fatal(err)
	}
	read := func(name string) []byte {
		content, err := p.Do(http.MethodGet, p.API+"/debug/pprof/"+name)
		if err != nil {
			t.Fatal(err)
		}
		return content
	}
	read("heap?gc=1") // a sync.Pool keeps its buffers for one collection
	heap, known := splitHeap(t, read("heap?gc=1"))
	return resources{memory: memory["anonymous"], known: known, heap: heap,
		goroutines:  numberAfter(t, read("goroutine?debug=1"), "total "),
		descriptors: descriptors}
}

// countBesidePacks counts descriptors, but only the second and later ones of each existing pack.
// The store keeps up to 128 packs open, and a run adds packs with its content.
func countBesidePacks(dir string) (int, error) {
	descriptors, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	packs := make(map[string]bool)
	for _, descriptor := range descriptors {
		// A deleted file's name has another ending.
		file, err := os.Readlink(filepath.Join(dir, descriptor.Name()))
		if err == nil && strings.Contains(file, "/ipfs/packs/") && strings.HasSuffix(file, ".car") {
			packs[file] = true
		}
	}
	return len(descriptors) - len(packs), nil
}

// splitHeap returns the live KiB of a heap profile outside and inside knownGrowth. The flag
// -artifacts of go test keeps the profile.
func splitHeap(t *testing.T, encoded []byte) (outside, inside int) {
	file := filepath.Join(t.ArtifactDir(), time.Now().Format("heap-150405.000.pprof"))
	testkit.WriteFile(t, file, encoded)
	heap, err := profile.ParseData(encoded)
	testkit.Must(t, err)
	live, err := heap.SampleIndexByName("inuse_space")
	testkit.Must(t, err)
	liveKiB := func() int {
		var sum int64
		for _, sample := range heap.Sample {
			sum += sample.Value[live]
		}
		return int(sum >> 10)
	}
	all := liveKiB()
	heap.FilterSamplesByName(regexp.MustCompile(knownGrowth), nil, nil, nil)
	return all - liveKiB(), liveKiB()
}

func numberAfter(t *testing.T, report []byte, label string) (n int) {
	_, rest, _ := strings.Cut(string(report), label)
	if _, err := fmt.Sscanf(rest, "%d", &n); err != nil {
		t.Fatalf("read the number after %q in %.300s: %v", label, report, err)
	}
	return n
}

// findLeaks logs the trend of each resource, and returns an error if one exceeds growthLimit. The
// databases take longer than a run to fill their memory, so the total has only a ceiling.
func findLeaks(t *testing.T, used []resources) error {
	var leaks []error
	for name, of := range map[string]func(resources) int{
		"KiB of heap": func(u resources) int { return u.heap },
		"goroutines":  func(u resources) int { return u.goroutines },
		"descriptors": func(u resources) int { return u.descriptors },
	} {
		var values []float64
		for _, u := range used {
			values = append(values, float64(of(u)))
		}
		first, last := trend(values)
		growth := 100 * (last - first) / first
		report := fmt.Sprintf("%s: the trend goes from %.0f to %.0f, by %+.1f%% (limit %d%%), in %.0f",
			name, first, last, growth, growthLimit, values)
		t.Log(report)
		if growth > growthLimit {
			leaks = append(leaks, errors.New(report))
		}
	}
	memory := used[len(used)-1].memory >> 10
	t.Logf("MiB of memory: %d at the end (limit %d)", memory, memoryCeiling)
	if memory > memoryCeiling {
		leaks = append(leaks, fmt.Errorf("the peer uses %d MiB, want at most %d", memory, memoryCeiling))
	}
	return errors.Join(leaks...)
}

// trend fits a line to the values, and returns its two ends. The line's slope is the median of the
// slopes between all pairs (Theil and Sen's estimator), so a few outliers do not tilt it.
func trend(values []float64) (first, last float64) {
	var slopes, intercepts []float64
	for i := range values {
		for j := range i {
			slopes = append(slopes, (values[i]-values[j])/float64(i-j))
		}
	}
	slope := testkit.Median(slopes)
	for i, v := range values {
		intercepts = append(intercepts, v-slope*float64(i))
	}
	first = testkit.Median(intercepts)
	return first, first + slope*float64(len(values)-1)
}

// The profiles are those of this process, so the test must not run in parallel with others.
func TestLeakCheckFindsAPlantedLeak(t *testing.T) {
	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	runtime.MemProfileRate = 32768 // as in fineProfile
	for name, row := range map[string]struct {
		heapMiB []int // in each round
		leaks   bool
	}{
		"doubling":        {[]int{30, 36, 42, 48, 54, 60}, true},
		"a third more":    {[]int{30, 32, 34, 36, 38, 40}, true},
		"flat":            {[]int{30, 30, 30, 30, 30, 30}, false},
		"a peak, no leak": {[]int{30, 32, 30, 32, 30, 60}, false},
	} {
		t.Run(name, func(t *testing.T) {
			var used []resources
			for _, size := range row.heapMiB {
				used = append(used, resourcesWith(t, make([]byte, size<<20)))
			}
			if err := findLeaks(t, used); (err != nil) != row.leaks {
				t.Errorf("the check returns %v, want a leak: %t", err, row.leaks)
			}
		})
	}
}

// resourcesWith measures the heap of this process while planted is live.
func resourcesWith(t *testing.T, planted []byte) resources {
	defer runtime.KeepAlive(planted)
	runtime.GC()
	var encoded bytes.Buffer
	testkit.Must(t, pprof.WriteHeapProfile(&encoded))
	heap, known := splitHeap(t, encoded.Bytes())
	return resources{heap: heap, known: known, goroutines: 1, descriptors: 1}
}
