package releases

import (
	"maps"
	"os"
	"regexp"
	"testing"
)

// find returns the submatches of each line of a file that matches the pattern.
func find(t *testing.T, file, pattern string) [][]string {
	t.Helper()
	text, err := os.ReadFile("../../" + file)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(string(text), -1)
}

func TestManualNamesTheSameCommits(t *testing.T) {
	listed := make(map[string]string)
	for _, row := range find(t, "CONTRIBUTING.md", `^\| (\d+\.\d+) \| ([0-9a-f]{7,}) \|`) {
		listed[row[1]] = row[2]
	}
	if !maps.Equal(listed, commits()) {
		t.Errorf("CONTRIBUTING.md has the releases %v, want %v", listed, commits())
	}
}

// The boot tests skip their upgrade if PREVIOUS is neither a release nor a commit.
func TestMakefileNamesThePreviousRelease(t *testing.T) {
	lines := find(t, "deploy/deploy.mk", `^PREVIOUS \?= (.*)$`)
	if len(lines) != 1 {
		t.Fatalf("got %d defaults for PREVIOUS, want one", len(lines))
	}
	if _, ok := Commit(Previous); !ok || lines[0][1] != Previous {
		t.Errorf("PREVIOUS is %q, want the past release %s", lines[0][1], Previous)
	}
}
