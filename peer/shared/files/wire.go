package files

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// HoldPath is the path of requests to hold blocks. The body is a list of items:
//
//	uvarint length of the CID, CID, uvarint 0; or, with the content: uvarint length+1, content
//
// The parameter base is the revision of the tree, followed by the ID of its system.
const HoldPath = "/files/hold"

// maxCIDBytes bounds a CID. It may hold the content of a small block.
const maxCIDBytes = 1 << 10

var errMalformed = errors.New("malformed list of blocks")

// holdItem is a block that a peer must hold.
type holdItem struct {
	cid    cid.Cid
	inline bool // data holds its content
	data   []byte
}

func (i holdItem) appendTo(out *bytes.Buffer) {
	out.Write(binary.AppendUvarint(nil, uint64(i.cid.ByteLen())))
	out.WriteString(i.cid.KeyString())
	if !i.inline {
		out.WriteByte(0)
		return
	}
	out.Write(binary.AppendUvarint(nil, uint64(len(i.data))+1))
	out.Write(i.data)
}

// readHoldItem returns io.EOF at the end of the list.
func readHoldItem(r *bufio.Reader) (holdItem, error) {
	length, err := binary.ReadUvarint(r)
	if errors.Is(err, io.EOF) {
		return holdItem{}, io.EOF
	}
	if err != nil {
		return holdItem{}, fmt.Errorf("%w: %w", errMalformed, err)
	}
	raw, err := readPart(r, length, maxCIDBytes)
	if err != nil {
		return holdItem{}, err
	}
	c, err := cid.Cast(raw)
	if err != nil {
		return holdItem{}, fmt.Errorf("%w: %w", errMalformed, err)
	}
	length, err = binary.ReadUvarint(r)
	if err != nil {
		return holdItem{}, fmt.Errorf("%w: %w", errMalformed, err)
	}
	if length == 0 {
		return holdItem{cid: c}, nil
	}
	data, err := readPart(r, length-1, blocks.MaxSize)
	if err != nil {
		return holdItem{}, err
	}
	return holdItem{c, true, data}, nil
}

func readPart(r *bufio.Reader, length, limit uint64) ([]byte, error) {
	if length > limit {
		return nil, fmt.Errorf("%w: a part of %d bytes", errMalformed, length)
	}
	part := make([]byte, length)
	if _, err := io.ReadFull(r, part); err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return part, nil
}
