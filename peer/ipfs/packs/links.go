package packs

import (
	"bytes"
	"encoding/binary"

	"github.com/ipfs/go-cid"
)

// mayHaveLinks reports whether a walk may have to read a block, which therefore stays on the disk.
// The stored codec may be wrong, so the bytes count too. A mistake costs only time or space: a walk
// reads a cold block like any other.
func mayHaveLinks(codec uint64, data []byte) bool {
	switch codec {
	case cid.Raw:
		return isProtobufWithLinks(data) || isCBORWithLinks(data) || isJSONWithLinks(data)
	case cid.DagProtobuf:
		return !isLeaf(data)
	}
	return true
}

// isProtobufWithLinks reports whether data begins like dag-pb with a link. Old encoders put the
// field Data first.
func isProtobufWithLinks(data []byte) bool {
	const firstField, secondField = 1<<3 | 2, 2<<3 | 2
	if _, rest, ok := cutField(data, firstField); ok {
		data = rest
	}
	link, _, _ := cutField(data, secondField)
	hash, _, ok := cutField(link, firstField)
	if !ok {
		return false
	}
	_, err := cid.Cast(hash)
	return err == nil
}

// cutField returns the value of the field at the beginning of a message, if it has a given tag.
func cutField(message []byte, tag byte) (value, rest []byte, ok bool) {
	if len(message) == 0 || message[0] != tag {
		return nil, nil, false
	}
	length, n := binary.Uvarint(message[1:])
	if n <= 0 || length > uint64(len(message)-1-n) {
		return nil, nil, false
	}
	return message[1+n:][:length], message[1+n+int(length):], true
}

// isCBORWithLinks reports whether data begins with an array, a map or a tag, and has a CID.
func isCBORWithLinks(data []byte) bool {
	const array, simple = 4, 7 // major types
	if len(data) == 0 || data[0]>>5 < array || data[0]>>5 == simple {
		return false
	}
	for {
		_, rest, found := bytes.Cut(data, []byte("\xd8\x2a\x58")) // tag 42, then bytes with a length
		if !found || len(rest) < 2 {
			return false
		}
		if length := int(rest[0]); length > 1 && length < len(rest) && rest[1] == 0 {
			if _, err := cid.Cast(rest[2 : 1+length]); err == nil {
				return true
			}
		}
		data = rest
	}
}

func isJSONWithLinks(data []byte) bool {
	return len(data) > 0 && (data[0] == '{' || data[0] == '[') &&
		bytes.Contains(data, []byte(`{"/":"`))
}
