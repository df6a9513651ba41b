package docs

import (
	"os/exec"
	"testing"
)

// BuildSite builds the manual of a repository as make docs does, and returns the temporary
// directory with the website. It skips the test if MkDocs is not installed.
func BuildSite(t testing.TB, repository string) string {
	t.Helper()
	if _, err := exec.LookPath("mkdocs"); err != nil {
		t.Skip("needs mkdocs (Debian: apt-get install mkdocs)")
	}
	site := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "mkdocs", "build", "--site-dir", site)
	cmd.Dir = repository
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("mkdocs build: %v\n%s", err, out)
	}
	return site
}
