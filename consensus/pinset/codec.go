package pinset

import (
	"encoding/binary"

	"github.com/underlay/underlay/internal/varint"
)

func newReader(b []byte) varint.Reader { return varint.Reader{Rest: b, Corrupt: ErrCorrupt} }

func appendBytes(b, v []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(v))), v...)
}
