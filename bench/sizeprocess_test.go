package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// memoryLimit is the MemoryHigh of the service on a machine with 4 GiB.
const memoryLimit = 2800 << 20

// limitMemory gives the programs of both sides the soft limit that a peer derives from a control
// group with memoryLimit. watchMemory enforces the hard one. The page cache is not limited.
func limitMemory(b *testing.B) { b.Setenv("GOMEMLIMIT", strconv.Itoa(memoryLimit/5*4)) }

// watchMemory samples the anonymous memory of a process until peak is called, which returns MiB.
// The benchmark fails if that exceeds memoryLimit.
func watchMemory(b *testing.B, pid int) (peak func() float64) {
	ctx, cancel := context.WithCancel(b.Context())
	var watching sync.WaitGroup
	b.Cleanup(watching.Wait)
	var kib int64
	watching.Go(func() {
		for more := true; more; more = syncs.Sleep(ctx, 50*time.Millisecond) {
			now, _ := processFigure(pid, "status", "RssAnon:") // the work fails if the process ends
			kib = max(kib, now)
		}
	})
	return func() float64 {
		cancel()
		watching.Wait()
		if kib == 0 || kib<<10 > memoryLimit {
			b.Errorf("a process has used %d MiB, want at most %d", kib>>10, memoryLimit>>20)
		}
		return float64(kib) / 1024
	}
}

// bytesRead returns the bytes that a process has read so far, whether they were cached or not.
func bytesRead(b *testing.B, pid int) int64 {
	n, err := processFigure(pid, "io", "rchar:")
	if err != nil {
		b.Fatal(err)
	}
	return n
}

func processFigure(pid int, file, name string) (int64, error) {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		return 0, err
	}
	_, rest, found := strings.Cut(string(raw), name)
	if !found {
		return 0, fmt.Errorf("the kernel does not report %s for process %d", name, pid)
	}
	return strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
}

// evictedFiles has the sizes of files that were removed from the page cache, by their names.
type evictedFiles map[string]int64

// evict removes the existing ones of some files from the page cache.
func evict(b *testing.B, files []string) evictedFiles {
	sizes := make(evictedFiles)
	for _, name := range files {
		info, err := os.Stat(name)
		if errors.Is(err, os.ErrNotExist) {
			continue // an earlier collection has merged a small pack
		}
		var file *os.File
		if err == nil {
			file, err = os.Open(name)
		}
		if err == nil {
			err = errors.Join(file.Sync(), dropPages(file), file.Close())
		}
		if err != nil {
			b.Fatal(err)
		}
		sizes[name] = info.Size()
	}
	if sizes.readShare(b) > 0 {
		b.Fatal("files stay in the page cache; set TMPDIR to a directory on a disk")
	}
	return sizes
}

// readShare returns the share of the bytes that any program has read since, or NaN without files.
// It may be too high, because the kernel reads ahead. A file that is gone counts as copied.
func (e evictedFiles) readShare(b *testing.B) float64 {
	var read, all int64
	for name, size := range e {
		pages, err := cachedPages(name)
		if errors.Is(err, os.ErrNotExist) {
			read += size
		} else if err != nil {
			b.Fatalf("look for %s in the page cache: %v", name, err)
		}
		var cached int64
		for _, page := range pages {
			cached += int64(page&1) * int64(os.Getpagesize())
		}
		read, all = read+min(cached, size), all+size
	}
	return float64(read) / float64(all)
}
