// Package pbscan reads dag-pb blocks without building a node. Boxo's decoder allocates much more,
// and makes a collection among 600,000 pinned blocks take 26 % longer.
//
// Not promised: blocks in other forms than encoders write, which is links with all three fields,
// and then the data. For those, ok is false.
package pbscan

import (
	"math"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"google.golang.org/protobuf/encoding/protowire"
)

// The numbers of the fields of a dag-pb node, and of a link in it.
const (
	nodeData, nodeLink            = 1, 2
	linkHash, linkName, linkTsize = 1, 2, 3
)

// Link is a link of a block. Its name is a part of that block.
type Link struct {
	Cid  cid.Cid
	Name []byte
	Size uint64
}

// RawLink is a link whose CID is not decoded. Its slices are parts of its block.
type RawLink struct {
	Hash, Name []byte
	Size       uint64

	length int // of the whole field
}

// Links returns the result of convert for each link of a block.
func Links[T any](block []byte, convert func(Link) T) (links []T, ok bool) {
	const usualLink = 40 // bytes, with SHA2-256
	for {
		link, rest, ok := CutLink(block)
		if !ok {
			_, rest, ok = cutBytes(block, nodeData)
			return links, ok && len(rest) == 0
		}
		c, err := cid.Cast(link.Hash)
		if err != nil {
			return nil, false
		}
		if links == nil {
			links = make([]T, 0, len(block)/max(usualLink, link.length))
		}
		links, block = append(links, convert(Link{c, link.Name, link.Size})), rest
	}
}

// CutLink returns the first field of a block, if that is a link with all three fields.
func CutLink(block []byte) (link RawLink, rest []byte, ok bool) {
	field, rest, isLink := cutBytes(block, nodeLink)
	hash, field, hasHash := cutBytes(field, linkHash)
	name, field, hasName := cutBytes(field, linkName)
	number, kind, tag := protowire.ConsumeTag(field)
	if !isLink || !hasHash || !hasName || number != linkTsize || kind != protowire.VarintType {
		return RawLink{}, nil, false
	}
	size, n := protowire.ConsumeVarint(field[tag:])
	return RawLink{hash, name, size, len(block) - len(rest)}, rest, tag+n == len(field)
}

// IsCanonical reports whether boxo, after decoding the link, would encode the same bytes.
func (l RawLink) IsCanonical() bool {
	const tag = 1 // byte
	fields := 3*tag + protowire.SizeBytes(len(l.Hash)) + protowire.SizeBytes(len(l.Name)) +
		protowire.SizeVarint(l.Size)
	return l.length == tag+protowire.SizeBytes(fields) && l.Size <= math.MaxInt64 && isCID(l.Hash)
}

// isCID reports whether bytes are exactly one CID. It allocates nothing for the usual ones.
func isCID(b []byte) bool {
	const digest, oneByte = 32, 0x80
	switch {
	case len(b) == 2+digest && b[0] == multihash.SHA2_256 && b[1] == digest: // version 0
		return true
	case len(b) == 4+digest && b[0] == 1 && b[1] < oneByte && b[2] < oneByte && b[3] == digest:
		return true
	}
	_, err := cid.Cast(b)
	return err == nil
}

// Data returns the data of a block. It skips the links without decoding them.
func Data(block []byte) (data []byte, ok bool) {
	for {
		_, rest, isLink := cutBytes(block, nodeLink)
		if !isLink {
			data, _, ok = cutBytes(block, nodeData)
			return data, ok
		}
		block = rest
	}
}

// IsLeaf reports whether a block is empty, or has only data.
func IsLeaf(block []byte) bool {
	_, rest, ok := cutBytes(block, nodeData)
	return len(block) == 0 || ok && len(rest) == 0
}

// BeginsWithLink reports whether a block's first link has a CID. It also accepts the form of old
// encoders, which put the data first.
func BeginsWithLink(block []byte) bool {
	if _, rest, ok := cutBytes(block, nodeData); ok {
		block = rest
	}
	link, _, _ := cutBytes(block, nodeLink)
	hash, _, ok := cutBytes(link, linkHash)
	if !ok {
		return false
	}
	_, err := cid.Cast(hash)
	return err == nil
}

// cutBytes returns the value of the first field, if that has the given number and a length.
func cutBytes(message []byte, field protowire.Number) (value, rest []byte, ok bool) {
	// Most fields have one byte for the tag and one for the length.
	if len(message) >= 2 && uint64(message[0]) == protowire.EncodeTag(field, protowire.BytesType) {
		if end := 2 + int(message[1]); message[1] < 0x80 && end <= len(message) {
			return message[2:end], message[end:], true
		}
	}
	number, kind, tag := protowire.ConsumeTag(message)
	if tag < 0 || number != field || kind != protowire.BytesType {
		return nil, nil, false
	}
	value, n := protowire.ConsumeBytes(message[tag:])
	if n < 0 {
		return nil, nil, false
	}
	return value, message[tag+n:], true
}
