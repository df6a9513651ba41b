package pinlist

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/textfile"
)

// This file tells YAML from plain lines and tables, and collects its text.

const (
	// yamlBytes bounds a list in YAML, which is parsed as a whole.
	yamlBytes = 16 << 20
	// yamlValues bounds its items and fields. So many take about 300 MB of memory.
	yamlValues = 500_000
	// yamlLookahead is the number of lines in which its first CID must appear.
	yamlLookahead = 1000
)

var errLargeYAML = fmt.Errorf("the YAML has more than %d MiB or %d values, with its aliases "+
	"expanded; list one pin on each line, as text or JSON", yamlBytes>>20, yamlValues)

var (
	// yamlSyntax matches a line with a document marker, a key, or an item that is more than text.
	yamlSyntax = regexp.MustCompile(`^(?:---|\.\.\.|%YAML|[^\s{[].*?:)(?:\s|$)|^-(?:$| +[-{[&!|>#])`)
	// yamlBlock matches a line whose value continues as bare text on the following lines.
	yamlBlock = regexp.MustCompile(`[:-] +[|>[][-+]?(?: +#.*)?$`)
	// yamlVersion matches the directive of a version that the parser reads, but refuses by its number.
	yamlVersion = regexp.MustCompile(`^%YAML[ \t]+1\.\d+`)
	// yamlEmpty matches a list without pins.
	yamlEmpty = regexp.MustCompile(`^(?:pins|cids): +\[\]`)
)

// beginsYAML reports whether the rest of the list is YAML. A sequence of bare CIDs is read as plain
// lines, so that it streams. Any other line decides the format for good.
func (t *textReader) beginsYAML() bool {
	if t.notYAML || t.table != nil {
		return false
	}
	line := strings.TrimSpace(t.in.peek())
	if isComment(line) {
		return false
	}
	if len(line) > lineBytes || !yamlSyntax.MatchString(withoutComment(line)) || isOtherFormat(line) {
		t.notYAML = !strings.HasPrefix(line, "- ")
		return false
	}
	followsSequence := t.items > 0 && !isOneOf(line[0], "-.") // a key is invalid there
	t.notYAML = followsSequence || !t.continuesAsYAML()
	return !t.notYAML
}

// isOtherFormat reports whether a line with a colon is a plain line, or a part of JSON.
func isOtherFormat(line string) bool {
	text := withoutComment(line[len(bullet.FindString(line)):])
	first, _ := cutWord(text)
	if locatesCAR(text) {
		return !inWords(normalize(first), carName+" "+looseCIDNames)
	}
	return isContent(first) || prefixedLine.MatchString(line) && hasContent(line) ||
		jsonPart.MatchString(line) && isOneOf(line[len(line)-1], ",{[")
}

// continuesAsYAML looks ahead to the line after the first CID, because the title of a table or of
// plain lines may have a colon too.
func (t *textReader) continuesAsYAML() bool {
	var seen []string
	defer func() { t.in.unread(seen) }()
	var columns *table
	inBlock := false
	for size := 0; t.in.more() && len(seen) < yamlLookahead && mayBeYAML(t.in.peek()); {
		raw := t.in.next()
		seen, size = append(seen, raw), size+len(raw)
		line := withoutComment(strings.TrimSpace(raw))
		words := strings.FieldsFunc(line, func(r rune) bool {
			return strings.ContainsRune(" \t,;|[]{}", r)
		})
		switch {
		case size > lineBytes:
			return false
		case isComment(line):
		case yamlEmpty.MatchString(line), slices.ContainsFunc(words, resemblesPin):
			isRow := columns != nil && len(columns.columns) > 1 && columns.isRow(raw)
			return !isRow && (inBlock || mayBeYAML(line)) && mayBeYAML(t.in.peek())
		case columns == nil:
			columns = header(raw)
		}
		inBlock = inBlock || yamlBlock.MatchString(line)
	}
	return !t.in.more() && t.items > 0 // such as the end marker after a sequence
}

// mayBeYAML reports whether a line can be a part of a list in YAML.
func mayBeYAML(line string) bool {
	return !peerStatus.MatchString(line) && (isComment(line) || isOneOf(line[0], " \t]") ||
		strings.HasPrefix(line, "- ") || yamlSyntax.MatchString(line))
}

// yamlText returns the rest of the list. It checks the limits before a parser allocates anything.
func (t *textReader) yamlText() (string, error) {
	var text strings.Builder
	for values := 0; t.in.more(); {
		line := t.in.next() + "\n"
		if line[0] != ' ' && textfile.IsFence(strings.TrimSpace(line)) {
			line = "\n"
		} else if text.Len() == 0 && line == "...\n" { // its document was read as plain lines
			line = "---\n"
		} else if line[0] == '%' && (text.Len() == 0 || strings.HasPrefix(t.in.peek(), "---")) {
			line = yamlVersion.ReplaceAllString(line, "%YAML 1.1")
		}
		if values += countMarks(line); values > yamlValues || text.Len()+len(line) > yamlBytes {
			return "", errLargeYAML
		}
		text.WriteString(line)
	}
	return text.String(), t.in.scanner.Err()
}

// countMarks counts the characters in a line that may begin a value or a comment.
func countMarks(line string) (n int) {
	for i := range len(line) - 1 {
		// YAML has line breaks outside of ASCII too.
		if isOneOf(line[i], ",[{?#") || isOneOf(line[i], "-:") && (line[i+1] <= ' ' || line[i+1] > '~') {
			n++
		}
	}
	return n
}
