package streamrpc

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"slices"
)

// Codec converts a request or a reply to bytes and back. Bytes after the last known field are
// ignored, so a later release may append fields.
type Codec[T any] struct {
	Append func(to []byte, message T) []byte
	Read   func(*Fields) T
}

// Decode reads a whole message.
func (c Codec[T]) Decode(raw []byte) (T, error) {
	fields := NewFields(bytes.NewReader(raw))
	message := c.Read(fields)
	if err := fields.Err(); err != nil {
		return *new(T), err
	}
	return message, nil
}

// Empty is the codec of a message without content.
func Empty() Codec[struct{}] {
	return Codec[struct{}]{
		Append: func(to []byte, _ struct{}) []byte { return to },
		Read:   func(*Fields) struct{} { return struct{}{} },
	}
}

// JSON returns a codec that uses JSON, for messages whose size and speed do not matter. A value
// that JSON cannot represent is sent as an empty text, which the receiver refuses.
func JSON[T any]() Codec[T] {
	return Codec[T]{
		Append: func(to []byte, message T) []byte {
			text, _ := json.Marshal(message)
			return AppendBytes(to, text)
		},
		Read: func(f *Fields) (message T) {
			f.Fail("JSON", json.Unmarshal(f.Bytes("JSON", MaxMessage), &message))
			return message
		},
	}
}

// Source is the input of Fields, such as a bufio.Reader.
type Source interface {
	io.Reader
	io.ByteReader
}

// Fields reads the fields of a binary message: numbers as uvarints, and bytes after their length.
// After the first error it returns zero values, so callers check Err once. Each method that reads
// takes the field's name, for the error message.
type Fields struct {
	in  Source
	err error
}

// NewFields returns a Fields that reads from a Source, and never reads beyond the requested fields.
func NewFields(in Source) *Fields { return &Fields{in: in} }

// Err returns the first error.
func (f *Fields) Err() error { return f.err }

// Fail records err, unless it is nil or there was an earlier error.
func (f *Fields) Fail(what string, err error) {
	if f.err == nil && err != nil {
		f.err = fmt.Errorf("read %s: %w", what, err)
	}
}

// Number reads a uvarint.
func (f *Fields) Number(what string) uint64 {
	if f.err != nil {
		return 0
	}
	n, err := binary.ReadUvarint(f.in)
	if err != nil {
		f.Fail(what, err)
		return 0
	}
	return n
}

// Count reads a uvarint of at most limit, such as the length of a list.
func (f *Fields) Count(what string, limit int) int {
	n := f.Number(what)
	if n > uint64(limit) {
		f.Fail(what, fmt.Errorf("size %d is above the limit of %d", n, limit))
		return 0
	}
	return int(n)
}

// Bytes reads a field that AppendBytes has written, and fails if it is longer than limit bytes. An
// empty field is nil.
func (f *Fields) Bytes(what string, limit int) []byte {
	length := f.Count(what, limit)
	var raw []byte
	// Grow the buffer in steps, so that a corrupt length cannot cause a huge allocation.
	for len(raw) < length {
		step := min(length-len(raw), max(len(raw), 4<<20))
		raw = slices.Grow(raw, step)[:len(raw)+step]
		if _, err := io.ReadFull(f.in, raw[len(raw)-step:]); err != nil {
			f.Fail(what, err)
			return nil
		}
	}
	return raw
}

// Text reads a field as Bytes does, and returns it as a string.
func (f *Fields) Text(what string, limit int) string { return string(f.Bytes(what, limit)) }

// AppendBytes appends the length of a field, and the field.
func AppendBytes[T string | []byte](to []byte, field T) []byte {
	return append(binary.AppendUvarint(to, uint64(len(field))), field...)
}
