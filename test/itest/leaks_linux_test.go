package itest

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	// fineProfile makes a peer's heap profile exact to about a MiB.
	fineProfile = "GODEBUG=memprofilerate=32768"
	// knownGrowth matches the functions whose memory grows during a run: Pebble's memtables and
	// caches, a block of zeros that bitswap allocates once, and raft's connections to former members
	// (see the known limits in consensus/DESIGN.md).
	knownGrowth = `pebble.*/manual\.New|bitswapserver\.New\.func|NetworkTransport\)\.getConn$`
	// memoryCeiling, in MiB, has room for the 80 MiB of the databases, and for garbage.
	memoryCeiling = 256
)

// resources is one measurement of a peer. Sizes are in MiB.
type resources struct {
	memory      int // anonymous, with garbage
	known       int // live, of knownGrowth
	heap        int // the rest of the live heap
	goroutines  int
	descriptors int
}

// resourcesOf measures a peer that has fineProfile in its environment.
func resourcesOf(t *testing.T, p *Peer) resources {
	memory, err := p.Memory()
	open, listErr := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.PID))
	if err = errors.Join(err, listErr); err != nil {
		t.Fatal(err)
	}
	profile := func(name string) []byte {
		content, err := p.Do(http.MethodGet, p.API+"/debug/pprof/"+name)
		if err != nil {
			t.Fatal(err)
		}
		return content
	}
	profile("heap?gc=1") // a sync.Pool keeps its buffers for one collection
	heap, known := splitHeap(t, profile("heap?gc=1"))
	return resources{memory: memory["anonymous"] >> 10, known: known, heap: heap,
		goroutines: numberAfter(t, profile("goroutine?debug=1"), "total "), descriptors: len(open)}
}

// splitHeap returns the live MiB of a heap profile outside and inside knownGrowth.
func splitHeap(t *testing.T, profile []byte) (outside, inside int) {
	file := filepath.Join(t.TempDir(), "heap.pprof")
	if err := os.WriteFile(file, profile, 0o600); err != nil {
		t.Fatal(err)
	}
	report, err := exec.Command("go", "tool", "pprof", "-top", "-unit=B", "-nodefraction=0",
		"-focus="+knownGrowth, file).CombinedOutput()
	if err != nil {
		t.Fatalf("read a heap profile: %v: %s", err, report)
	}
	inside = numberAfter(t, report, "accounting for ")
	return (numberAfter(t, report, "% of ") - inside) >> 20, inside >> 20
}

func numberAfter(t *testing.T, report []byte, label string) (n int) {
	_, rest, _ := strings.Cut(string(report), label)
	if _, err := fmt.Sscanf(rest, "%d", &n); err != nil {
		t.Fatalf("read the number after %q in %.300s: %v", label, report, err)
	}
	return n
}

// checkFlat compares the lowest use in the last third with the highest in the first. Open packs
// grow a little with the content. The databases take longer than a run to fill their memory, so
// the total has only a ceiling.
func checkFlat(t *testing.T, used []resources) {
	third := max(1, len(used)/3)
	for name, of := range map[string]func(resources) int{
		"the heap":    func(u resources) int { return u.heap },
		"goroutines":  func(u resources) int { return u.goroutines },
		"descriptors": func(u resources) int { return u.descriptors },
	} {
		order := func(a, b resources) int { return of(a) - of(b) }
		first := of(slices.MaxFunc(used[:third], order))
		if last := of(slices.MinFunc(used[len(used)-third:], order)); last > first*5/4 {
			t.Errorf("%s grew from %d to %d", name, first, last)
		}
	}
	if last := used[len(used)-1].memory; last > memoryCeiling {
		t.Errorf("the peer uses %d MiB, want at most %d", last, memoryCeiling)
	}
}
