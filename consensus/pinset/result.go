package pinset

import (
	"encoding/binary"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/state"
)

// The results of an entry's operations are sent and stored in packed form: uvarint count, then for
// each failed operation: uvarint position, code. Almost all operations succeed, so this takes a few
// bytes for any number of them.
const (
	resultOK         = 0
	resultNotFound   = 1
	resultConflict   = 2
	resultNotApplied = 3
	resultOverPins   = 4
	resultOverBytes  = 5
)

func resultError(code byte) error {
	switch code {
	case resultNotFound:
		return state.ErrNotFound
	case resultConflict:
		return ErrConflict
	case resultNotApplied:
		return ErrNotApplied
	case resultOverPins:
		return ErrOverPins
	case resultOverBytes:
		return ErrOverBytes
	default:
		return nil
	}
}

func packResults(codes []byte) []byte {
	b := binary.AppendUvarint(nil, uint64(len(codes)))
	for i, code := range codes {
		if code != resultOK {
			b = append(binary.AppendUvarint(b, uint64(i)), code)
		}
	}
	return b
}

// UnpackResults returns one error, or nil, for each operation of an entry, across all calls. The
// parameter want is the expected number of operations. The errors are state.ErrNotFound,
// ErrConflict, ErrNotApplied, ErrOverPins and ErrOverBytes. A decoding error matches ErrCorrupt.
func UnpackResults(packed []byte, want int) ([]error, error) {
	r := newReader(packed)
	if n := r.Uvarint(); r.Err == nil && n != uint64(want) {
		r.Fail("%d results for %d operations", n, want)
	}
	errs := make([]error, want)
	for len(r.Rest) > 0 {
		i := r.Uvarint()
		code := r.Take(1)
		if r.Err != nil {
			break
		}
		if i >= uint64(want) || resultError(code[0]) == nil {
			r.Fail("result %d of operation %d", code[0], i)
			break
		}
		errs[i] = resultError(code[0])
	}
	if r.Err != nil {
		return nil, fmt.Errorf("decode results: %w", r.Err)
	}
	return errs, nil
}
