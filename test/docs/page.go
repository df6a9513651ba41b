package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// root is the repository, as seen from a folder of test/.
const root = "../.."

// Page has the indented blocks of a page of the manual, and the commands in its sentences.
type Page struct {
	t     *testing.T
	name  string
	items []string
	taken map[string]bool
}

// ReadPage reads a page, by its path in the repository. The test must be in a folder of test/.
func ReadPage(t *testing.T, name string) *Page {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return ParsePage(t, name, string(raw))
}

// ParsePage finds the blocks and commands in a text. Messages call the text by the given name.
func ParsePage(t *testing.T, name, text string) *Page {
	p := &Page{t: t, name: name, taken: make(map[string]bool)}
	span, command := regexp.MustCompile("`([^`]+)`"), regexp.MustCompile(`^[a-z][a-z-]* `)
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		if indent := len(paragraph) - len(strings.TrimLeft(paragraph, " ")); indent >= 4 {
			block := strings.ReplaceAll(paragraph[indent:], "\n"+paragraph[:indent], "\n")
			p.items = append(p.items, strings.TrimSpace(block))
			continue
		}
		for _, found := range span.FindAllStringSubmatch(paragraph, -1) {
			if text := strings.Join(strings.Fields(found[1]), " "); command.MatchString(text) {
				p.items = append(p.items, text)
			}
		}
	}
	return p
}

// Take returns the first item that contains text, and removes it from the rest.
func (p *Page) Take(text string) string {
	p.t.Helper()
	for _, item := range p.items {
		if strings.Contains(item, text) {
			p.taken[item] = true
			return item
		}
	}
	p.t.Fatalf("%s has no command with %q", p.name, text)
	return ""
}

// Skip removes the items with these texts from the rest.
func (p *Page) Skip(why string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.t.Logf("not run, because %s: %s", why, p.Take(text))
	}
}

// Rest returns the items that were not taken, each once. The tests run them all, so they also cover
// a new command of the page.
func (p *Page) Rest() (items []string) {
	for _, item := range p.items {
		if !p.taken[item] {
			p.taken[item], items = true, append(items, item)
		}
	}
	return items
}
