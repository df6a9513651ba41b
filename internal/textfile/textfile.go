// Package textfile reads text files that operators write: settings, secrets, tokens, lists.
//
// A text reads the same whichever editor saved it. Byte-order marks are removed, and UTF-16 is
// decoded. [Read] and [Decode] refuse all other encodings, because a garbled secret or name is
// worse than none.
package textfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxBytes bounds a file, and each line of a text that is read line by line.
const MaxBytes = 16 << 20

// Read returns the text of a file in UTF-8.
func Read(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err // it names the file
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxBytes {
		return nil, fmt.Errorf("%s: is larger than %d MiB", name, MaxBytes>>20)
	}
	text, err := Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// Decode returns a text in UTF-8, or a [LineError] for the first line in another encoding.
func Decode(data []byte) ([]byte, error) {
	text := ToUTF8(data)
	if utf8.Valid(text) {
		return text, nil
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) {
			break
		}
	}
	return nil, &LineError{number, notUTF8}
}

// ToUTF8 returns a text in UTF-8 without byte-order marks. A mark at its start shows whether it is
// in UTF-16.
func ToUTF8(data []byte) []byte {
	switch {
	case bytes.HasPrefix(data, []byte{0xff, 0xfe}), bytes.HasPrefix(data, []byte{0xfe, 0xff}):
		whole := data[:len(data)-len(data)%2]
		data, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), whole) // it replaces bad input
	case bytes.Contains(data, []byte("\ufeff")): // concatenated files have marks inside
		data = bytes.ReplaceAll(data, []byte("\ufeff"), nil)
	}
	return data
}

// LineError reports a line that cannot be read as text.
type LineError struct {
	Number  int // from 1
	Problem string
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d %s", e.Number, e.Problem) }

const notUTF8 = "is not in UTF-8; save the file in that encoding"

// Lines reads a text of any length line by line, with any system's line endings. It decodes the
// encodings of [Decode]. A line in another encoding, or of more than [MaxBytes], is a [LineError].
func Lines(r io.Reader) *bufio.Scanner {
	lines := bufio.NewScanner(transform.NewReader(r, unicode.BOMOverride(transform.Nop)))
	lines.Buffer(nil, MaxBytes+2) // with its line end
	s := splitter{number: 1}
	lines.Split(func(data []byte, atEnd bool) (int, []byte, error) {
		return s.split(data, atEnd && lines.Err() == nil)
	})
	return lines
}

// splitter has the state of a [bufio.SplitFunc].
type splitter struct {
	number int // of the current line
	seen   int // bytes of that line known to have no line end
}

func (s *splitter) split(data []byte, atEnd bool) (int, []byte, error) {
	end := len(data)
	if i := bytes.IndexAny(data[s.seen:], "\r\n"); i >= 0 {
		end = s.seen + i
	}
	after := data[end:]
	if len(data) == 0 || !atEnd && (len(after) == 0 || string(after) == "\r") { // "\n" may follow
		s.seen = end
		if end > MaxBytes {
			return 0, nil, &LineError{s.number, fmt.Sprintf("is longer than %d MiB", MaxBytes>>20)}
		}
		return 0, nil, nil
	}
	if !utf8.Valid(data[:end]) {
		return 0, nil, &LineError{s.number, notUTF8}
	}
	s.number++
	s.seen = 0
	next := min(end+1, len(data))
	if bytes.HasPrefix(after, []byte("\r\n")) {
		next++
	}
	return next, bytes.TrimPrefix(data[:end], []byte("\ufeff")), nil // joined files have several marks
}
