package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
)

var (
	block   = regexp.MustCompile(`(?m)(?:^ {4}.*\n)+`)
	section = regexp.MustCompile(
		`^(?:access|api|backup|cluster|fetch|gateway|ipfs|log|name|psa|s3|storage)[.:]`)
)

// TestSettings loads every example of settings in the pages.
func TestSettings(t *testing.T) {
	examples := 0
	for _, page := range sources(t) {
		if filepath.Ext(page) != ".md" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, example := range block.FindAllString(string(text), -1) {
			example = unindent(example)
			if !section.MatchString(example) {
				continue
			}
			examples++
			file := filepath.Join(t.TempDir(), "underlay.yaml")
			if err := os.WriteFile(file, []byte(example), 0o600); err != nil {
				t.Fatal(err)
			}
			home := func(name string) (string, bool) { return "/root", name == "HOME" }
			if _, err := config.Load(config.LoadOptions{File: file, Getenv: home}); err != nil {
				t.Errorf("%s: load this example: %v\n%s", page, err, example)
			}
		}
	}
	if examples < 5 {
		t.Errorf("got %d examples, want at least 5", examples)
	}
}

// unindent removes the first line's indentation from all lines.
func unindent(text string) string {
	indent := text[:len(text)-len(strings.TrimLeft(text, " "))]
	return strings.ReplaceAll("\n"+text, "\n"+indent, "\n")[1:]
}
