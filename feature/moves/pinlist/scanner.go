package pinlist

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// valueBytes bounds a JSON value, except for an array that makes up the list.
const valueBytes = 512 << 20

// scanner cuts a text into JSON values without checking them. Unlike a json.Decoder, it counts
// lines, and can continue after a broken line.
type scanner struct {
	in   *bufio.Reader
	line int
	err  error // the read error, other than io.EOF
}

// atJSON skips comments and separators. It reports whether an object or an array follows, and
// otherwise leaves the current line unread.
func (s *scanner) atJSON() bool {
	for n := 1; ; n++ {
		start, err := s.in.Peek(n)
		if err != nil {
			return false // the line reader gets the same error again
		}
		switch last := start[n-1]; {
		case (last == '{' || last == '[') && len(bytes.Trim(start[:n-1], " \t,\ufeff")) == 0:
			_, _ = s.in.Discard(n - 1) // cannot fail: the bytes are buffered
			return true
		case last != '\n' && last != '\r':
		case !isComment(string(start)):
			return false
		default:
			_, _ = s.in.Discard(n - 1)
			s.next()
			n = 0
		}
	}
}

// atEnd reports whether only a few comments remain. It leaves them unread.
func (s *scanner) atEnd() bool {
	rest, err := s.in.Peek(headBytes)
	lines := strings.FieldsFunc(string(rest), func(r rune) bool { return r == '\n' || r == '\r' })
	return errors.Is(err, io.EOF) && len(slices.DeleteFunc(lines, isComment)) == 0
}

// next returns the next byte, with "\n" for the line ending of any system.
func (s *scanner) next() (c byte, ok bool) {
	c, err := s.in.ReadByte()
	if err != nil {
		s.fail(err)
		return 0, false
	}
	if c == '\r' {
		if after, _ := s.in.Peek(1); string(after) == "\n" {
			_, _ = s.in.Discard(1)
		}
		c = '\n'
	}
	if c == '\n' {
		s.line++
	}
	return c, true
}

// peek skips white space, and returns the following byte without reading it, or 0 at the end.
func (s *scanner) peek() byte {
	for {
		start, err := s.in.Peek(1)
		if err != nil {
			s.fail(err)
			return 0
		}
		if !isOneOf(start[0], " \t\r\n") {
			return start[0]
		}
		s.next()
	}
}

func (s *scanner) fail(err error) {
	if !errors.Is(err, io.EOF) {
		s.err = fmt.Errorf("read line %d: %w", s.line, err)
	}
}

func isOneOf(c byte, set string) bool { return strings.IndexByte(set, c) >= 0 }

// value reads the next value. A broken one ends with the first line that cannot continue.
func (s *scanner) value() (raw []byte) {
	depth, quoted, escaped := 0, false, false
	for len(raw) <= valueBytes {
		c, ok := s.next()
		if !ok || c == '\n' && quoted {
			return raw
		}
		if c == '\n' {
			first := s.line - 1
			raw = bytes.TrimRight(raw, " \t")
			// In JSON, one of any two neighboring tokens is punctuation.
			if !isOneOf(s.peek(), "}],:") && !isOneOf(raw[len(raw)-1], "{[,:") {
				return raw
			}
			raw = append(raw, strings.Repeat("\n", s.line-first)...)
			continue
		}
		raw = append(raw, c)
		switch {
		case escaped:
			escaped = false
		case c == '"':
			quoted = !quoted
		case quoted:
			escaped = c == '\\'
		case c == '{', c == '[':
			depth++
		case c == '}', c == ']':
			depth--
		}
		if depth <= 0 && !quoted && (isOneOf(c, `"}]`) || isOneOf(s.peek(), ",]\x00")) {
			return raw
		}
	}
	s.err = fmt.Errorf("the JSON value in line %d is larger than %d MiB; list one pin on each line",
		s.line, valueBytes>>20)
	return nil
}
