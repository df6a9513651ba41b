package moves

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/underlay/underlay/internal/disk"
)

// folder is a directory, or a prefix in a bucket.
type folder interface {
	// list returns the files at any depth, with their sizes.
	list(ctx context.Context) (map[string]int64, error)
	open(ctx context.Context, name string) (io.ReadCloser, error)
	// create writes a file atomically.
	create(ctx context.Context, name string, write func(io.Writer) error) error
}

func (r *run) openFolder(ctx context.Context, place string) (folder, error) {
	if !isBucket(place) {
		return directory{place, filepath.Dir(r.o.Dir)}, nil
	}
	return r.openBucket(ctx, place)
}

// directory is a local folder. Writes to it never fill the peer's data disk.
type directory struct {
	path string
	data string // the data directory of the peer
}

func (d directory) list(ctx context.Context) (map[string]int64, error) {
	sizes := make(map[string]int64)
	err := fs.WalkDir(os.DirFS(d.path), ".", func(name string, e fs.DirEntry, err error) error {
		if name == "lost+found" {
			return fs.SkipDir
		}
		if err != nil {
			return err
		}
		if !e.IsDir() {
			sizes[name] = 0
			if info, err := e.Info(); err == nil { // opening it reports the error
				sizes[name] = info.Size()
			}
		}
		return ctx.Err()
	})
	return sizes, err
}

func (d directory) open(_ context.Context, name string) (io.ReadCloser, error) {
	return openRegular(filepath.Join(d.path, name))
}

// openRegular refuses pipes and devices, which may block forever.
func openRegular(name string) (io.ReadCloser, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	return os.Open(name)
}

func (d directory) create(_ context.Context, name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(d.path, 0o700); err != nil {
		return err
	}
	name = filepath.Join(d.path, name)
	// After a crash, the next attempt uses the same file.
	file, err := os.OpenFile(name+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	fillErr := d.fill(file, write)
	closeErr := file.Close()
	if err := cmp.Or(fillErr, closeErr); err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	if err := os.Rename(file.Name(), name); err != nil {
		return err
	}
	return disk.SyncDir(d.path)
}

// fill writes the content of a file, and syncs it.
func (d directory) fill(file *os.File, write func(io.Writer) error) error {
	buffered := bufio.NewWriterSize(file, 64<<10)
	var w io.Writer = buffered
	if disk.Same(d.path, d.data) {
		w = reserveWriter{w, d.data}
	}
	if err := write(w); err != nil {
		return err
	}
	if err := buffered.Flush(); err != nil {
		return err
	}
	return file.Sync()
}

// keepFree is the space that an export leaves on the peer's disk. A peer without space cannot even
// record the end of the move.
const keepFree = 96 << 20

// reserveWriter refuses writes that would leave less than keepFree on the disk of dir.
type reserveWriter struct {
	io.Writer
	dir string
}

func (s reserveWriter) Write(p []byte) (int, error) {
	if space, err := disk.Measure(s.dir); err == nil && space.Free-int64(len(p)) < keepFree {
		return 0, errors.New("it would fill the disk of the peer's data; export to another disk")
	}
	return s.Writer.Write(p)
}
