package dags

import (
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// IsDirectory reports whether a block is a UnixFS directory or a shard of one. It skips the links
// without decoding them.
func IsDirectory(b blocks.Block) bool {
	if b.Cid().Type() != cid.DagProtobuf {
		return false
	}
	fields := b.RawData()
	for {
		_, rest, isLink := cutBytes(fields, nodeLink)
		if !isLink {
			break
		}
		fields = rest
	}
	data, _, hasData := cutBytes(fields, nodeData)
	if !hasData {
		return false
	}
	entry, err := unixfs.FSNodeFromBytes(data)
	return err == nil && entry.IsDir()
}
