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
	steps []Step
}

// Step is an indented block, with the output that the page shows below it.
type Step struct{ Block, Output string }

var (
	// output matches a fenced block with the output of commands.
	output = regexp.MustCompile("(?ms)^```text\n(.*?)^```$")
	// varying matches the parts of an output that differ between runs: omissions, words with a digit,
	// and the spaces that align columns.
	varying = regexp.MustCompile(`\s*\.\.\.\s*|[\w.-]*\d(?:[.-]?\w)*|\s+`)
)

// Matches reports whether a text contains the step's output.
func (s Step) Matches(text string) bool {
	want := strings.TrimSpace(s.Output)
	pattern, end := "(?s)", 0
	for _, at := range varying.FindAllStringIndex(want, -1) {
		pattern += regexp.QuoteMeta(want[end:at[0]])
		switch strings.TrimSpace(want[at[0]:at[1]]) {
		case "":
			pattern += `\s+`
		case "...":
			pattern += `.*`
		default:
			pattern += `[\w.-]+`
		}
		end = at[1]
	}
	return regexp.MustCompile(pattern + regexp.QuoteMeta(want[end:])).MatchString(text)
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
	outputs := output.FindAllStringSubmatch(text, -1)
	for i, part := range output.Split(text, -1) {
		p.parse(part)
		if i < len(outputs) && len(p.steps) > 0 {
			p.steps[len(p.steps)-1].Output += outputs[i][1]
		}
	}
	return p
}

// parse adds the items of a text that shows no output.
func (p *Page) parse(text string) {
	span, command := regexp.MustCompile("`([^`]+)`"), regexp.MustCompile(`^[a-z][a-z-]* `)
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		if indent := len(paragraph) - len(strings.TrimLeft(paragraph, " ")); indent >= 4 {
			block := strings.ReplaceAll(paragraph[indent:], "\n"+paragraph[:indent], "\n")
			p.items = append(p.items, strings.TrimSpace(block))
			p.steps = append(p.steps, Step{Block: strings.TrimSpace(block)})
			continue
		}
		for _, found := range span.FindAllStringSubmatch(paragraph, -1) {
			if text := strings.Join(strings.Fields(found[1]), " "); command.MatchString(text) {
				p.items = append(p.items, text)
			}
		}
	}
}

// Steps returns the indented blocks in their order.
func (p *Page) Steps() []Step { return p.steps }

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
