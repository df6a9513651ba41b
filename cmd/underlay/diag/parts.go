package diag

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
)

// localTimeout is the timeout of parts that need no other peer.
const localTimeout = 10 * time.Second

// Process returns the parts that any process can report about itself. If cpu is above 0, they
// include a CPU profile of that length.
func Process(version string, cpu time.Duration) []Part {
	parts := []Part{
		Text("version.txt", func() []byte { return describeBuild(version) }),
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

func describeBuild(version string) []byte {
	text := fmt.Appendf(nil, "underlay %s\n%s %s/%s\ntime %s\n\n", version, runtime.Version(),
		runtime.GOOS, runtime.GOARCH, time.Now().UTC().Format(time.RFC3339))
	if info, ok := debug.ReadBuildInfo(); ok {
		text = fmt.Appendln(text, info)
	}
	return text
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
		syncs.Sleep(ctx, d)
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
		if at.Unsized {
			at = disk.Space{} // as the file system reports it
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

// requestTimeout is how long the process's own API may take to respond. Without a leader, some
// requests never return.
const requestTimeout = 5 * time.Second

// Request returns a part with a handler's response to a request line, such as "GET /health".
// headers are name and value pairs.
func Request(name string, h http.Handler, line string, headers ...string) Part {
	method, url, _ := strings.Cut(line, " ")
	return Part{name, func(ctx context.Context, w io.Writer) error {
		r, err := http.NewRequestWithContext(ctx, method, url, nil)
		if err != nil {
			return err
		}
		r.RequestURI = url
		r.RemoteAddr = "127.0.0.1:0"
		r.Host = "127.0.0.1"
		for i := 0; i+1 < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		a := request.Record(h, r)
		if _, err := a.Body.WriteTo(w); err != nil {
			return err
		}
		switch {
		case a.Status == http.StatusNotFound:
			return errors.New("there is no such route")
		case a.Status >= 400:
			return fmt.Errorf("%s: status %d", line, a.Status)
		}
		return ctx.Err()
	}, requestTimeout}
}
