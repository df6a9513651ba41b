package boottest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/underlay/underlay/test/releases"
)

// root is the folder of the repository.
const root = "../.."

// preparePackages returns the package from `make package`, and that of the previous release.
// previous is empty if no release or commit is named, or it is missing from this clone.
func preparePackages(ctx context.Context) (current, previous string, err error) {
	if current, err = releases.LatestPackage(root, runtime.GOARCH+".deb"); err != nil {
		return "", "", err
	}
	commit := os.Getenv(previousVar)
	if released, ok := releases.Commit(commit); ok {
		commit = released
	}
	full, err := commandContext(ctx, "git", "-C", root, "rev-parse", "--verify", "--quiet",
		commit+"^{commit}")
	if err != nil {
		return current, "", nil // the test that needs it reports this
	}
	previous, err = packageOf(ctx, strings.TrimSpace(full))
	return current, previous, err
}

// packageOf returns the package of a commit. It builds the package once and caches it.
func packageOf(ctx context.Context, commit string) (string, error) {
	cache, err := cacheDir()
	if err != nil {
		return "", err
	}
	kept := filepath.Join(cache, "underlay-"+commit+".deb")
	if _, err := os.Stat(kept); err == nil {
		return kept, nil
	}
	fmt.Fprintln(os.Stderr, "boottest: building the package of the previous release; later runs "+
		"reuse it")
	source, err := os.MkdirTemp(cache, "source-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(source)
	archive := source + "/source.tar"
	if _, err := commandContext(ctx, "git", "-C", root, "archive", "--output", archive,
		commit); err != nil {
		return "", err
	}
	if _, err := commandContext(ctx, "tar", "-C", source, "-xf", archive); err != nil {
		return "", err
	}
	if _, err := commandContext(ctx, "make", "-C", source, "package"); err != nil {
		return "", err
	}
	made, err := releases.LatestPackage(source, runtime.GOARCH+".deb")
	if err != nil {
		return "", err
	}
	return kept, os.Rename(made, kept)
}
