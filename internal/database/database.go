// Package database protects Pebble databases from disk failures.
//
// Promise: a full disk neither kills the process nor keeps a database from being opened, see
// [Guard]. A database without its list of tables is reported, see [Exists]; Pebble itself would
// create an empty one and delete the tables. [DiscardIfDamaged] replaces a damaged one. [DB] counts
// reads and writes.
package database

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/underlay/underlay/internal/disk"
)

// Exists reports whether dir holds a database. It fails with disk.ErrCorrupt if dir has tables or
// logs without the file that lists them. Pebble creates these only after that file, so an
// interrupted first start leaves none.
func Exists(dir string) (bool, error) {
	found, err := pebble.Peek(dir, vfs.Default)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("look for a database in %s: %w", dir, err)
	}
	if found.Exists {
		return true, nil
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return false, fmt.Errorf("look for a database in %s: %w", dir, err)
	}
	for _, f := range files {
		if ext := filepath.Ext(f.Name()); ext == ".sst" || ext == ".log" {
			return false, fmt.Errorf("%w: %s has data, but no file marker.manifest.*", disk.ErrCorrupt, dir)
		}
	}
	return false, nil
}
