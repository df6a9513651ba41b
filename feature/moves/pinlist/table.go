package pinlist

import (
	"encoding/csv"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// The separators of tables that are not CSV.
const (
	pipes  = '|' // Markdown
	spaces = ' ' // two or more, as in `underlay pin ls`
)

// table has the separator and the columns of a table.
type table struct {
	separator rune
	columns   []field // only the labels and names are set
	cid       int
	starts    []int // with spaces: where the columns after the first begin, in characters
}

// header returns nil unless a line names a column of CIDs.
func header(line string) *table {
	var widest *table
	for _, separator := range []rune{',', ';', '\t', pipes, spaces} {
		t := &table{separator: separator}
		labels, _ := t.cells(line) // an invalid line is not a header
		for _, label := range labels {
			t.columns = append(t.columns, cell(strings.TrimSpace(label), ""))
		}
		for _, g := range gap.FindAllStringIndex(strings.TrimSpace(line), -1) {
			t.starts = append(t.starts, utf8.RuneCountInString(strings.TrimSpace(line)[:g[1]]))
		}
		t.cid = t.column(cidNames + " " + looseCIDNames + " " + carName)
		if t.cid >= 0 && (widest == nil || len(t.columns) > len(widest.columns)) {
			widest = t
		}
	}
	return widest
}

// column returns the index of the column with the first of these names, or -1.
func (t *table) column(names string) int {
	for name := range strings.FieldsSeq(names) {
		if i := slices.IndexFunc(t.columns, func(c field) bool { return c.name == name }); i >= 0 {
			return i
		}
	}
	return -1
}

// duplicateColumn returns the label of a known column that the table has twice, or "".
func (t *table) duplicateColumn(known fields) string {
	for i, c := range t.columns {
		if _, isKnown := known[c.name]; isKnown && t.column(c.name) != i {
			return c.label
		}
	}
	return ""
}

func (t *table) cells(line string) ([]string, error) {
	switch t.separator {
	case pipes:
		return cellsBetweenPipes(line), nil
	case spaces:
		return t.alignedCells(line)
	}
	r := csv.NewReader(strings.NewReader(line))
	r.Comma, r.TrimLeadingSpace = t.separator, t.separator != '\t'
	cells, err := r.Read()
	if parse, ok := errors.AsType[*csv.ParseError](err); ok {
		return nil, parse.Err // drop the error's line number, which is always 1
	}
	return cells, err
}

func cellsBetweenPipes(line string) []string {
	const escaped = "\x00" // lines never contain NUL
	line = strings.ReplaceAll(strings.TrimSpace(line), `\|`, escaped)
	cells := strings.Split(strings.TrimSuffix(strings.TrimPrefix(line, "|"), "|"), "|")
	for i := range cells {
		cells[i] = strings.ReplaceAll(strings.TrimSpace(cells[i]), escaped, "|")
	}
	return cells
}

var gap = regexp.MustCompile(` {2,}`)

// cellsBelowHeader returns nil unless each cell of a line begins where its label does.
func (t *table) cellsBelowHeader(line string) (cells []string) {
	row, from := []rune(line), 0
	for _, to := range append(slices.Clone(t.starts), len(row)) {
		to = max(from, min(to, len(row)))
		padded := string(row[from:to])
		text := strings.TrimSpace(padded)
		if !strings.HasPrefix(padded, text) || to < len(row) && !strings.HasSuffix(padded, "  ") {
			return nil
		}
		cells, from = append(cells, withoutDash(text)), to
	}
	return cells
}

// alignedCells cuts a line below the labels, or else at its gaps. Surplus gaps are a part of the
// name.
func (t *table) alignedCells(line string) (cells []string, err error) {
	line = strings.TrimSpace(line)
	below := t.cellsBelowHeader(line)
	if len(below) == len(t.columns) && !gap.MatchString(below[t.cid]) {
		return below, nil
	}
	gaps := gap.FindAllStringIndex(line, -1)
	surplus := len(gaps) + 1 - len(t.columns)
	if name := t.column("name"); name >= 0 && surplus > 0 {
		gaps = slices.Delete(gaps, name, name+surplus)
	}
	if surplus < 0 && (surplus < -1 || t.columns[len(t.columns)-1].name != "error") {
		return nil, errors.New("the row has fewer cells than the header; write - in an empty one")
	}
	from := 0
	for _, g := range append(gaps, []int{len(line), len(line)}) {
		cells = append(cells, withoutDash(line[from:g[0]]))
		from = g[1]
	}
	return cells, nil
}

// isRow reports whether a line is a valid row with a CID.
func (t *table) isRow(line string) bool {
	cells, _ := t.cells(line) // an invalid row has no cells
	return t.cid < len(cells) && isCID(cells[t.cid])
}

// rowBytes bounds a multi-line row.
const rowBytes = 16 << 10

// continues reports whether the next line belongs to a quoted cell of a row. A forgotten quote must
// not swallow the following rows.
func (t *table) continues(row, next string) bool {
	isCSV := t.separator != pipes && t.separator != spaces
	if !isCSV || strings.Count(row, `"`)%2 == 0 || len(row)+len(next) > rowBytes {
		return false
	}
	_, err := t.cells(row + `"`)
	return err == nil && !t.isRow(next)
}

// record returns the fields of a row. It returns nil for a rule, and for the header of a further
// page.
func (t *table) record(row string) ([]field, error) {
	if strings.Trim(plainSpaces(row), "|-=+:,; \t") == "" {
		return nil, nil
	}
	cells, err := t.cells(row)
	width := len(t.columns)
	switch {
	case err != nil:
		return nil, err
	case slices.EqualFunc(cells, t.columns,
		func(text string, c field) bool { return strings.TrimSpace(text) == c.label }):
		return nil, nil
	case len(cells) > width && strings.TrimSpace(strings.Join(cells[width:], "")) != "":
		return nil, errors.New("the row has more cells than the header; put a name with a separator " +
			"in quotes")
	}
	record := slices.Clone(t.columns[:min(width, len(cells))])
	for i := range record {
		record[i].text = cells[i]
		if record[i].label == "" {
			record[i].label = unlabeled
		}
	}
	return record, nil
}
