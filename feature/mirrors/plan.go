package mirrors

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/human"
)

// failures counts the pieces that a refresh could not take.
type failures struct {
	count int
	first error
}

func (f *failures) add(err error) {
	f.count++
	f.first = cmp.Or(f.first, err)
}

func (f *failures) err() error {
	if f.count == 0 {
		return nil
	}
	return fmt.Errorf("cannot take %s, and so removes none: %w", human.Plural(f.count, "piece"),
		f.first)
}

// plan is the difference between a source and the claims of its mirror.
type plan struct {
	*refresh
	claims map[cid.Cid]*claim
	used   uint64 // the cost of all claims
	// The number and the cost of the recursive claims.
	recursive, recursiveCost uint64

	missing pieceQueue
	placed  int
	opened  map[cid.Cid]bool
	denied  map[cid.Cid]bool
	passed  pieceCount // pieces of the source that are neither claimed nor queued

	overlap    *overlap // nil except for the renewals
	successors []*piece

	setAside   []*piece // holes and failed pieces within the mirror's part
	asideLinks bool     // one of them may have links
}

// newPlan reads the mirror's claims. None is listed until place finds it.
func (rf *refresh) newPlan(ctx context.Context) (*plan, error) {
	claims, err := rf.readClaims(ctx, rf.record)
	if err != nil {
		return nil, err
	}
	p := &plan{refresh: rf, claims: make(map[cid.Cid]*claim, len(claims)),
		opened: make(map[cid.Cid]bool), denied: make(map[cid.Cid]bool)}
	for _, c := range claims {
		p.add(c)
	}
	return p, nil
}

func (p *plan) add(c *claim) {
	p.claims[c.Cid] = c
	p.used += c.cost()
	if !c.Direct {
		p.recursive, p.recursiveCost = p.recursive+1, p.recursiveCost+c.cost()
	}
}

func (p *plan) remove(c *claim) {
	delete(p.claims, c.Cid)
	p.used -= c.cost()
	if !c.Direct {
		p.recursive, p.recursiveCost = p.recursive-1, p.recursiveCost-c.cost()
	}
	if c.listed {
		p.passed.add(c.Size)
	}
}

// place finds the claims of pieces, and queues the other pieces. It opens the blocks that the
// mirror has opened before, to find the claims below them.
func (p *plan) place(ctx context.Context, pieces []*piece) error {
	// The bound is doubled, because repeated links count here too.
	if p.placed += len(pieces); p.placed > 2*p.bounds.pieces {
		return p.tooManyPieces()
	}
	var toOpen []*piece
	for _, piece := range slices.DeleteFunc(pieces, p.isSettled) {
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case p.claims[piece.Cid] != nil: // a direct claim
			piece.mustOpen = true
			toOpen = append(toOpen, piece)
		case !p.addSuccessor(piece):
			heap.Push(&p.missing, piece)
		}
	}
	for some := range slices.Chunk(toOpen, readWorkers) {
		if err := p.openAll(ctx, some, 0); err != nil {
			return err
		}
	}
	return nil
}

// isSettled reports whether a piece needs no more work, and marks its claim as listed.
func (p *plan) isSettled(piece *piece) bool {
	if p.o.DeniesBlock(piece.Cid) || errors.Is(p.skipped[piece.Cid], errDenied) {
		p.denied[piece.Cid] = true
		return true
	}
	c := p.claims[piece.Cid]
	switch {
	case c == nil:
	case c.listed:
		c.position = min(c.position, piece.position)
	default:
		c.listed, c.position = true, piece.position
	}
	if piece.Direct {
		return c != nil
	}
	return c != nil && !c.Direct || p.opened[piece.Cid]
}

// openAll opens the pieces that must be opened or exceed a size, and queues the others with the
// size that their own blocks claim.
func (p *plan) openAll(ctx context.Context, pieces []*piece, largest uint64) error {
	var found []*piece
	pieces = slices.DeleteFunc(pieces, func(piece *piece) bool { return p.opened[piece.Cid] })
	nodes, err := p.readAll(ctx, pieces, 2*(p.bounds.readBytes+int64(p.used)))
	if err != nil {
		return err
	}
	for i, node := range nodes {
		switch piece := pieces[i]; {
		case p.opened[piece.Cid]:
		case node == nil:
			heap.Push(&p.missing, piece)
		case p.claims[piece.Cid] == nil &&
			(len(node.Links()) == 0 || !piece.mustOpen && !exceeds(claimedSize(node), largest)):
			piece.Size, piece.leaf, piece.mustOpen = claimedSize(node), len(node.Links()) == 0, false
			heap.Push(&p.missing, piece)
		case piece.depth >= p.bounds.depth:
			p.skip(piece.Cid, p.tooDeep(piece))
			heap.Push(&p.missing, piece)
		default:
			p.opened[piece.Cid] = true
			block, children := piece.open(node)
			if piece.holdsClaims { // without its claim, no path would lead to the held pieces
				block.position = beforeRing
			}
			found = append(append(found, block), children...)
		}
	}
	return p.place(ctx, found)
}

// averageSize is the guess for an unknown size.
func (p *plan) averageSize() uint64 { return p.recursiveCost / max(p.recursive, 1) }

// totals counts the pieces.
func (p *plan) totals() totals {
	t := totals{Missing: p.passed, Denied: len(p.denied), Waiting: len(p.successors)}
	t.Missing.Pieces += p.invalidItems
	t.Missing.Bytes = addSizes(t.Missing.Bytes, uint64(p.invalidItems)*p.averageSize())
	for _, c := range p.claims {
		if c.inSource() {
			t.Held.add(c.Size)
			continue
		}
		t.Dropped.add(c.Size)
		if !c.dropped.IsZero() {
			t.Expiring += c.cost()
		}
	}
	for _, piece := range p.successors {
		t.Missing.add(remainder(piece.Size, piece.heldBytes))
	}
	for _, piece := range slices.Concat(p.setAside, p.missing) {
		if c := p.claims[piece.Cid]; c == nil || c.Direct && !piece.Direct {
			t.Missing.add(cmp.Or(piece.Size, p.averageSize()))
		}
	}
	return t
}
