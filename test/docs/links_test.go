package docs

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	mention = regexp.MustCompile(`\bdocs/[\w/-]+\.(?:md|yaml|svg)(?:#[\w-]+)?`)
	fenced  = regexp.MustCompile("(?ms)^```.*?^```$")
	place   = regexp.MustCompile(
		"`((?:cmd|client|config|consensus|deploy|feature|gateway|internal|peer|proxy|" +
			"test)/[\\w./-]+)`")
	heading  = regexp.MustCompile(`(?m)^#+ +(.+?) *$`)
	unlinked = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// TestLinks checks the relative links of all pages, mentions of pages in all other files, and
// mentions of source files and folders in pages. Their files, folders and headings must exist.
func TestLinks(t *testing.T) {
	links := 0
	for _, path := range sources(t) {
		text, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			t.Fatal(err)
		}
		if bytes.IndexByte(text, 0) >= 0 {
			continue
		}
		for _, target := range mention.FindAllString(string(text), -1) {
			links++
			check(t, path, ".", target)
		}
		if filepath.Ext(path) != ".md" {
			continue
		}
		for _, m := range link.FindAllStringSubmatch(prose(string(text)), -1) {
			if u, err := url.Parse(m[1]); err != nil || u.Scheme == "" {
				links++
				check(t, path, filepath.Dir(path), m[1])
			}
		}
		written, _, _ := strings.Cut(string(text), mark)
		for _, m := range place.FindAllStringSubmatch(written, -1) {
			links++
			check(t, path, ".", m[1])
		}
	}
	if links < 100 {
		t.Errorf("got %d links, want at least 100", links)
	}
}

// sources returns all files of the repository, except build results.
func sources(t *testing.T) (paths []string) {
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains([]string{".git", "bin", "node_modules", "testdata"}, d.Name()) {
			return filepath.SkipDir
		}
		if d.Type().IsRegular() && d.Name() != ".git" {
			rel, err := filepath.Rel(root, path)
			paths = append(paths, rel)
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// check checks a link or mention in page. Its path is relative to dir.
func check(t *testing.T, page, dir, target string) {
	path, anchor, _ := strings.Cut(target, "#")
	if path = filepath.Join(dir, path); strings.HasPrefix(target, "#") {
		path = page
	}
	if _, err := os.Stat(filepath.Join(root, path)); err != nil {
		t.Errorf("%s: link to %s: no such file", page, target)
		return
	}
	if anchor == "" {
		return
	}
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil || !slices.Contains(anchors(string(text)), anchor) {
		t.Errorf("%s: link to %s: no such heading", page, target)
	}
}

// prose returns a page without its fenced blocks of code.
func prose(page string) string { return fenced.ReplaceAllString(page, "") }

// anchors returns the anchors that GitHub gives to the headings of a page.
func anchors(page string) (names []string) {
	seen := make(map[string]int)
	for _, m := range heading.FindAllStringSubmatch(prose(page), -1) {
		text := link.ReplaceAllString(m[1], "")
		name := strings.ReplaceAll(unlinked.ReplaceAllString(strings.ToLower(text), ""), " ", "-")
		if n := seen[name]; n > 0 {
			names = append(names, fmt.Sprintf("%s-%d", name, n))
		} else {
			names = append(names, name)
		}
		seen[name]++
	}
	return names
}
