package testkit

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Cached returns the path of a file or directory in the user's cache, below underlay-tests. If the
// cache does not have it, create makes it at the given path. name must change with the content.
// Tests take turns, also across processes, so only the first one creates it.
func Cached(name string, create func(path string) error) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	path := filepath.Join(cache, "underlay-tests", name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	lock, err := os.Create(path + ".lock")
	if err != nil {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	defer lock.Close() // releases the lock
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	partial := path + ".partial"
	if err := os.RemoveAll(partial); err != nil { // left by an interrupted test
		return "", err
	}
	if err := create(partial); err != nil {
		return "", err
	}
	return path, os.Rename(partial, path)
}
