// Package docs checks the documentation. Its tests check links and examples of settings. Tests of
// other packages use Generated for pages with generated tables, Page to run the commands of a
// page, and BuildSite for the manual as a website.
package docs

import (
	"os"
	"strings"
	"testing"
)

// mark separates the written part of a page from the generated one.
const mark = "<!-- generated from here on -->\n"

// Generated fails the test if the generated part of a page differs from text. With update, it
// writes text to the page instead. command is the command that updates the page, for the message.
func Generated(t testing.TB, path, text string, update bool, command string) {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, is, found := strings.Cut(string(page), mark)
	switch {
	case !found:
		t.Fatalf("%s lacks the line %q", path, mark)
	case is == text:
	case update:
		if err := os.WriteFile(path, []byte(head+mark+text), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s is out of date at %q; run: %s", path, difference(is, text), command)
	}
}

// difference returns the first line of want that differs in is.
func difference(is, want string) string {
	lines := strings.Split(is, "\n")
	for i, line := range strings.Split(want, "\n") {
		if i >= len(lines) || lines[i] != line {
			return line
		}
	}
	return "the end"
}
