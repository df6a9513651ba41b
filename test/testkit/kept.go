package testkit

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
)

// Kept returns the path of a file or directory in the user's cache, below underlay-tests. If the
// cache lacks it, create makes it at the given path. name must change with the content.
func Kept(name string, create func(path string) error) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	path := filepath.Join(cache, "underlay-tests", name)
	exists := func() bool { _, err := os.Stat(path); return err == nil }
	if exists() {
		return path, nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	partial := path + "." + rand.Text() // another test may be making it too
	defer os.RemoveAll(partial)
	if err := create(partial); err != nil {
		return "", err
	}
	if err := os.Rename(partial, path); err != nil && !exists() {
		return "", fmt.Errorf("keep %s: %w", name, err)
	}
	return path, nil
}
