package lint

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// The tests install the same packages on every day, from whichever registry the machine uses.
func TestPackagesAreLocked(t *testing.T) {
	manifests, faults := lockFaults(t, os.DirFS("../.."))
	if manifests == 0 {
		t.Error("found no package.json")
	}
	for _, fault := range faults {
		t.Errorf("%s; in that folder, run: npm install --package-lock-only "+
			"--omit-lockfile-registry-resolved", fault)
	}
}

func TestFaultsOfLockFilesAreFound(t *testing.T) {
	const start = `{"packages": {"": {}, "node_modules/a": `
	for name, row := range map[string]struct{ lock, want string }{
		"a good one":   {start + `{"integrity": "sha512-a"}}}`, ""},
		"no lock file": {"", "web/package-lock.json: file does not exist"},
		"a host": {start + `{"integrity": "sha512-a", "resolved": "https://example.com/a.tgz"}}}`,
			"names the host of node_modules/a"},
		"no checksum": {start + `{}}}`, "no checksum of node_modules/a"},
		"no packages": {`{"lockfileVersion": 1}`, "lists no packages"},
	} {
		tree := fstest.MapFS{"web/package.json": {}, "web/node_modules/a/package.json": {}}
		if row.lock != "" {
			tree["web/package-lock.json"] = &fstest.MapFile{Data: []byte(row.lock)}
		}
		_, faults := lockFaults(t, tree)
		if got := fmt.Sprint(faults); len(faults) != min(len(row.want), 1) ||
			!strings.Contains(got, row.want) {
			t.Errorf("%s: got %s, want %q", name, got, row.want)
		}
	}
}

// lockFaults counts the files package.json of a tree, and returns the faults of their lock files.
func lockFaults(t *testing.T, tree fs.FS) (manifests int, faults []error) {
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "node_modules"}, entry.Name()):
			return fs.SkipDir
		case entry.Name() == "package.json":
			manifests++
			if err := checkLockFile(tree, path.Join(path.Dir(name), "package-lock.json")); err != nil {
				faults = append(faults, err)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return manifests, faults
}

func checkLockFile(tree fs.FS, name string) error {
	text, err := fs.ReadFile(tree, name)
	if err != nil {
		return err
	}
	var lock struct {
		Packages map[string]struct {
			Resolved  string `json:"resolved"`
			Integrity string `json:"integrity"`
			InBundle  bool   `json:"inBundle"` // the checksum of another package covers it
		} `json:"packages"`
	}
	if err := json.Unmarshal(text, &lock); err != nil {
		return fmt.Errorf("decode %s: %w", name, err)
	}
	if len(lock.Packages) == 0 {
		return fmt.Errorf("%s lists no packages", name)
	}
	delete(lock.Packages, "") // the folder's own package
	for _, key := range slices.Sorted(maps.Keys(lock.Packages)) {
		switch locked := lock.Packages[key]; {
		case locked.Resolved != "":
			return fmt.Errorf("%s names the host of %s", name, key)
		case locked.Integrity == "" && !locked.InBundle:
			return fmt.Errorf("%s has no checksum of %s", name, key)
		}
	}
	return nil
}
