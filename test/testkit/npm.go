package testkit

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// NPMInstall copies a package.json, its lock file and further files into a temporary directory,
// installs the locked dependencies and returns the directory. Without npm the test is skipped,
// except in CI.
func NPMInstall(t testing.TB, from string, files ...string) string {
	t.Helper()
	npm, dir := Program(t, "npm", "npm"), t.TempDir()
	for _, name := range append([]string{"package.json", "package-lock.json"}, files...) {
		raw, err := os.ReadFile(filepath.Join(from, name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), raw, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	installed := os.DirFS(nodeModules(t, npm, dir)) // copied, because some tests change the files
	if err := os.CopyFS(filepath.Join(dir, "node_modules"), installed); err != nil {
		t.Fatal(err)
	}
	return dir
}

// nodeModules returns the installed dependencies of the package in dir, from the user's cache.
func nodeModules(t testing.TB, npm, dir string) string {
	t.Helper()
	key := sha256.Sum256(slices.Concat(ReadFile(t, filepath.Join(dir, "package.json")),
		ReadFile(t, filepath.Join(dir, "package-lock.json"))))
	cached, err := Cached(fmt.Sprintf("npm-%.6x", key), func(path string) error {
		cmd := exec.Command(npm, "ci", "--no-audit", "--no-fund", "--ignore-scripts", "--engine-strict")
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("npm ci: %w\n%s", err, out)
		}
		installed := filepath.Join(dir, "node_modules")
		return errors.Join(os.CopyFS(path, os.DirFS(installed)), os.RemoveAll(installed))
	})
	if err != nil {
		t.Fatal(err)
	}
	return cached
}
