// Package varint decodes the fields of stored records: numbers as uvarints, and bytes after their
// length. It copies nothing, so the record must be in memory; streamrpc.Fields reads from streams.
package varint

import (
	"encoding/binary"
	"fmt"
)

// Reader decodes fields from the front of Rest. After the first error every call returns a zero
// value, so callers check Err once.
type Reader struct {
	Rest    []byte // the unread bytes
	Corrupt error  // the caller's error for malformed input, which Err wraps
	Err     error  // the first error
}

// Fail records an error, unless there was an earlier one, and discards the unread bytes.
func (r *Reader) Fail(format string, args ...any) {
	if r.Err == nil {
		r.Err = fmt.Errorf("%w: %s", r.Corrupt, fmt.Sprintf(format, args...))
	}
	r.Rest = nil
}

// Uvarint reads a number. It accepts only the shortest form, so that each value has one encoding.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.Rest)
	if n <= 0 || n > 1 && r.Rest[n-1] == 0 {
		r.Fail("bad number")
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// AtMost reads a number, and fails if it is above limit.
func (r *Reader) AtMost(limit uint32) uint32 {
	v := r.Uvarint()
	if v > uint64(limit) {
		r.Fail("%d is above the limit of %d", v, limit)
		return 0
	}
	return uint32(v)
}

// Take reads n bytes. The result aliases the buffer.
func (r *Reader) Take(n uint64) []byte {
	if n > uint64(len(r.Rest)) {
		r.Fail("length %d exceeds the %d bytes left", n, len(r.Rest))
		return nil
	}
	b := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return b
}

// Bytes reads a length and that many bytes. The result aliases the buffer.
func (r *Reader) Bytes() []byte { return r.Take(r.Uvarint()) }

// Count reads the number of items that follow. It fails if that many items of the given minimum
// size cannot fit in the buffer, so a corrupt count cannot cause a large allocation.
func (r *Reader) Count(size int) int {
	n := r.Uvarint()
	if n > uint64(len(r.Rest)/size) {
		r.Fail("%d items do not fit the %d bytes left", n, len(r.Rest))
		return 0
	}
	return int(n)
}

// End returns the first error, or an error if bytes are left over.
func (r *Reader) End() error {
	if len(r.Rest) > 0 {
		r.Fail("%d bytes left over", len(r.Rest))
	}
	return r.Err
}
