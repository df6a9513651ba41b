package testkit

import (
	"bytes"
	"encoding/binary"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// RawBlock returns a block with the raw codec. hash is a function such as multihash.SHA2_256. With
// multihash.IDENTITY the CID contains the content.
func RawBlock(hash uint64, content []byte) blocks.Block {
	sum, err := multihash.Sum(content, hash, -1)
	if err != nil {
		panic(err) // an unknown function
	}
	block, err := blocks.NewBlockWithCid(content, cid.NewCidV1(cid.Raw, sum))
	if err != nil {
		panic(err) // only in debug mode
	}
	return block
}

// BlockCID returns the CID of a raw block with this text.
func BlockCID(text string) string {
	return RawBlock(multihash.SHA2_256, []byte(text)).Cid().String()
}

// TextCAR returns a CAR file with a raw block for each text. All blocks are roots.
func TextCAR(texts ...string) []byte {
	var roots []cid.Cid
	var all []blocks.Block
	for _, text := range texts {
		block := RawBlock(multihash.SHA2_256, []byte(text))
		roots, all = append(roots, block.Cid()), append(all, block)
	}
	return CAR(roots, all)
}

// CAR returns a CAR file of version 1, with at most 23 roots.
func CAR(roots []cid.Cid, all []blocks.Block) []byte {
	var out bytes.Buffer
	section := func(parts ...[]byte) {
		content := bytes.Join(parts, nil)
		out.Write(binary.AppendUvarint(nil, uint64(len(content))))
		out.Write(content)
	}
	// {"roots": [...], "version": 1} in CBOR
	header := append([]byte("\xa2\x65roots"), 0x80|byte(len(roots)))
	for _, root := range roots {
		header = append(header, CBORLink(root)...)
	}
	section(header, []byte("\x67version\x01"))
	for _, block := range all {
		section(block.Cid().Bytes(), block.RawData())
	}
	return out.Bytes()
}

// CBORLink returns a link in DAG-CBOR.
func CBORLink(to cid.Cid) []byte {
	raw := to.Bytes()
	return append([]byte{0xd8, 0x2a, 0x58, byte(len(raw) + 1), 0}, raw...)
}
