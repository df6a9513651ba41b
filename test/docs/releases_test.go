package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// oldRelease matches the releases 0.1 to 0.8. A number counts only after a word that introduces
// one, and its group has the unit if it is a measurement instead.
var oldRelease = regexp.MustCompile(`(?i)\b(?:earlier|older|old|previous)\s+releases?\b|` +
	`\b(?:releases?|version|underlay|of|in|from|to|since|before|until|with|runs?)\s+0\.[1-8]\b` +
	`(\s+(?:%|[mµ]?s\b|[KMG]i?B|times|seconds|to\s+\d))?`)

// TestOldReleases checks that the manual describes only this release, except for the pages on
// upgrades and formats. The benchmarks name the release that they have measured, and the help
// of "underlay upgrade" speaks of the previous release.
func TestOldReleases(t *testing.T) {
	exempt := []string{"docs/operate/upgrade.md", "docs/reference/formats.md", "docs/benchmarks.md",
		"docs/reference/commands.md"}
	for _, page := range sources(t) {
		inManual := page == "README.md" || strings.HasPrefix(page, "docs/")
		if !inManual || filepath.Ext(page) != ".md" || slices.Contains(exempt, page) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range oldRelease.FindAllStringSubmatch(string(text), -1) {
			if m[1] == "" {
				t.Errorf("%s: %q belongs in the changelog, upgrade.md or formats.md", page, m[0])
			}
		}
	}
}
