package readahead

import (
	"fmt"
	"slices"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/pbscan"
)

// Link is a block that a reader will read.
type Link struct {
	Cid   cid.Cid
	Size  uint64 // claimed bytes of the block and of its scope; 0: unknown
	Scope Scope

	allowed func() bool // may be costly, so it is called only before a fetch; nil: true
}

// Scope selects the links of a node that a reader follows, in its order. Nil selects none.
type Scope func(node) []Link

// Links returns the selected links of a block. An undecodable block has none.
func (s Scope) Links(c cid.Cid, data []byte) []Link {
	if s == nil {
		return nil
	}
	if n := decode(c, data); len(n.links) > 0 {
		return s(n)
	}
	return nil
}

// All selects a whole DAG.
func All(n node) []Link {
	return n.selectLinks(func(l pbscan.Link) Link {
		return Link{Cid: l.Cid, Size: l.Size, Scope: All}
	})
}

// Depth selects so many levels of links, or all of them if the number is negative.
func Depth(levels int) Scope {
	switch {
	case levels < 0:
		return All
	case levels == 0:
		return nil
	}
	return func(n node) []Link {
		below := Depth(levels - 1)
		return n.selectLinks(func(l pbscan.Link) Link {
			return Link{Cid: l.Cid, Size: blockSize(l.Size), Scope: below}
		})
	}
}

// Block returns a link to one block, given the claimed size of its whole DAG.
func Block(c cid.Cid, dagSize uint64) Link { return Link{Cid: c, Size: blockSize(dagSize)} }

// innerSize is the assumed size of a block that has only links.
const innerSize = 8 << 10

// blockSize guesses the size of a DAG's root. A DAG of more than one usual leaf has a small one.
func blockSize(dagSize uint64) uint64 {
	if dagSize > 257<<10 {
		return innerSize
	}
	return dagSize
}

// Shards selects the shards of a sharded directory.
func Shards(n node) []Link {
	return n.selectEntries(Shards, func(pbscan.Link) Link { return Link{} })
}

// Listing selects the shards of a directory, and the first block of each entry that is not raw.
func Listing(n node) []Link {
	return n.selectEntries(Listing, func(l pbscan.Link) Link {
		if l.Cid.Type() != cid.DagProtobuf {
			return Link{}
		}
		return Block(l.Cid, l.Size)
	})
}

// Files selects the allowed files and directories at and below a path.
func Files(path []string, allowed func(path []string) bool) Scope {
	const maxDepth, maxName = 64, 255 // these bound the memory of a link
	return func(n node) []Link {
		switch {
		case n.unixfs == nil || len(path) > maxDepth || !allowed(path):
			return nil
		case n.isFile():
			return All(n)
		case !n.unixfs.IsDir():
			return nil
		}
		return n.selectEntries(Files(path, allowed), func(l pbscan.Link) Link {
			if len(l.Name) > maxName {
				return Link{}
			}
			name := string(l.Name)
			return Link{Cid: l.Cid, Size: l.Size,
				allowed: func() bool { return allowed(append(slices.Clip(path), name)) },
				Scope: func(entry node) []Link {
					return Files(append(slices.Clip(path), name), allowed)(entry)
				}}
		})
	}
}

// Entity selects the shards of a directory, or the blocks of a file that have the bytes from first
// to last. Negative offsets count from the end, so 0 and -1 select the whole file.
func Entity(first, last int64) Scope {
	return func(n node) []Link {
		if !n.isFile() {
			return Shards(n)
		}
		absolute := func(offset int64) int64 {
			if offset < 0 {
				return offset + int64(n.unixfs.FileSize())
			}
			return offset
		}
		return n.selectBytes(absolute(first), absolute(last))
	}
}

// selectBytes selects the parts of a file that overlap a range.
func (n node) selectBytes(first, last int64) (selected []Link) {
	if !n.isFile() || n.unixfs.NumChildren() != len(n.links) || first > last {
		return nil
	}
	end := int64(len(n.unixfs.Data()))
	for i, l := range n.links {
		start := end
		end += int64(n.unixfs.BlockSize(i))
		if start <= last && end > first {
			selected = append(selected, Link{Cid: l.Cid, Size: l.Size,
				Scope: func(part node) []Link { return part.selectBytes(first-start, last-start) }})
		}
	}
	return selected
}

// selectEntries selects the shards of a directory with a scope, and its entries by a function.
func (n node) selectEntries(shards Scope, entry func(pbscan.Link) Link) []Link {
	prefix := 0 // length of the shard index that precedes a link's name
	if n.unixfs != nil && n.unixfs.Type() == unixfs.THAMTShard {
		prefix = len(fmt.Sprintf("%X", n.unixfs.Fanout()-1))
	}
	return n.selectLinks(func(l pbscan.Link) Link {
		if prefix > 0 && len(l.Name) <= prefix {
			return Link{Cid: l.Cid, Size: min(l.Size, innerSize), Scope: shards}
		}
		l.Name = l.Name[prefix:]
		return entry(l)
	})
}

// selectLinks returns the results of choose that are not zero.
func (n node) selectLinks(choose func(pbscan.Link) Link) []Link {
	selected := make([]Link, 0, len(n.links))
	for _, l := range n.links {
		if link := choose(l); link.Cid.Defined() {
			selected = append(selected, link)
		}
	}
	return selected
}
