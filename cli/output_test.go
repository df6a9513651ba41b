package cli

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// The first rows set the column widths. Later rows are printed at once.
func TestTable(t *testing.T) {
	var out bytes.Buffer
	s := &Session{out: &errWriter{w: &out}, Progress: &Progress{}}
	s.BeginTable("A", "LONG HEAD", "C")
	s.Row(nil, "", "äöü", "b", "c")
	s.Row(nil, "", "1", "2", "\x1b[31mred\n")
	s.Printf("after")
	want := "A    LONG HEAD  C\näöü  b          c\n1    2          \\x1b[31mred\\n\nafter\n"
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}

	out.Reset()
	s.BeginTable("N")
	for n := range 10 * tableSample {
		s.Row(nil, "", fmt.Sprint(n))
		if n > tableSample && !strings.HasSuffix(out.String(), fmt.Sprintf("\n%d\n", n)) {
			t.Fatalf("row %d is held back", n)
		}
	}
}

// A failed write is an error.
func TestFullOutput(t *testing.T) {
	full := errors.New("no space left")
	w := &errWriter{w: failing{full}}
	s := &Session{out: w, Progress: &Progress{}}
	s.Printf("lost")
	if !errors.Is(w.err, full) {
		t.Errorf("got %v", w.err)
	}
	if err := s.PrintJSON(1); !errors.Is(err, full) {
		t.Errorf("got %v", err)
	}
}

type failing struct{ err error }

func (f failing) Write([]byte) (int, error) { return 0, f.err }

// The progress line is updated at a limited rate, fits the terminal, and disappears at the end.
func TestProgress(t *testing.T) {
	var out bytes.Buffer
	p := NewProgress(&out)
	for n := range uint64(1000) {
		p.Show("adding", n, 1000, strings.Repeat("wide", 50))
	}
	p.Show("adding", 1000, 1000, "done")
	p.Hide()
	lines := strings.Split(out.String(), clearLine)
	if len(lines) > 100 || lines[len(lines)-1] != "" || !strings.Contains(lines[len(lines)-2],
		"[========================] 100%  done") {
		t.Errorf("drawn %d times, at last %q", len(lines), lines[len(lines)-2:])
	}
	for _, line := range lines {
		if len(line) >= 80 {
			t.Errorf("%q is wider than a terminal", line)
		}
	}
	out.Reset()
	off := NewSession(Environment{Stdout: &out, Stderr: &out}, nil).Progress
	off.Show("adding", 1, 2, "")
	off.Hide()
	if out.Len() > 0 {
		t.Errorf("progress without a terminal: %q", out.String())
	}
}
