package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
)

// This file writes files that only their owner can access.

// WritePrivate writes a private file. A failure or crash leaves the old content or the new.
func WritePrivate(path string, data []byte) error {
	return CreatePrivate(path, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// CreatePrivate is WritePrivate for content that a function writes.
func CreatePrivate(path string, write func(io.Writer) error) error {
	return createPrivate(path, func(file *os.File) error { return write(file) }, SyncDir)
}

// CreateForUser is [CreatePrivate] for a file outside the peer's data, which may be on a share. See
// [SyncDirIfSupported].
func CreateForUser(path string, write func(io.Writer) error) error {
	return createPrivate(path, func(file *os.File) error { return write(file) }, SyncDirIfSupported)
}

// Access is the mode and the owner of a file. An ID of -1 stands for that of this process.
type Access struct {
	Mode     os.FileMode
	UID, GID int
}

// WriteWithAccess is [WritePrivate] for a file that others need. It never has another access.
func WriteWithAccess(path string, data []byte, a Access) error {
	return createPrivate(path, func(file *os.File) error {
		_, err := file.Write(data)
		return errors.Join(err, file.Chown(a.UID, a.GID), file.Chmod(a.Mode))
	}, SyncDirIfSupported)
}

func createPrivate(path string, write func(*os.File) error, syncDir func(string) error) error {
	tmp, err := os.CreateTemp(filepath.Dir(path), ".tmp-*")
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		failed.Path = filepath.Dir(path) // the temporary name means nothing to users
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer os.Remove(tmp.Name()) // fails harmlessly once renamed
	err = errors.Join(write(tmp), tmp.Sync(), tmp.Close())
	if err == nil {
		err = os.Rename(tmp.Name(), path)
	}
	if err == nil {
		err = syncDir(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// SyncDir makes new names in a directory durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// SyncDirIfSupported is [SyncDir], but accepts a file system that cannot sync a directory, such as
// some SMB and FUSE shares. The peer's own data must not rely on it.
func SyncDirIfSupported(dir string) error {
	err := SyncDir(dir)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
