package docs

import (
	"os/exec"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// BuildSite builds the manual of a repository as make docs does, and returns the temporary
// directory with the website. It needs MkDocs.
func BuildSite(t testing.TB, repository string) string {
	t.Helper()
	mkdocs := testkit.Program(t, "mkdocs", "mkdocs")
	site := t.TempDir()
	cmd := exec.CommandContext(t.Context(), mkdocs, "build", "--site-dir", site)
	cmd.Dir = repository
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("mkdocs build: %v\n%s", err, out)
	}
	return site
}
