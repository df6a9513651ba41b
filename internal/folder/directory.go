package folder

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"github.com/underlay/underlay/internal/disk"
)

// PartialSuffix ends the name of a file in a directory until its write is complete.
const PartialSuffix = ".part"

// directory is a local folder. Writes to it never fill the peer's data disk.
type directory struct {
	path  string
	data  string // the data directory of the peer
	files fs.FS  // at path, for listings
	// mustExist forbids creating path, which would land on the disk below a missing volume.
	mustExist *atomic.Bool
}

// pathOf returns the path of a file, and refuses names that lead out of the directory.
func (d directory) pathOf(name string) (string, error) {
	if !filepath.IsLocal(name) {
		return "", fmt.Errorf("%q is not the name of a file in %s", name, d.path)
	}
	return filepath.Join(d.path, name), nil
}

func (d directory) List(ctx context.Context, dir string) (map[string]File, error) {
	if _, err := os.Stat(d.path); err != nil {
		return nil, err
	}
	d.mustExist.Store(true)
	sizes := make(map[string]File)
	err := fs.WalkDir(d.files, path.Clean(dir), func(name string, e fs.DirEntry, err error) error {
		switch {
		case e != nil && e.IsDir() && belongsToVolume(e.Name()):
			return fs.SkipDir
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil:
			return err
		case e.IsDir():
			return ctx.Err()
		}
		switch info, err := fs.Stat(d.files, name); {
		case err == nil:
			sizes[name] = File{Size: info.Size()}
		case e.Type() == fs.ModeSymlink && isBrokenLink(err):
			sizes[name] = File{} // opening the file reports the error
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
		return ctx.Err()
	})
	if err == nil {
		_, err = os.Stat(d.path) // the volume may have gone during the walk
	}
	if err != nil {
		return nil, err
	}
	return sizes, nil
}

// belongsToVolume reports whether file systems or file servers keep a directory of this name for
// themselves. It may be unreadable, or have old copies of all files.
func belongsToVolume(dir string) bool {
	switch dir {
	case "lost+found", ".snapshot", ".snapshots", ".zfs", "#snapshot", "#recycle", "@eaDir",
		".AppleDouble", ".Trashes", ".Spotlight-V100", ".fseventsd", "$RECYCLE.BIN",
		"System Volume Information":
		return true
	}
	return false
}

// isBrokenLink reports whether the failure to follow a link is a fact about the link.
func isBrokenLink(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) ||
		errors.Is(err, syscall.ELOOP) || errors.Is(err, syscall.ENOTDIR)
}

func (d directory) Stat(_ context.Context, name string) (File, error) {
	name, err := d.pathOf(name)
	if err != nil {
		return File{}, err
	}
	info, err := os.Stat(name)
	if err != nil {
		return File{}, err
	}
	return File{Size: info.Size()}, nil
}

func (d directory) Open(_ context.Context, name string) (io.ReadCloser, error) {
	file, err := d.open(name)
	if err != nil {
		return nil, err
	}
	return file, nil
}

func (d directory) open(name string) (*os.File, error) {
	name, err := d.pathOf(name)
	if err != nil {
		return nil, err
	}
	return OpenRegular(name)
}

// OpenRegular opens a local file. It refuses pipes and devices, which may block forever.
func OpenRegular(name string) (*os.File, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	return os.Open(name)
}

func (d directory) ReadAt(_ context.Context, name string, p []byte, offset int64) (int, error) {
	file, err := d.open(name)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return file.ReadAt(p, offset)
}

func (d directory) Create(_ context.Context, name string, write func(io.Writer) error) error {
	return d.replace(name, func(w io.Writer) error {
		buffered := bufio.NewWriterSize(w, 64<<10)
		if err := write(buffered); err != nil {
			return err
		}
		return buffered.Flush()
	})
}

func (d directory) Put(_ context.Context, name string, data []byte) error {
	return d.replace(name, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// replace writes a file under a temporary name, and renames it.
func (d directory) replace(name string, write func(io.Writer) error) error {
	name, err := d.pathOf(name)
	if err != nil {
		return err
	}
	if err := d.makeDir(filepath.Dir(name)); err != nil {
		return markFull(err)
	}
	d.mustExist.Store(true)
	// After a crash, the next attempt uses the same file.
	file, err := os.OpenFile(name+PartialSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return markFull(err)
	}
	fillErr := d.fill(file, write)
	err = cmp.Or(fillErr, markFull(file.Close()))
	if err == nil {
		err = markFull(os.Rename(file.Name(), name))
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return markFull(disk.SyncDirIfSupported(filepath.Dir(name)))
}

// markFull adds [ErrFull] to the error of a full disk or quota. It is not for the errors of a
// file's source, which may be another full disk.
func markFull(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w; free space on the disk, or raise its quota: %w", ErrFull, err)
	}
	return err
}

// diskFullWriter applies markFull to the errors of a file.
type diskFullWriter struct{ file *os.File }

func (w diskFullWriter) Write(p []byte) (int, error) {
	n, err := w.file.Write(p)
	return n, markFull(err)
}

// makeDir creates a directory and its parents durably.
func (d directory) makeDir(dir string) error {
	mustExist := d.mustExist.Load() // first, because another write may be creating the directory
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if dir == d.path && mustExist {
		return MissingDirectory(dir)
	}
	parent := filepath.Dir(dir)
	if err := d.makeDir(parent); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return disk.SyncDirIfSupported(parent)
}

// MissingDirectory returns the error for a folder's directory that must exist. It is no
// [fs.ErrNotExist], because it says nothing about the files.
func MissingDirectory(path string) error {
	return fmt.Errorf("the directory %s does not exist; mount its volume, or create the directory "+
		"there for the peer's user", path)
}

// fill writes the content of a file, and syncs it.
func (d directory) fill(file *os.File, write func(io.Writer) error) error {
	var w io.Writer = diskFullWriter{file}
	if d.data != "" && disk.SameFileSystem(d.path, d.data) {
		w = minFreeWriter{w, d.data, minFreeSpace}
	}
	if err := write(w); err != nil {
		return err
	}
	return markFull(file.Sync())
}

func (d directory) Remove(_ context.Context, name string) error {
	name, err := d.pathOf(name)
	if err != nil {
		return err
	}
	if err := os.Remove(name); errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(d.path); err != nil && d.mustExist.Load() {
			return MissingDirectory(d.path)
		}
		return nil
	} else if err != nil {
		return err
	}
	return disk.SyncDirIfSupported(filepath.Dir(name))
}

// minFreeSpace is the space that a write leaves on the peer's disk. A peer without space cannot
// even record the failure.
const minFreeSpace = 96 << 20

// minFreeWriter refuses writes that would leave less than minFree bytes on the disk of dir.
type minFreeWriter struct {
	io.Writer
	dir     string
	minFree int64
}

func (w minFreeWriter) Write(p []byte) (int, error) {
	if space, err := disk.Measure(w.dir); err == nil && space.Free-int64(len(p)) < w.minFree {
		return 0, fmt.Errorf("%w: it would fill the disk of the peer's data; write to another disk",
			ErrFull)
	}
	return w.Writer.Write(p)
}
