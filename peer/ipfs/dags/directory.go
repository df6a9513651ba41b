package dags

import (
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/pbscan"
)

// maxDirectoryData bounds the field Data of a directory, whose largest part is the bitmap of a
// shard. The decoder would copy all content of a leaf.
const maxDirectoryData = 16 << 10

// IsDirectory reports whether a block is a UnixFS directory or a shard of one.
func IsDirectory(b blocks.Block) bool {
	if b.Cid().Type() != cid.DagProtobuf {
		return false
	}
	data, hasData := pbscan.Data(b.RawData())
	if !hasData || len(data) > maxDirectoryData {
		return false
	}
	entry, err := unixfs.FSNodeFromBytes(data)
	return err == nil && entry.IsDir()
}
