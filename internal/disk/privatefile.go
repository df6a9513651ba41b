package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// This file writes files that only their owner can access.

// WritePrivate writes a private file. A failure or crash leaves the old content or the new.
func WritePrivate(path string, data []byte) error {
	return CreatePrivate(path, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// CreatePrivate is Write for content that a function writes.
func CreatePrivate(path string, write func(io.Writer) error) error {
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
		err = SyncDir(filepath.Dir(path))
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
