package boottest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// page has the indented blocks of a page of the manual, and the commands in its sentences.
type page struct {
	t     *testing.T
	name  string
	items []string
	taken map[string]bool
}

func readPage(t *testing.T, name string) *page {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	p := &page{t: t, name: name, taken: make(map[string]bool)}
	span, command := regexp.MustCompile("`([^`]+)`"), regexp.MustCompile(`^[a-z][a-z-]* `)
	for paragraph := range strings.SplitSeq(string(raw), "\n\n") {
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

// take returns the first item that contains text, and removes it from the rest.
func (p *page) take(text string) string {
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

// skip removes the items with these texts from the rest.
func (p *page) skip(why string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.t.Logf("not run, because %s: %s", why, p.take(text))
	}
}

// rest returns the items that were not taken, each once. The tests run them all, so they also cover
// a new command of the page.
func (p *page) rest() (items []string) {
	for _, item := range p.items {
		if !p.taken[item] {
			p.taken[item], items = true, append(items, item)
		}
	}
	return items
}
