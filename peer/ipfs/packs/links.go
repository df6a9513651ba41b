package packs

import (
	"bytes"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/pbscan"
)

// mayHaveLinks reports whether a walk may have to read a block, which therefore stays on the disk.
// The stored codec may be wrong, so the bytes count too. A mistake costs only time or space: a walk
// reads a cold block like any other.
func mayHaveLinks(codec uint64, data []byte) bool {
	switch codec {
	case cid.Raw:
		return pbscan.BeginsWithLink(data) || isFolder(data) || isCBORWithLinks(data) ||
			isJSONWithLinks(data)
	case cid.DagProtobuf:
		return !pbscan.IsLeaf(data) || isFolder(data)
	}
	return true
}

// isFolder reports whether data is a folder of UnixFS. An empty one has no links, but stays too,
// because writes into it read it.
func isFolder(data []byte) bool {
	const typeFolder = "\x08\x01"
	unixfs, _ := pbscan.Data(data)
	return bytes.HasPrefix(unixfs, []byte(typeFolder))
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
