package policy

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/logging"
)

const (
	// fileSuffix is the suffix of denylists.
	fileSuffix = ".deny"
	// maxListBytes bounds a list.
	maxListBytes = 128 << 20
)

// directory holds the operator's lists. Only one goroutine at a time may call scan.
type directory struct {
	path     string
	copyDir  string // directory for copies of the lists; empty: none
	log      *slog.Logger
	failures logging.Throttle // about the directory itself
	ignored  []string         // names of the files that are not lists, as of the last scan
	files    map[string]*file // by name

	onDiff func(before, after []*list) // see Policy.loadSources

	result atomic.Pointer[scanResult] // any goroutine may read it
}

// scanResult is the content of a directory at its last scan.
type scanResult struct {
	lists  []*list // ordered by name
	broken int     // files that cannot be read
}

// file is a denylist in the directory.
type file struct {
	path     string
	saved    savedCopy
	seen     stamp // state at the last scan
	loaded   stamp // state that was read, or could not be read
	list     *list // the last valid list; nil: there was none
	broken   bool  // list is older than the file
	failures logging.Throttle
}

// stamp identifies a version of a file.
type stamp struct {
	size int64 // -1: there is no regular file
	time time.Time
}

func newDirectory(path string, o Options) *directory {
	d := &directory{path: path, copyDir: o.CopyDir, log: o.Logger, failures: logging.Throttle{
		Logger:          o.Logger.With("directory", path),
		FailureMessage:  "cannot read the directory of denylists; the lists that were read stay in force",
		RecoveryMessage: "the directory of denylists can be read again",
	}}
	d.result.Store(new(scanResult))
	return d
}

func (d *directory) newFile(name string) *file {
	path := filepath.Join(d.path, name)
	return &file{path: path, saved: copyOf(d.copyDir, path), failures: logging.Throttle{
		Logger:          d.log.With("file", path),
		FailureMessage:  "cannot read a denylist; the previous version stays in force",
		RecoveryMessage: "the denylist can be read again",
	}}
}

// scan reads the files that have changed, and reports whether the rules have changed. It skips a
// file that is still being written, except at the first scan.
func (d *directory) scan(first bool) (changed bool) {
	entries, err := os.ReadDir(d.path)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	d.failures.Record(err)
	if err != nil {
		return false
	}
	d.warnOfOthers(entries)
	known := d.files
	result := new(scanResult)
	d.files = make(map[string]*file)
	for _, e := range entries {
		if filepath.Ext(e.Name()) != fileSuffix || e.IsDir() {
			continue
		}
		f := known[e.Name()]
		if f == nil {
			f = d.newFile(e.Name())
		}
		delete(known, e.Name())
		d.files[e.Name()] = f
		changed = d.reloadIfChanged(f, first) || changed
		if f.list != nil {
			result.lists = append(result.lists, f.list)
		}
		if f.broken {
			result.broken++
		}
	}
	for _, f := range known {
		d.log.Info("a denylist was removed", "file", f.path)
		_ = os.Remove(string(f.saved)) // there is no copy if the list was never valid
		changed = true
	}
	d.result.Store(result)
	return changed
}

// warnOfOthers logs new files that may be meant as lists, such as a.deny.txt.
func (d *directory) warnOfOthers(entries []fs.DirEntry) {
	var ignored []string
	for _, e := range entries {
		name := e.Name()
		if ext := filepath.Ext(name); ext == fileSuffix || ext == ".tmp" || name[0] == '.' || e.IsDir() {
			continue
		}
		ignored = append(ignored, name)
		if !slices.Contains(d.ignored, name) {
			d.log.Warn("a file is not in force as a denylist; its name must end in "+fileSuffix, "file",
				filepath.Join(d.path, name))
		}
	}
	d.ignored = ignored
}

// reloadIfChanged reads a file if it has changed, and reports whether the rules have changed.
func (d *directory) reloadIfChanged(f *file, first bool) (changed bool) {
	now := stamp{size: -1}
	info, err := os.Stat(f.path)
	switch {
	case err != nil:
	case !info.Mode().IsRegular():
		err = errors.New("it is not a regular file")
	default:
		now = stamp{info.Size(), info.ModTime()}
	}
	settled := first || now == f.seen
	f.seen = now
	if now == f.loaded || !settled {
		return false
	}
	var l *list
	if err == nil {
		l, err = f.read(d.onDiff)
	}
	if err != nil && f.list == nil {
		l, _, _ = readFile(filepath.Base(f.path), string(f.saved)) // nil without a copy
	}
	f.loaded = now
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		f.loaded = stamp{} // try again, since a stamp does not show permissions
	}
	f.failures.Record(err)
	f.broken = err != nil
	if l != nil {
		logList(d.log, f.path, l)
		f.list = l
	}
	return l != nil
}

// read reads the list in a file, and saves a copy in case the file is broken at the next start.
func (f *file) read(onDiff func(before, after []*list)) (*list, error) {
	l, data, err := readFile(filepath.Base(f.path), f.path)
	if err != nil {
		return nil, err
	}
	if onDiff != nil && !fileEquals(string(f.saved), data) {
		before, _, _ := readFile(filepath.Base(f.path), string(f.saved)) // nil without a copy
		onDiff([]*list{before}, []*list{l})
	}
	if err := f.saved.save(data); err != nil {
		f.failures.Logger.Error("the denylist is in force, but its copy cannot be saved", "error", err)
	}
	return l, nil
}

// logList logs a list read from a file or URL, and its invalid lines.
func logList(log *slog.Logger, source string, l *list) {
	log.Info("denylist read", "list", source, "rules", l.size, "faults", l.faults)
	for _, f := range l.invalid {
		log.Warn("a line of a denylist is invalid", "line", fmt.Sprintf("%s:%d", source, f.line),
			"error", f.why)
	}
	if more := l.faults - len(l.invalid); more > 0 {
		log.Warn("more lines of a denylist are invalid", "list", source, "lines", more)
	}
}
