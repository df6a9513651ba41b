package mirrors

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

const (
	// maxLabel keeps the name of a pin within kubo's limit of 255 bytes.
	maxLabel = 180
	// manyPieces is the number of pieces from which their hashes are spread evenly enough.
	manyPieces = 1000
	// beforeRing is the position of the blocks that every mirror of a source keeps.
	beforeRing = -2
)

// piece is content of a source that the mirror may take.
type piece struct {
	content
	Root cid.Cid `json:"root"` // of its item in the source
	// StoredOnly says that a fetch of the piece's parent has searched for all its blocks.
	StoredOnly bool `json:"stored_only,omitempty"`

	// The piece covers the ring from position to position+width. The ring begins at 0, which is the
	// mirror's start, and ends at 1. Only the piece that contains the start begins below 0.
	position, width float64
	depth           int
	leaf            bool // it is known to have no links
	mustOpen        bool // it is larger than it claims, or contains a hole or a denied block
	refetches       int8 // after late blocks

	// These are for a successor.
	holdsClaims bool   // it is opened, and its block leads to held content
	alone       bool   // it needs a commit of its own
	heldBytes   uint64 // of its predecessors
}

// leadsToClaims reports whether a piece is an opened block that the mirror needs in any case.
func (p *piece) leadsToClaims() bool { return p.Direct && p.position == beforeRing }

// labelOf returns a short, printable form of a name or a path.
func labelOf(name string) string {
	return shorten(human.Visible(shorten(name, maxLabel)), maxLabel)
}

// childPrefix begins the labels of the pieces below a block.
func (c content) childPrefix() string {
	return strings.TrimSuffix(cmp.Or(c.Label, c.Cid.String()), "/") + "/"
}

// shorten returns valid UTF-8 of at most so many bytes, which shares no memory with text.
func shorten(text string, bytes int) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), bytes)], ""))
}

// sizeHint returns the size that a source claims for some content, or 0 if that is impossible.
func sizeHint(c cid.Cid, claimed uint64) uint64 {
	if claimed > maxSize || c.Type() == cid.Raw && claimed > blocks.MaxSize {
		return 0
	}
	return claimed
}

// claimedSize returns the size of a block, plus the sizes that its links claim.
func claimedSize(node ipld.Node) uint64 { return sumOf(len(node.RawData()), node.Links()) }

func sumOf(blockSize int, links []*ipld.Link) uint64 {
	sum := uint64(blockSize)
	for _, link := range links {
		sum = addSizes(sum, link.Size)
	}
	return sum
}

// addSizes adds sizes that may be false, without an overflow.
func addSizes(a, b uint64) uint64 { return min(min(a, maxSize)+min(b, maxSize), maxSize) }

// open returns the direct piece of p's block, and the pieces of its links. Those divide p's arc in
// their order, so a byte has the same place for mirrors that open different blocks.
func (p *piece) open(node ipld.Node) (block *piece, children []*piece) {
	prefix := p.childPrefix()
	for i, link := range node.Links() {
		label := labelOf(prefix + cmp.Or(link.Name, fmt.Sprint("#", i+1)))
		children = append(children, &piece{Root: p.Root, StoredOnly: p.StoredOnly, depth: p.depth + 1,
			content: content{Cid: link.Cid, Label: label, Size: sizeHint(link.Cid, link.Size)}})
	}
	spread(children, p.position, p.width)
	block = new(*p)
	block.Direct, block.Size = true, uint64(len(node.RawData()))
	return block, children
}

// spread divides an arc among pieces by their sizes. An unknown size counts as the average.
func spread(pieces []*piece, from, width float64) {
	var sum, known float64
	for _, p := range pieces {
		if p.Size > 0 {
			sum += float64(p.Size)
			known++
		}
	}
	average := max(sum, 1) / max(known, 1)
	for _, p := range pieces {
		p.position = from
		p.width = width * cmp.Or(float64(p.Size), average) / (average * float64(len(pieces)))
		if from += p.width; from <= 0 && p.position > beforeRing {
			p.position++ // it lies before the start, and so at the end
		}
	}
}

// arrange lays pieces on the ring in the order of their hashes. Agreed parts start at a share of
// the bytes, which leaves no gap between them. A random start among many pieces is a hash instead,
// so that changes elsewhere on the ring do not move it.
func arrange(pieces []*piece, s settings) {
	for _, p := range pieces {
		hash := sha256.Sum256(p.Cid.Hash())
		p.position = float64(binary.BigEndian.Uint64(hash[:])) / (1 << 64)
	}
	offset := s.Start
	if s.Part == "" && len(pieces) >= manyPieces {
		offset = 0
		for _, p := range pieces {
			if p.position < s.Start {
				p.position++
			}
		}
	}
	slices.SortFunc(pieces, byPosition)
	spread(pieces, -offset, 1)
}

// byPosition orders pieces along the ring, and a block before its links.
func byPosition(a, b *piece) int {
	return cmp.Or(cmp.Compare(a.position, b.position), a.depth-b.depth)
}

// pieceQueue is a heap of pieces, ordered by byPosition.
type pieceQueue []*piece

func (q pieceQueue) Len() int           { return len(q) }
func (q pieceQueue) Less(i, j int) bool { return byPosition(q[i], q[j]) < 0 }
func (q pieceQueue) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *pieceQueue) Push(p any)        { *q = append(*q, p.(*piece)) }

func (q *pieceQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = slices.Delete(*q, len(*q)-1, len(*q))
	return last
}
