package mirrors

import (
	"cmp"
	"container/heap"
	"context"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// batchBuilder chooses the pieces of one batch, and the claims that they may replace.
type batchBuilder struct {
	*filler
	batch   *batch
	limits  capacity
	byCID   map[cid.Cid]*piece
	planned uint64 // the claimed bytes of the chosen pieces and the failed ones
}

// nextBatch takes pieces from the queue for as long as their claimed sizes fit.
func (f *filler) nextBatch(ctx context.Context, c capacity) (*batch, error) {
	b := batchBuilder{filler: f, limits: c, byCID: make(map[cid.Cid]*piece),
		batch: &batch{Name: f.record.Name, Fence: f.record.fence, Top: f.reader.top, Room: c.room}}
	for len(f.missing) > 0 && len(b.batch.Pieces) < c.pieces {
		if more, err := b.consider(ctx, heap.Pop(&f.missing).(*piece)); err != nil || !more {
			return b.batch, err
		}
	}
	return b.batch, nil
}

// consider adds, opens or skips a piece. If the batch is complete, it queues the piece again.
func (b *batchBuilder) consider(ctx context.Context, p *piece) (more bool, _ error) {
	equal, isFirst := b.byCID[p.Cid], len(b.batch.Pieces) == 0
	canOpen := !p.Direct && !p.leaf && !p.List
	switch {
	case b.isSettled(p), equal != nil && equal.Direct == p.Direct, p.List && p.mustOpen:
		return true, nil
	case b.skipped[p.Cid] != nil:
		b.reserve(p)
		return b.planned <= b.batch.Room, b.saveProgress(ctx, b.batch)
	case equal != nil: // one commit cannot claim a CID twice
	case b.claims[p.Cid] != nil, canOpen && (p.mustOpen || exceeds(p.Size, b.limits.piece)):
		return true, b.open(ctx, p)
	case !isFirst && b.planned+p.cost() > b.limits.batch:
	case b.makeRoom(p):
		b.planned += p.cost()
		b.batch.Pieces, b.byCID[p.Cid] = append(b.batch.Pieces, p), p
		return true, nil
	case p.List && costOf(b.batch.Replace) == pushedOut(b.batch.Replace):
		return true, nil // a list without a previous version must not hold up the content
	case canOpen && isFirst && len(b.batch.Replace) > 0:
		p.mustOpen = true // a part of it fits into the daily share
		return true, b.open(ctx, p)
	}
	heap.Push(&b.missing, p)
	return false, nil
}

func (b *batchBuilder) open(ctx context.Context, p *piece) error {
	return b.openAll(ctx, []*piece{p}, func(node ipld.Node) bool {
		return exceeds(claimedSize(node), b.limits.piece)
	})
}

// reserve keeps the room of a piece that has failed.
func (b *batchBuilder) reserve(p *piece) {
	b.passed.add(p.Size)
	if p.Size == 0 {
		b.passedUnsized++
	}
	b.reserved += min(p.Size, b.limits.piece)
	b.planned += min(cmp.Or(p.Size, b.averageSize()), b.limits.piece)
}

// makeRoom reports whether the batch can hold a piece. It offers claims for replacement if they lie
// behind that piece on the ring.
func (b *batchBuilder) makeRoom(p *piece) bool {
	allowed := remainder(b.record.dailyShare(), b.record.recentlyReplaced(b.now()))
	for b.planned+p.cost() > b.batch.Room+costOf(b.batch.Replace) {
		next := len(b.batch.Replace)
		if b.failed.count > 0 || next == len(b.replaceable) || next == maxReplaced {
			return false
		}
		c := b.replaceable[next]
		offer := append(b.batch.Replace, c.content)
		if c.listed && c.position <= p.position || pushedOut(offer) > allowed {
			return false
		}
		b.batch.Replace = offer
	}
	return true
}
