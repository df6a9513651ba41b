package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
)

// Options configure a Repository.
type Options struct {
	Folder folder.Folder
	// HighLatency says that a request to the folder costs more than sending a megabyte.
	HighLatency bool
	// Dir is a local directory for the catalog and for temporary files. One Repository at a time uses
	// it.
	Dir     string
	Secrets Secrets
	Now     func() time.Time
	Logger  *slog.Logger

	// These fields carry the results of earlier jobs.
	Authenticated    AuthenticatedRange
	UnrecordedDamage []string // see Repository.UnrecordedDamage
}

// Repository is an open destination. One goroutine at a time may use it.
type Repository struct {
	o        Options
	catalog  *catalog
	packSize int // tests make it small
	hadFiles atomic.Bool

	mu         sync.Mutex
	unrecorded map[string]bool
}

// New returns a repository, without reading anything yet. Close must be called.
func New(o Options) *Repository {
	repo := &Repository{o: o, packSize: packBytes, unrecorded: make(map[string]bool),
		catalog: &catalog{dir: filepath.Join(o.Dir, "catalog"), log: o.Logger}}
	for _, name := range o.UnrecordedDamage {
		repo.unrecorded[name] = true
	}
	return repo
}

// Close closes the catalog.
func (repo *Repository) Close() error { return repo.catalog.close() }

// JobHooks connects a backup, a check or a prune with its caller. Any goroutine may call its
// methods.
type JobHooks interface {
	// CheckExclusive returns nil if no other job on the destination has begun since this one.
	CheckExclusive(ctx context.Context) error
	// Step names the current step.
	Step(text string)
	// CountBytes counts bytes of content that were read, and bytes that were written.
	CountBytes(read, written int)
	// Report receives a problem that does not end the job.
	Report(Problem)
}

var errGone = errors.New("the destination is gone; is it mounted?")

// listing returns the files in a folder of the destination. A destination that is missing has
// none, unless it had files before.
func (repo *Repository) listing(ctx context.Context, dir string) (map[string]folder.File, error) {
	all, err := repo.o.Folder.List(ctx, dir)
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && repo.hadFiles.Load(): // the cause must not pass for a lost file
		return nil, fmt.Errorf("list %s: %w %s", dir, errGone, err.Error())
	case err != nil && !missing:
		return nil, fmt.Errorf("list %s: %w", dir, err)
	case len(all) > 0:
		repo.hadFiles.Store(true)
	}
	return all, nil
}

// readFile returns the start of a file, up to limit bytes. A longer one then fails its checksum, or
// has only needless bytes at its end. readFile uses buffer if that is large enough.
func (repo *Repository) readFile(ctx context.Context, file string, limit int64,
	buffer []byte) ([]byte, error) {
	in, err := repo.o.Folder.Open(ctx, file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	defer in.Close()
	data := bytes.NewBuffer(buffer[:0])
	if _, err := data.ReadFrom(io.LimitReader(in, limit)); err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	return data.Bytes(), nil
}

func (repo *Repository) put(ctx context.Context, w JobHooks, file string, data []byte) error {
	if err := repo.o.Folder.Put(ctx, file, data); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	w.CountBytes(0, len(data))
	return nil
}

// tempFile returns a local file that disappears when it is closed, or the process ends.
func (repo *Repository) tempFile() (*os.File, error) {
	if err := os.MkdirAll(repo.o.Dir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp(repo.o.Dir, "part-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// minFreeSpace is the space that the catalog and temporary files leave on the peer's disk. On a
// full disk the catalog's database would wait for ever.
const minFreeSpace = 64 << 20

func checkFreeSpace(dir string) error {
	if space, err := disk.Measure(dir); err == nil && space.Free < minFreeSpace {
		return fmt.Errorf("the disk of %s is full; backups and restores need some room there", dir)
	}
	return nil
}

// freeSpaceGuard refuses writes to a file in dir when its disk is full.
type freeSpaceGuard struct{ dir string }

// Write implements io.Writer.
func (g freeSpaceGuard) Write(p []byte) (int, error) { return len(p), checkFreeSpace(g.dir) }

type byteLimiter struct{ limiter *rate.Limiter }

// newByteLimiter returns a rate limiter. 0 means no limit.
func newByteLimiter(bytesPerSecond uint64) byteLimiter {
	if bytesPerSecond == 0 {
		return byteLimiter{}
	}
	return byteLimiter{rate.NewLimiter(rate.Limit(bytesPerSecond), int(max(bytesPerSecond/10, 1)))}
}

func (l byteLimiter) wait(ctx context.Context, bytes int) error {
	for l.limiter != nil && bytes > 0 {
		n := min(bytes, l.limiter.Burst())
		if err := l.limiter.WaitN(ctx, n); err != nil {
			return err
		}
		bytes -= n
	}
	return ctx.Err()
}
