package readahead

import (
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// node is the part of a block that a scope needs.
type node struct {
	links  []*ipld.Link
	unixfs *unixfs.FSNode // nil: the block is not UnixFS
}

func (n node) isFile() bool {
	return n.unixfs != nil && (n.unixfs.Type() == unixfs.TFile || n.unixfs.Type() == unixfs.TRaw)
}

// linkField is the first byte of a dag-pb block with links, because encoders write them first.
const linkField = 0x12

// decode returns a node without links for a block that it cannot decode.
func decode(c cid.Cid, data []byte) node {
	if c.Type() == cid.DagCBOR {
		return node{links: cborLinks(data)}
	}
	if c.Type() != cid.DagProtobuf || len(data) == 0 || data[0] != linkField {
		return node{}
	}
	decoded, err := merkledag.DecodeProtobuf(data)
	if err != nil {
		return node{}
	}
	file, _ := unixfs.FSNodeFromBytes(decoded.Data()) // other data has links too
	return node{decoded.Links(), file}
}

// The major types of CBOR that matter for links, and the tag of a link.
const (
	cborBytes, cborText, cborTag = 2, 3, 6
	cborLinkTag                  = 42
)

// cborLinks returns the links of a dag-cbor block. The reader decodes and validates the block, so
// this function only steps from item to item, and builds no second tree.
func cborLinks(data []byte) (links []*ipld.Link) {
	for tagged := false; len(data) > 0; {
		major, value, rest := cborHead(data)
		data = rest
		if major == cborBytes || major == cborText {
			if value > uint64(len(rest)) {
				return nil
			}
			data = rest[value:]
		}
		if tagged && major == cborBytes && value > 0 {
			if c, err := cid.Cast(rest[1:value]); err == nil { // a zero byte precedes the CID
				links = append(links, &ipld.Link{Cid: c})
			}
		}
		tagged = major == cborTag && value == cborLinkTag
	}
	return links
}

// cborHead reads the head of an item. Its value is in the first byte, or in 1 to 8 further ones.
func cborHead(data []byte) (major byte, value uint64, rest []byte) {
	major, short, rest := data[0]>>5, data[0]&31, data[1:]
	if short < 24 || short > 27 {
		return major, uint64(short), rest
	}
	length := min(1<<(short-24), len(rest))
	for _, b := range rest[:length] {
		value = value<<8 | uint64(b)
	}
	return major, value, rest[length:]
}
