package pinlist

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/textfile"
)

const (
	// lineBytes bounds a line that is not JSON.
	lineBytes = 128 << 10
	// titleLines is the number of lines that may come before the header of a table.
	titleLines = 10
)

// lineReader reads a text with lookahead.
type lineReader struct {
	scanner *bufio.Scanner
	number  int      // the number of the line that next returned last
	ahead   []string // the lines that were put back; they come before the scanner's line
	scanned bool     // the scanner has a line
}

// peek returns the next line, or "" at the end.
func (in *lineReader) peek() string {
	if len(in.ahead) > 0 {
		return in.ahead[0]
	}
	if !in.more() {
		return ""
	}
	return in.scanner.Text()
}

func (in *lineReader) next() string {
	text := in.peek()
	in.number++
	if len(in.ahead) > 0 {
		in.ahead = in.ahead[1:]
	} else {
		in.scanned = in.scanner.Scan()
	}
	return text
}

// more reports whether a line follows.
func (in *lineReader) more() bool { return in.scanned || len(in.ahead) > 0 }

// unread puts back the lines that next has returned last.
func (in *lineReader) unread(lines []string) {
	in.ahead = append(lines, in.ahead...)
	in.number -= len(lines)
}

// numberedLine is a line with its number.
type numberedLine struct {
	number int
	text   string
}

// textReader is the part of a list that is read line by line.
type textReader struct {
	*list
	in      *lineReader
	table   *table         // nil until a table's header is read
	titles  []numberedLine // lines without content, while a header may still follow
	notYAML bool           // an earlier line rules out YAML
}

// readText reads the rest of a list, which begins on a line.
func (l *list) readText(r io.Reader, line int) error {
	blank := strings.NewReader(strings.Repeat("\n", line-1)) // keeps the line numbers in errors
	in := &lineReader{scanner: textfile.Lines(io.MultiReader(blank, r))}
	in.scanned = in.scanner.Scan()
	t := &textReader{list: l, in: in, notYAML: l.items > 0}
	for in.more() {
		if t.beginsYAML() {
			return t.readYAML()
		}
		if err := t.readLine(in.next()); err != nil {
			return err
		}
	}
	if err := in.scanner.Err(); err != nil {
		return err
	}
	return t.refuseTitles()
}

// jsonPart matches a line from the inside of indented JSON.
var jsonPart = regexp.MustCompile(`^(?:"[^"]*"\s*:|[\]}],?$|[\[{]$)`)

func (t *textReader) readLine(raw string) error {
	line, number := strings.TrimSpace(raw), t.in.number
	isJSON := t.table == nil && line != "" && isOneOf(line[0], "{[")
	// A line keeps its no-break spaces unless they hide its CID, because a name may contain them.
	if plainSpaces(line) != line && slices.ContainsFunc(wordsOf(line), hidesContent) {
		line = plainSpaces(line)
	}
	switch {
	case strings.ContainsRune(line, 0):
		return fmt.Errorf("line %d is binary, or UTF-16 without a byte-order mark; save the list as "+
			"text in UTF-8", number)
	case len(line) > lineBytes && !isJSON:
		return fmt.Errorf("line %d is longer than %d KiB", number, lineBytes>>10)
	case t.table != nil:
		return t.readRow(raw)
	case isComment(line), uploadsHeader.MatchString(line):
		return nil
	case jsonPart.MatchString(line):
		return fmt.Errorf("line %d is a part of indented JSON; restore its beginning, and remove any "+
			"text before it", number)
	case t.items == 0 && !isJSON && !hasContent(line):
		if t.table = header(raw); t.table != nil {
			return t.beginTable()
		}
		if len(t.titles) < titleLines {
			t.titles = append(t.titles, numberedLine{number, line})
			return nil
		}
	}
	if err := t.refuseTitles(); err != nil {
		return err
	}
	if isJSON {
		return t.readJSONLine([]byte(raw))
	}
	return t.readPlain(line)
}

// beginTable checks the header, and skips the lines above it.
func (t *textReader) beginTable() error {
	if len(t.titles) > 0 {
		t.notes.add(fmt.Sprintf("skipped %s of text above the header; the header is line %d",
			human.Plural(len(t.titles), "line"), t.in.number))
	}
	t.titles = nil
	if label := t.table.duplicateColumn(t.fields); label != "" {
		return fmt.Errorf("the header has two columns %q; remove or rename one", label)
	}
	return nil
}

// refuseTitles emits the lines that were held back, because no header has followed them.
func (t *textReader) refuseTitles() error {
	for _, title := range t.titles {
		it := t.newItem(title.number)
		it.Cid = withoutComment(title.text) // validation refuses this CID later
		if err := t.emit(it); err != nil {
			return err
		}
	}
	t.titles = nil
	return nil
}

func (t *textReader) readJSONLine(raw []byte) error {
	if err := checkText(raw, t.in.number); err != nil {
		return err
	}
	if !json.Valid(raw) {
		return t.refuse(t.in.number, explainLine(raw))
	}
	return t.readValue(bytes.TrimSpace(raw), t.in.number, 0)
}

func (t *textReader) readRow(row string) error {
	number := t.in.number
	if isComment(row) {
		if t.table.cid == 0 || !t.table.isRow(row) {
			return nil
		}
		return t.refuse(number,
			errors.New("the row begins like a comment; put its first cell in quotes, or remove it"))
	}
	for t.in.more() && t.table.continues(row, t.in.peek()) {
		row += "\n" + t.in.next()
	}
	record, err := t.table.record(row)
	switch {
	case err != nil:
		return t.refuse(number, err)
	case record == nil:
		return nil
	}
	return t.readRecord(record, number)
}

// isComment reports whether a line has no entry: it is a comment, a code fence, an empty row, or
// a spreadsheet's separator hint.
func isComment(line string) bool {
	line = strings.TrimFunc(line, func(r rune) bool { return r <= ' ' || textfile.IsInvisible(r) })
	return strings.Trim(line, ",; \t") == "" || line[0] == '#' || strings.HasPrefix(line, "// ") ||
		textfile.IsFence(line) || strings.HasPrefix(line, "sep=") && len(line) <= len("sep=;")
}

// hasContent reports whether a line mentions a CID or a CAR file, and so is no title or header.
func hasContent(line string) bool {
	return locatesCAR(withoutComment(line)) ||
		slices.ContainsFunc(wordsOf(strings.TrimSuffix(line, ":")), isContent)
}

// wordsOf returns the words or cells of a line.
func wordsOf(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t,;|", r) })
}

// plainSpaces replaces the no-break spaces of spreadsheets and web pages with ordinary ones.
func plainSpaces(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "\u00a0", " "), "\u202f", " ")
}

// hidesContent reports whether a no-break space joins a CID or an address to the text beside it.
func hidesContent(word string) bool {
	if strings.Contains(word, "://") && locatesCAR(word) {
		return false // the space is a part of the URL
	}
	plain := plainSpaces(word)
	return plain != word && slices.ContainsFunc(wordsOf(plain), isContent)
}
