package diag

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/pause"
)

// localTimeout is the timeout of parts that need no other peer.
const localTimeout = 10 * time.Second

// Process returns the parts that any process can report about itself. If cpu is above 0, they
// include a CPU profile of that length.
func Process(version string, cpu time.Duration) []Part {
	parts := []Part{
		{"version.txt", func(_ context.Context, w io.Writer) error {
			return writeVersion(w, version)
		}, localTimeout},
		{"goroutines.txt", profile("goroutine", 2), localTimeout},
		{"heap.pprof", profile("heap", 0), localTimeout},
		{"limits.txt", writeLimits, localTimeout},
	}
	if cpu > 0 {
		parts = append(parts, Part{"cpu.pprof", profileCPU(cpu), cpu + localTimeout})
	}
	return parts
}

// Text returns a part with the bytes that content returns.
func Text(name string, content func() []byte) Part {
	return Part{name, func(_ context.Context, w io.Writer) error {
		_, err := w.Write(content())
		return err
	}, localTimeout}
}

func writeVersion(w io.Writer, version string) error {
	fmt.Fprintf(w, "underlay %s\n%s %s/%s\ntime %s\n\n", version, runtime.Version(), runtime.GOOS,
		runtime.GOARCH, time.Now().UTC().Format(time.RFC3339))
	if info, ok := debug.ReadBuildInfo(); ok {
		fmt.Fprintln(w, info)
	}
	return nil
}

func profile(name string, form int) func(context.Context, io.Writer) error {
	return func(_ context.Context, w io.Writer) error { return pprof.Lookup(name).WriteTo(w, form) }
}

func profileCPU(d time.Duration) func(context.Context, io.Writer) error {
	return func(ctx context.Context, w io.Writer) error {
		if err := pprof.StartCPUProfile(w); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
		pause.For(ctx, d)
		return ctx.Err()
	}
}

// writeLimits writes the process's limits and their use. It omits files that do not exist on this
// system.
func writeLimits(_ context.Context, w io.Writer) error {
	fmt.Fprintf(w, "GOMAXPROCS %d\nGOMEMLIMIT %d\ngoroutines %d\n", runtime.GOMAXPROCS(0),
		debug.SetMemoryLimit(-1), runtime.NumGoroutine())
	files := []string{"/proc/version", "/proc/self/limits", "/proc/self/status", "/proc/self/io",
		"/proc/self/cgroup", "/proc/meminfo", "/proc/loadavg",
		"/proc/pressure/cpu", "/proc/pressure/io", "/proc/pressure/memory"}
	for _, group := range controlGroups() {
		for _, name := range []string{"memory.max", "memory.high", "memory.current", "memory.events",
			"cpu.max", "cpu.stat", "pids.max", "pids.current"} {
			files = append(files, filepath.Join("/sys/fs/cgroup", group, name))
		}
	}
	for _, file := range files {
		if raw, err := os.ReadFile(file); err == nil {
			fmt.Fprintf(w, "\n== %s\n%s", file, raw)
		}
	}
	return nil
}

// controlGroups returns the control groups of this process, from the innermost to the root.
func controlGroups() []string {
	raw, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil
	}
	_, group, ok := strings.Cut(strings.TrimSpace(string(raw)), "::")
	if !ok {
		return nil
	}
	groups := []string{group}
	for ; group != "/" && group != "."; groups = append(groups, group) {
		group = filepath.Dir(group)
	}
	return slices.Compact(groups)
}

// Disk returns a part with the free space of a directory's disk, and the size of each directory
// below it.
func Disk(dir string) Part {
	return Part{"disk.txt", func(ctx context.Context, w io.Writer) error {
		at, err := disk.Measure(dir)
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "%s: %d bytes, %d free, %d of %d inodes free\n", dir, at.Size, at.Free,
			at.FreeInodes, at.Inodes)
		sizes := make(map[string]int64)
		err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return ctx.Err() // a file that was deleted meanwhile has no size
			}
			if info, err := d.Info(); err == nil {
				in, _ := filepath.Rel(dir, filepath.Dir(path))
				sizes[in] += info.Size()
			}
			return ctx.Err()
		})
		for _, in := range slices.Sorted(maps.Keys(sizes)) {
			fmt.Fprintf(w, "%15d %s\n", sizes[in], in)
		}
		return err
	}, localTimeout}
}
