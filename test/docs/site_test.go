package docs

import (
	"html"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

var reference = regexp.MustCompile(`<(?:a|img|link|script) [^>]*(?:href|src)="([^"]+)"`)

// TestNavigation checks that the website's menu has every page of the manual.
func TestNavigation(t *testing.T) {
	menu := readFiles(t, root, "mkdocs.yml")["mkdocs.yml"]
	for _, page := range sources(t) {
		if strings.HasPrefix(page, "docs/") && path.Ext(page) == ".md" &&
			!strings.Contains(menu, " "+page+"\n") {
			t.Errorf("add %s to nav in mkdocs.yml", page)
		}
	}
}

// TestSite builds the website, and checks its links, its search index and its lists.
func TestSite(t *testing.T) {
	site := readFiles(t, BuildSite(t, root), ".")
	links := 0
	for name, text := range site {
		if path.Base(name) != "index.html" {
			continue
		}
		for _, m := range reference.FindAllStringSubmatch(text, -1) {
			links++
			if link := html.UnescapeString(m[1]); !resolves(site, name, link) {
				t.Errorf("%s: broken link to %s", name, link)
			}
		}
	}
	if links < 1000 {
		t.Errorf("got %d links, want at least 1000", links)
	}
	if strings.Contains(site["search/search_index.json"], `"CHANGELOG/`) {
		t.Error("the search finds the changelog")
	}
	for name, want := range map[string]string{
		"search/search_index.json": "docs/reference/commands/#underlay-pin-add",
		// This command is in an item of a numbered list.
		"docs/operate/aws/index.html": "<pre><code>sudo underlay restore --take-over\n",
	} {
		if !strings.Contains(site[name], want) {
			t.Errorf("%s lacks %q", name, want)
		}
	}
}

// resolves reports whether a link in a page leads to a file and an anchor of the site. Links to
// other hosts count as valid.
func resolves(site map[string]string, page, link string) bool {
	target, err := (&url.URL{Path: "/" + page}).Parse(link)
	if err != nil || target.Scheme != "" {
		return err == nil
	}
	text, found := site[target.Path[1:]]
	if !found {
		text, found = site[path.Join(target.Path, "index.html")[1:]]
	}
	return found && (target.Fragment == "" || strings.Contains(text, ` id="`+target.Fragment+`"`))
}

// readFiles returns the contents of the files at or below a path in dir, by their paths in dir.
func readFiles(t *testing.T, dir, below string) map[string]string {
	files, contents := os.DirFS(dir), make(map[string]string)
	err := fs.WalkDir(files, below, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, name)
		contents[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return contents
}
