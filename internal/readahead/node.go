package readahead

import (
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/pbscan"
)

// node is the part of a block that a scope needs.
type node struct {
	links  []pbscan.Link
	unixfs *unixfs.FSNode // nil: the block is not UnixFS
}

func (n node) isFile() bool {
	return n.unixfs != nil && (n.unixfs.Type() == unixfs.TFile || n.unixfs.Type() == unixfs.TRaw)
}

// decode returns the links that it can read. The reader reports a malformed block.
func decode(c cid.Cid, block []byte) (n node) {
	switch c.Type() {
	case cid.DagCBOR:
		n.links = cborLinks(block)
	case cid.DagProtobuf:
		n.links, _ = pbscan.Links(block, func(l pbscan.Link) pbscan.Link { return l })
		if data, ok := pbscan.Data(block); ok && len(n.links) > 0 {
			n.unixfs, _ = unixfs.FSNodeFromBytes(data) // other data has links too
		}
	}
	return n
}

// The major types of CBOR that matter for links, and the tag of a link.
const (
	cborBytes, cborText, cborTag = 2, 3, 6
	cborLinkTag                  = 42
)

// cborLinks returns the links of a dag-cbor block. The reader decodes and validates the block, so
// this function only steps from item to item, and builds no second tree.
func cborLinks(data []byte) (links []pbscan.Link) {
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
				links = append(links, pbscan.Link{Cid: c})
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
