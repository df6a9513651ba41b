package itest

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// StartRelease is Start with the program of a past release, such as "0.5".
func StartRelease(t testing.TB, release string, args ...string) *Cluster {
	t.Helper()
	return startProgram(t, releaseProgram(t, release), nil, args...)
}

// StartProgram is Start with the program at a path.
func StartProgram(t testing.TB, program string, args ...string) *Cluster {
	t.Helper()
	return startProgram(t, program, nil, args...)
}

// Previous returns the path of the previous release's program.
func Previous(t testing.TB) string { t.Helper(); return releaseProgram(t, releases.Previous) }

// commitOf returns the commit of a past release, such as "0.3".
func commitOf(t testing.TB, release string) string {
	t.Helper()
	commit, ok := releases.Commit(release)
	if !ok {
		t.Fatalf("test/releases has no release %q", release)
	}
	return commit
}

// releaseProgram returns the program of a past release. It builds it once from the Git history, and
// keeps it in the user's cache directory. It skips the test if the history is missing the release.
// A build takes minutes, so releases before the previous one run only in fault mode.
func releaseProgram(t testing.TB, release string) string {
	t.Helper()
	if release != releases.Previous && !testkit.FaultMode() {
		t.Skipf("builds release %s: only in fault mode (UNDERLAY_FAULT=1)", release)
	}
	commit := commitOf(t, release)
	path, err := testkit.Cached("underlay-"+commit, func(out string) error {
		if exec.Command("git", "-C", root(), "cat-file", "-e", commit+"^{commit}").Run() != nil {
			t.Skipf("the Git history lacks release %s (%s); run git fetch --unshallow", release, commit)
		}
		dir := t.TempDir()
		if msg, err := exec.Command("sh", "-c", `git -C "$0" archive "$1" | tar -x -C "$2"`, root(),
			commit, dir).CombinedOutput(); err != nil {
			return fmt.Errorf("check out %s: %w: %s", commit, err, msg)
		}
		return compile(dir, "./cmd/underlay", out) // the module may have had another path
	})
	if err != nil {
		t.Fatalf("build release %s: %v", release, err)
	}
	return path
}
