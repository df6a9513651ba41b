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
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/feature/moves/folder"
	"github.com/underlay/underlay/internal/disk"
)

// Options configure a Vault.
type Options struct {
	Folder folder.Folder
	// Far says that a request to the folder costs more than sending a megabyte.
	Far bool
	// Dir is a local directory for the catalog and for temporary files. One Vault at a time uses it.
	Dir     string
	Secrets Secrets
	Now     func() time.Time
	Logger  *slog.Logger

	// The caller may know these from earlier work.
	Proven  Proven
	Unnoted []string // see Vault.Unnoted
}

// Vault is an open destination. One goroutine at a time may use it.
type Vault struct {
	o        Options
	catalog  *catalog
	packSize int // tests make it small

	mu      sync.Mutex
	unnoted map[string]bool
}

// New returns a vault, without reading anything yet. Close must be called.
func New(o Options) *Vault {
	v := &Vault{o: o, packSize: packBytes, unnoted: make(map[string]bool),
		catalog: &catalog{dir: filepath.Join(o.Dir, "catalog"), log: o.Logger}}
	for _, name := range o.Unnoted {
		v.unnoted[name] = true
	}
	return v
}

// Close closes the catalog.
func (v *Vault) Close() error { return v.catalog.close() }

// Work connects a backup, a check or a prune with its caller. Any goroutine may call its methods.
type Work interface {
	// Confirm returns nil if no other work on the destination has begun since this one.
	Confirm(ctx context.Context) error
	// Step names the current step.
	Step(text string)
	// Moved counts bytes of content that were read, and bytes that were written.
	Moved(read, written int)
	// Report receives a problem that does not end the work.
	Report(Problem)
}

// listing returns the files in a folder of the destination. One that is missing has none.
func (v *Vault) listing(ctx context.Context, dir string) (map[string]folder.File, error) {
	all, err := v.o.Folder.List(ctx, dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	return all, nil
}

// readFile returns the start of a file, up to limit bytes. A longer one then fails its checksum, or
// has only needless bytes at its end. readFile uses buffer if that is large enough.
func (v *Vault) readFile(ctx context.Context, file string, limit int64,
	buffer []byte) ([]byte, error) {
	in, err := v.o.Folder.Open(ctx, file)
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

func (v *Vault) put(ctx context.Context, w Work, file string, data []byte) error {
	if err := v.o.Folder.Put(ctx, file, data); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	w.Moved(0, len(data))
	return nil
}

// temporary returns a local file that disappears when it is closed, or the process ends.
func (v *Vault) temporary() (*os.File, error) {
	if err := os.MkdirAll(v.o.Dir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp(v.o.Dir, "part-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// keepFree is the space that the catalog and temporary files leave on the peer's disk. On a full
// disk the catalog's database would wait for ever.
const keepFree = 64 << 20

func checkRoom(dir string) error {
	if space, err := disk.Measure(dir); err == nil && space.Free < keepFree {
		return fmt.Errorf("the disk of %s is full; backups and restores need some room there", dir)
	}
	return nil
}

// roomWriter refuses writes to a file in dir when its disk is full.
type roomWriter struct{ dir string }

// Write implements io.Writer.
func (w roomWriter) Write(p []byte) (int, error) { return len(p), checkRoom(w.dir) }

// pace limits bytes per second.
type pace struct{ limiter *rate.Limiter }

// newPace returns a limit; 0: none.
func newPace(bytesPerSecond uint64) pace {
	if bytesPerSecond == 0 {
		return pace{}
	}
	return pace{rate.NewLimiter(rate.Limit(bytesPerSecond), int(max(bytesPerSecond/10, 1)))}
}

func (p pace) wait(ctx context.Context, bytes int) error {
	for p.limiter != nil && bytes > 0 {
		n := min(bytes, p.limiter.Burst())
		if err := p.limiter.WaitN(ctx, n); err != nil {
			return err
		}
		bytes -= n
	}
	return ctx.Err()
}
