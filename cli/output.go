package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
)

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// HumanOutput reports whether neither --json nor --quiet is set.
func (s *Session) HumanOutput() bool { return !s.JSON && !s.Quiet }

// Note prints a message on standard error, unless --quiet is set.
func (s *Session) Note(format string, args ...any) {
	if !s.Quiet {
		s.Warn(format, args...)
	}
}

// Warn prints a message on standard error, even with --quiet.
func (s *Session) Warn(format string, args ...any) {
	s.Progress.Hide()
	fmt.Fprintln(s.Stderr, ExpandCommands(s.Program, fmt.Sprintf("underlay: "+format, args...)))
}

// errWriter is a writer that remembers its first error, so that truncated output makes the command
// fail.
type errWriter struct {
	w   io.Writer
	err error
}

// Write implements io.Writer.
func (w *errWriter) Write(p []byte) (int, error) {
	if w.err != nil {
		return 0, w.err
	}
	n, err := w.w.Write(p)
	if err != nil {
		w.err = fmt.Errorf("print the result: %w", err)
	}
	return n, w.err
}

// Output returns the writer for raw results, such as the content of a file.
func (s *Session) Output() io.Writer { return s.out }

// OutputError returns the first error in printing results. The command fails with this error even
// if the caller ignores it.
func (s *Session) OutputError() error { return s.out.err }

// Printf prints a line of the result.
func (s *Session) Printf(format string, args ...any) {
	s.EndTable()
	fmt.Fprintf(s.out, format+"\n", args...)
}

// PrintJSON prints a result as JSON.
func (s *Session) PrintJSON(v any) error {
	s.Progress.Hide()
	return json.NewEncoder(s.out).Encode(v)
}

// Result prints the result of a command. It prints v as JSON with --json, the argument short with
// --quiet, and otherwise the argument line. An empty string prints nothing.
func (s *Session) Result(v any, short, line string) error {
	switch {
	case s.JSON:
		return s.PrintJSON(v)
	case s.Quiet:
		line = short
	}
	if line != "" {
		s.Printf("%s", line)
	}
	return nil
}

// BeginTable begins a table, unless --json or --quiet is set. The table ends at the next Printf, or
// when the command ends.
func (s *Session) BeginTable(heads ...string) {
	s.EndTable()
	if s.HumanOutput() {
		s.table = &table{out: s.out, rows: [][]string{heads}}
	}
}

// Row prints one row of a table: the value v as JSON with --json, the short text with --quiet, and
// otherwise the cells. If printing fails, the command fails at its end.
func (s *Session) Row(v any, short string, cells ...string) {
	if s.table != nil {
		s.table.add(cells...)
	} else if err := s.Result(v, short, ""); err != nil {
		s.out.err = err
	}
}

// EndTable removes the progress line and prints the pending rows, so that other output can follow.
func (s *Session) EndTable() {
	s.Progress.Hide()
	if s.table != nil {
		s.table.flush()
		s.table = nil
	}
}

// ErrLimitReached ends a stream of results when the requested number has been shown. A command that
// returns it succeeds.
var ErrLimitReached = errors.New("limit reached")

// ShowUpTo returns a callback that shows the items of a stream. The callback ends the stream when
// the output fails, or after the limit of items. A limit of 0 or less is no limit.
func ShowUpTo[T any](s *Session, limit int, show func(T)) func(T) error {
	return func(item T) error {
		show(item)
		limit--
		if limit == 0 {
			return ErrLimitReached
		}
		return s.out.err
	}
}

// Removal is the JSON output of the commands that remove something other than pins.
type Removal struct {
	ID      string `json:"id,omitempty"`   // of a peer, token or key
	Name    string `json:"name,omitempty"` // of a user, or a published name
	Rule    string `json:"rule,omitempty"`
	Removed bool   `json:"removed,omitempty"`
	Revoked bool   `json:"revoked,omitempty"`
}

// tableSample is the number of initial rows from which a table computes its column widths. Later
// rows are printed immediately, so a table can have any length.
const tableSample = 200

// table prints rows in aligned columns.
type table struct {
	out    *errWriter
	rows   [][]string // the rows that are not printed yet
	widths []int      // the column widths; nil until the first rows are printed
}

// add adds a row. Control characters in cells are escaped.
func (t *table) add(cells ...string) {
	for i := range cells {
		cells[i] = Printable(cells[i])
	}
	t.rows = append(t.rows, cells)
	if t.widths != nil || len(t.rows) > tableSample {
		t.flush()
	}
}

func (t *table) flush() {
	if t.widths == nil {
		t.widths = make([]int, len(t.rows[0]))
		for _, row := range t.rows {
			for i, cell := range row {
				t.widths[i] = max(t.widths[i], utf8.RuneCountInString(cell))
			}
		}
	}
	for _, row := range t.rows {
		var line strings.Builder
		for i, cell := range row {
			fmt.Fprintf(&line, "%-*s  ", t.widths[i], cell)
		}
		fmt.Fprintln(t.out, strings.TrimRight(line.String(), " "))
	}
	t.rows = nil
}

// Printable escapes control characters, because they could manipulate the terminal.
func Printable(text string) string {
	if strings.IndexFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return text
	}
	quoted := strconv.Quote(text)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// ShortenDialError reduces a libp2p dial error, which has a line for each address, to the last
// cause.
//
// Foreign text of libp2p: the API reports the errors of single peers as text.
func ShortenDialError(problem string) string {
	if !strings.Contains(problem, "failed to dial") {
		return problem
	}
	cause := problem[strings.LastIndex(problem, ": ")+1:]
	// libp2p skipped the dial after an earlier failure, so the text has no real cause.
	if strings.Contains(cause, "backoff") {
		return "cannot connect"
	}
	return "cannot connect: " + strings.TrimSpace(cause)
}

// JoinWords joins the non-empty words.
func JoinWords(words ...string) string {
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}
