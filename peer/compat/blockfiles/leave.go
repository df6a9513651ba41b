package blockfiles

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// leftSuffix marks a directory without blocks that is being removed.
const leftSuffix = ".moved"

// dirs are the directories of a store in a repository. The index is last, because remaining files
// without an index would be an error.
func dirs(repo string) []string {
	return []string{filepath.Join(repo, flatDir), filepath.Join(repo, fileDir)}
}

// Exists reports whether a repository has blocks in this format.
func Exists(repo string) (bool, error) {
	for _, dir := range dirs(repo) {
		if err := os.RemoveAll(dir + leftSuffix); err != nil {
			return false, err
		}
		_, err := os.Lstat(dir)
		if !errors.Is(err, fs.ErrNotExist) {
			return err == nil, err
		}
	}
	return false, nil
}

// Remove closes a store without blocks and removes its files. It first renames each directory,
// because the next start would refuse one with missing files.
func (s *store) Remove() error {
	err := s.Close()
	for _, dir := range dirs(s.dir) {
		if err == nil {
			err = os.Rename(dir, dir+leftSuffix)
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		err = errors.Join(err, os.RemoveAll(dir+leftSuffix))
	}
	return err
}
