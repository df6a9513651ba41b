package blockfiles

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// movedSuffix marks an emptied directory that is being removed.
const movedSuffix = ".moved"

// dirs returns a store's directories in a repository. The one with the index comes last, because
// block files left without an index would be an error.
func dirs(repo string) []string {
	return []string{filepath.Join(repo, flatDir), filepath.Join(repo, fileDir)}
}

// Exists reports whether a repository has blocks in this format.
func Exists(repo string) (bool, error) {
	for _, dir := range dirs(repo) {
		if err := os.RemoveAll(dir + movedSuffix); err != nil {
			return false, err
		}
		_, err := os.Lstat(dir)
		if !errors.Is(err, fs.ErrNotExist) {
			return err == nil, err
		}
	}
	return false, nil
}

// Remove closes an empty store and removes its files. It first renames each directory, because the
// next start would refuse one with missing files.
func (s *store) Remove() error {
	err := s.Close()
	for _, dir := range dirs(s.dir) {
		if err == nil {
			err = os.Rename(dir, dir+movedSuffix)
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		err = errors.Join(err, os.RemoveAll(dir+movedSuffix))
	}
	return err
}
