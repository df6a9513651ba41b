package repository

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/varint"
)

// listMagic begins every list.
const listMagic = "underlay pack list 1\n"

// errDamaged reports a file that has changed since it was written.
var errDamaged = errors.New("it is damaged")

// packList describes the blocks of a pack.
type packList struct {
	size    int64 // of the pack
	entries []listEntry
}

// listEntry is a block in a pack.
type listEntry struct {
	cid            cid.Cid
	offset, length uint32 // of its data
	links          []cid.Cid
}

func (l packList) encode() []byte {
	b := binary.AppendUvarint([]byte(listMagic), uint64(l.size))
	for _, e := range l.entries {
		b = append(b, e.cid.KeyString()...)
		b = binary.AppendUvarint(b, uint64(e.offset))
		b = binary.AppendUvarint(b, uint64(e.length))
		b = appendLinks(b, e.links)
	}
	sum := sha256.Sum256(b)
	return append(b, sum[:]...)
}

func appendLinks(b []byte, links []cid.Cid) []byte {
	b = binary.AppendUvarint(b, uint64(len(links)))
	for _, c := range links {
		b = append(b, c.KeyString()...)
	}
	return b
}

func decodeList(b []byte) (l packList, err error) {
	end := len(b) - sha256.Size
	if end < len(listMagic) || !bytes.HasPrefix(b, []byte(listMagic)) ||
		sha256.Sum256(b[:end]) != [sha256.Size]byte(b[end:]) {
		return l, errDamaged
	}
	in := varint.Reader{Rest: b[len(listMagic):end], Corrupt: errDamaged}
	l.size = int64(in.AtMost(maxPack))
	for len(in.Rest) > 0 {
		e := listEntry{cid: readCid(&in)}
		e.offset = in.AtMost(uint32(l.size))
		e.length = in.AtMost(uint32(l.size) - e.offset)
		e.links = readLinks(&in)
		l.entries = append(l.entries, e)
	}
	return l, in.Err
}

func readCid(in *varint.Reader) cid.Cid {
	n, c, err := cid.CidFromBytes(in.Rest)
	if err != nil {
		in.Fail("bad CID")
		return cid.Undef
	}
	in.Rest = in.Rest[n:]
	return c
}

func readLinks(in *varint.Reader) (links []cid.Cid) {
	for n := in.AtMost(math.MaxUint32); n > 0 && in.Err == nil; n-- {
		links = append(links, readCid(in))
	}
	return links
}
