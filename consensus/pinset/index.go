package pinset

import (
	"bytes"
	"fmt"
	"hash/crc64"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// The keys of the indexes have no values:
//
//	'i', name, CID                  for pins with a name
//	'k', metadata key, value, CID   for each metadata item with a key
//
// Keys sort like their texts. A text is truncated to maxTermBytes; a scan compares the rest with
// the pin itself. A zero byte in a text becomes 00 ff, and 00 00 ends the text.
const maxTermBytes = 512

// appendText appends the escaped form of a text to an index key, without the terminator. The result
// is a key prefix for all texts that begin with this one.
func appendText(b []byte, s string) []byte {
	for _, c := range []byte(s[:min(len(s), maxTermBytes)]) {
		b = append(b, c)
		if c == 0 {
			b = append(b, 0xff)
		}
	}
	return b
}

func appendTerm(b []byte, s string) []byte { return append(appendText(b, s), 0, 0) }

// indexKeys returns the sorted keys of a pin in the indexes, without duplicates.
func indexKeys(p clusterapi.Pin) [][]byte {
	if p.Name == "" && len(p.Metadata) == 0 {
		return nil
	}
	var keys [][]byte
	c := p.Cid.KeyString()
	if p.Name != "" {
		keys = append(keys, append(appendTerm([]byte{keyName}, p.Name), c...))
	}
	for k, v := range p.Metadata {
		if k != "" {
			keys = append(keys, append(appendTerm(appendTerm([]byte{keyMetadata}, k), v), c...))
		}
	}
	slices.SortFunc(keys, bytes.Compare)
	return slices.CompactFunc(keys, bytes.Equal)
}

// indexedCid returns the bytes of the CID in an index key.
func indexedCid(key []byte) ([]byte, error) {
	terms := 1
	rest := key[1:]
	switch key[0] {
	case keyDate:
		if len(rest) < timeBytes {
			return nil, fmt.Errorf("%w: index key %x", ErrCorrupt, key)
		}
		return rest[timeBytes:], nil
	case keyPin:
		return rest, nil
	case keyMetadata:
		terms = 2
	}
	for range terms {
		for {
			i := bytes.IndexByte(rest, 0)
			if i < 0 || i+1 >= len(rest) {
				return nil, fmt.Errorf("%w: index key %x", ErrCorrupt, key)
			}
			end := rest[i+1] == 0
			rest = rest[i+2:]
			if end {
				break
			}
		}
	}
	return rest, nil
}

// indexSum is a checksum of a set of index keys, independent of their order. A restore uses it to
// check in one pass that a snapshot's indexes match the snapshot's pins.
type indexSum struct {
	count, sum uint64
	table      *crc64.Table
}

func newIndexSum() indexSum { return indexSum{table: crc64.MakeTable(crc64.ISO)} }

func (s *indexSum) add(key []byte) {
	s.count++
	s.sum += crc64.Checksum(key, s.table)
}
