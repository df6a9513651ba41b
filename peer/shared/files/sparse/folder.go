package sparse

import (
	"bytes"

	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/pbscan"
)

// storedFolder is the block of a plain folder, with the places of its named entries.
type storedFolder struct {
	cid    cid.Cid
	block  []byte
	dataAt int    // the offset of the field after the links
	data   []byte // the value of that field

	slots      []slot       // by name
	shown      []*ipld.Link // the named entries that exist
	hiddenSize uint64       // the sum of the sizes in the other links

	links, nameAndCIDBytes int // of all entries
}

// slot is the range of a block that has the link with a name. If there is no such link, the range
// is empty, and is where the link belongs.
type slot struct {
	name       string
	start, end int
}

// scanFolder finds sorted names in a block. ok is false unless the block is a plain folder whose
// links are as boxo encodes them, with sorted and distinct names.
func scanFolder(stored blocks.Block, names []string) (_ *storedFolder, ok bool) {
	block := stored.RawData()
	f := &storedFolder{cid: stored.Cid(), block: block}
	var previous []byte
	rest := block
	for {
		link, after, isLink := pbscan.CutLink(rest)
		if !isLink {
			break
		}
		if !link.IsCanonical() || bytes.Compare(previous, link.Name) >= 0 {
			return nil, false
		}
		start, end := len(block)-len(rest), len(block)-len(after)
		for ; len(names) > 0 && names[0] < string(link.Name); names = names[1:] {
			f.slots = append(f.slots, slot{names[0], start, start})
		}
		if len(names) > 0 && names[0] == string(link.Name) {
			target, err := cid.Cast(link.Hash)
			if err != nil {
				return nil, false
			}
			f.slots = append(f.slots, slot{names[0], start, end})
			f.shown = append(f.shown, &ipld.Link{Name: names[0], Size: link.Size, Cid: target})
			names = names[1:]
		} else {
			f.hiddenSize += link.Size
		}
		f.links++
		f.nameAndCIDBytes += len(link.Name) + len(link.Hash)
		previous, rest = link.Name, after
	}
	f.dataAt = len(block) - len(rest)
	for _, name := range names {
		f.slots = append(f.slots, slot{name, f.dataAt, f.dataAt})
	}
	if f.data, ok = pbscan.Data(rest); !ok || !pbscan.IsLeaf(rest) {
		return nil, false
	}
	info, err := unixfs.FSNodeFromBytes(f.data)
	return f, err == nil && info.Type() == unixfs.TDirectory
}

// size returns the size that a link to the folder should have.
func (f *storedFolder) size() uint64 { return f.sizeWith(f.block, f.shown) }

// sizeWith is size for a version of the folder with another block and other named entries.
func (f *storedFolder) sizeWith(block []byte, shown []*ipld.Link) uint64 {
	size := uint64(len(block)) + f.hiddenSize
	for _, link := range shown {
		size += link.Size
	}
	return size
}

// splice returns the folder's block with the named entries and the data of an encoded sparse
// folder. All links of that folder must have slots.
func (f *storedFolder) splice(sparse []byte) []byte {
	merged := make([]byte, 0, len(f.block)+len(sparse))
	copied := 0
	for _, s := range f.slots {
		merged, copied = append(merged, f.block[copied:s.start]...), s.end
		if link, rest, ok := pbscan.CutLink(sparse); ok && string(link.Name) == s.name {
			merged, sparse = append(merged, sparse[:len(sparse)-len(rest)]...), rest
		}
	}
	merged = append(merged, f.block[copied:f.dataAt]...)
	return append(merged, sparse...)
}
