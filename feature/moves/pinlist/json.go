package pinlist

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/underlay/underlay/internal/parse"
)

// readJSON reads objects and arrays, one after the other, until something else follows.
func (l *list) readJSON(s *scanner) error {
	for s.atJSON() {
		read := l.readObject
		if s.peek() == '[' {
			read = l.readArray
		}
		if err := read(s); err != nil {
			return err
		}
	}
	return s.err
}

// readObject reads an object. A broken one ends the list, unless it has a line to itself.
func (l *list) readObject(s *scanner) error {
	line := s.line
	raw := s.value()
	if err := cmp.Or(s.err, checkText(raw, line)); err != nil {
		return err
	}
	if json.Valid(raw) {
		if l.items == 0 && l.notes.pages == 0 && s.atEnd() {
			l.onlyObject = raw
		}
		return l.readValue(raw, line, 0)
	}
	if bytes.Contains(raw, []byte("\n")) || s.peek() == '"' {
		return explainLines(raw, line)
	}
	return l.refuse(line, explainLine(raw))
}

// readArray reads an array item by item, because it may be large.
func (l *list) readArray(s *scanner) error {
	s.next()
	for first := true; s.peek() != ']'; first = false {
		if s.peek() == 0 {
			return cmp.Or(s.err, errors.New("the list does not end with the bracket of its array"))
		}
		if !first {
			if c, _ := s.next(); c != ',' {
				return fmt.Errorf("a comma is missing before line %d", s.line)
			}
		}
		s.peek()
		line := s.line
		raw := s.value()
		if err := cmp.Or(s.err, checkText(raw, line)); err != nil {
			return err
		}
		if !json.Valid(raw) {
			return explainLines(raw, line)
		}
		if err := l.readValue(bytes.TrimSpace(raw), 0, 1); err != nil {
			return err
		}
	}
	s.next()
	return nil
}

// checkText refuses JSON that a decoder would garble, or take long to read.
func checkText(raw []byte, line int) error {
	if err := parse.CheckJSONDepth(raw); err != nil {
		return fmt.Errorf("the JSON in line %d %w", line, err)
	}
	if !utf8.Valid(raw) {
		return fmt.Errorf("the JSON in line %d is not in UTF-8; save the file in that encoding", line)
	}
	return nil
}

// refuse emits an item that cannot be read.
func (l *list) refuse(line int, err error) error {
	it := l.newItem(line)
	it.Err = err
	return l.emit(it)
}

// maxLevels is how deep pins may be nested in a list. Each level decodes its content again.
const maxLevels = 6

// readValue reads valid JSON: a pin, an array, or a response with pins. The line is 0 in an array.
func (l *list) readValue(raw []byte, line, level int) error {
	switch {
	case raw[0] == '"':
		return l.readRecord([]field{member("cid", raw)}, line)
	case raw[0] == '[' && level < maxLevels:
		for _, item := range itemsOf(raw) {
			if err := l.readValue(item, 0, level+1); err != nil {
				return err
			}
		}
		return nil
	case raw[0] != '{':
		return l.refuse(line, errors.New("the item must be a CID in quotes, or an object in braces"))
	}
	record := membersOf(raw)
	if pin := flattened(record); isPin(pin) {
		return l.readRecord(pin, line)
	}
	return l.readResponse(record, line, level)
}

func (l *list) readRecord(record []field, line int) error {
	it := l.newItem(line)
	l.fields.apply(it, record)
	return l.emit(it)
}

// itemsOf returns the items of a valid array, or the names and values of a valid object in turn.
// It takes a fraction of the time of a decoder.
func itemsOf(raw []byte) (items []json.RawMessage) {
	from, depth, quoted := 1, 0, false
	for i := 1; i < len(raw); i++ {
		switch c := raw[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case quoted:
		case depth == 0 && isOneOf(c, ",:]}"):
			if item := bytes.TrimSpace(raw[from:i]); len(item) > 0 {
				items = append(items, item)
			}
			from = i + 1
		case c == '{', c == '[':
			depth++
		case c == '}', c == ']':
			depth--
		}
	}
	return items
}

// membersOf returns the members of a valid object.
func membersOf(raw []byte) []field {
	items := itemsOf(raw)
	record := make([]field, 0, len(items)/2)
	for pair := range slices.Chunk(items, 2) {
		record = append(record, member(unquoted(pair[0]), pair[1]))
	}
	return record
}

// unquoted returns the text of a valid string.
func unquoted(raw []byte) string {
	if bytes.IndexByte(raw, '\\') < 0 {
		return string(raw[1 : len(raw)-1])
	}
	var text string
	_ = json.Unmarshal(raw, &text) // the caller has validated the JSON
	return text
}

// flattened returns the members of an object, followed by those of its parts that describe the same
// pin. The pinning service API has such a part in "pin", and Pinata's first API in "metadata".
func flattened(record []field) []field {
	ofPinata := slices.ContainsFunc(record, func(f field) bool { return f.name == "ipfspinhash" })
	isPart := func(f field) bool {
		return f.isObject() && (f.name == "pin" || f.name == "metadata" && ofPinata)
	}
	if !slices.ContainsFunc(record, isPart) {
		return record
	}
	var own, inner []field
	for _, f := range record {
		if isPart(f) {
			inner = append(inner, membersOf([]byte(f.text))...)
		} else {
			own = append(own, f)
		}
	}
	return append(own, inner...)
}
