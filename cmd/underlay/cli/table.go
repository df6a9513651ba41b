package cli

import (
	"cmp"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// list prints results one by one: as a table, or as JSON or short texts with --json or --quiet.
type list struct {
	s     *session
	table *table // nil with --json or --quiet
}

func (s *session) list(heads ...string) *list {
	if s.json || s.quiet {
		return &list{s: s}
	}
	return &list{s, s.table(heads...)}
}

// add prints v, short or the cells of a row. The session keeps the first error.
func (l *list) add(v any, short string, cells ...string) {
	if l.table == nil {
		l.s.out.err = cmp.Or(l.s.out.err, l.s.result(v, short, ""))
	} else {
		l.s.out.err = cmp.Or(l.s.out.err, l.table.row(cells...))
	}
}

// end prints the remaining rows, and returns the first error.
func (l *list) end() error {
	if l.table == nil {
		return l.s.out.err
	}
	return l.table.end()
}

// tableSample is the number of rows that set the column widths. Later rows are printed at once, so
// a table can have any length.
const tableSample = 200

// table prints rows in aligned columns.
type table struct {
	w      io.Writer
	rows   [][]string // not printed yet
	widths []int      // nil until they are known
	err    error
}

func (s *session) table(heads ...string) *table {
	s.bar.hide()
	return &table{w: s.out, rows: [][]string{heads}}
}

// row adds a row. Control characters in cells are escaped.
func (t *table) row(cells ...string) error {
	for i := range cells {
		cells[i] = printable(cells[i])
	}
	if t.widths != nil {
		t.print(cells)
		return t.err
	}
	t.rows = append(t.rows, append([]string(nil), cells...))
	if len(t.rows) > tableSample {
		t.flush()
	}
	return t.err
}

// end prints the remaining rows.
func (t *table) end() error {
	if t.widths == nil {
		t.flush()
	}
	return t.err
}

func (t *table) flush() {
	t.widths = make([]int, len(t.rows[0]))
	for _, row := range t.rows {
		for i, cell := range row {
			t.widths[i] = max(t.widths[i], utf8.RuneCountInString(cell))
		}
	}
	for _, row := range t.rows {
		t.print(row)
	}
	t.rows = nil
}

func (t *table) print(row []string) {
	var line strings.Builder
	for i, cell := range row {
		line.WriteString(cell)
		if i < len(row)-1 {
			line.WriteString(strings.Repeat(" ", max(0, t.widths[i]-utf8.RuneCountInString(cell))+2))
		}
	}
	if t.err == nil {
		_, t.err = io.WriteString(t.w, strings.TrimRight(line.String(), " ")+"\n")
	}
}

// printable escapes control characters, because they could manipulate the terminal.
func printable(text string) string {
	if strings.IndexFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return text
	}
	quoted := strconv.Quote(text)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// brief reduces a dial error of libp2p, which has a line for each address, to the last cause.
func brief(problem string) string {
	if !strings.Contains(problem, "failed to dial") {
		return problem
	}
	cause := problem[strings.LastIndex(problem, ": ")+1:]
	if strings.Contains(cause, "backoff") { // an earlier dial has failed
		return "cannot connect"
	}
	return "cannot connect: " + strings.TrimSpace(cause)
}
