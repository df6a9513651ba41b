package mirrors

import (
	"cmp"
	"container/heap"
	"context"

	"github.com/ipfs/go-cid"
)

// batchBuilder chooses the pieces of one batch, and the claims that they may replace.
type batchBuilder struct {
	*filler
	batch   *batch
	limits  capacity
	byCID   map[cid.Cid]*piece
	planned uint64 // the claimed bytes of the chosen pieces and the failed ones
}

func (f *filler) newBatch(c capacity) *batch {
	return &batch{Name: f.record.Name, Fence: f.record.fence, Top: f.reader.top, Room: c.room,
		Patience: f.patience}
}

// nextBatch takes pieces from the queue for as long as their claimed sizes fit.
func (f *filler) nextBatch(ctx context.Context, c capacity) (*batch, error) {
	b := batchBuilder{filler: f, limits: c, byCID: make(map[cid.Cid]*piece), batch: f.newBatch(c)}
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
		return b.makeRoom(p, 0), b.saveProgress(ctx, b.batch)
	case equal != nil: // one commit cannot claim a CID twice
	case b.claims[p.Cid] != nil, canOpen && (p.mustOpen || exceeds(p.Size, b.limits.piece)):
		return true, b.openAll(ctx, []*piece{p}, b.limits.piece)
	case !isFirst && b.planned+p.cost() > b.limits.batch:
	case b.makeRoom(p, p.cost()):
		b.planned += p.cost()
		b.batch.Pieces, b.byCID[p.Cid] = append(b.batch.Pieces, p), p
		return true, nil
	case p.List && costOf(b.batch.Replace) == pushedOut(b.batch.Replace):
		return true, nil // a list without a previous version must not hold up the content
	case canOpen && isFirst && len(b.batch.Replace) > 0:
		p.mustOpen = true // a part of it fits into the daily share
		return true, b.openAll(ctx, []*piece{p}, b.limits.piece)
	}
	heap.Push(&b.missing, p)
	return false, nil
}

// reserve keeps the room of a hole, or of a piece that has failed.
func (b *batchBuilder) reserve(p *piece) {
	p.StoredOnly = false
	b.setAside, b.asideLinks = append(b.setAside, p), b.asideLinks || !isRaw(p.Cid)
	if p.Size == 0 {
		b.reservedUnsized++
	}
	b.reserved += min(p.Size, b.limits.piece)
	b.planned += min(cmp.Or(p.Size, b.averageSize()), b.limits.piece)
}

// makeRoom reports whether the batch can hold more bytes for a piece. It offers claims for
// replacement if they lie behind that piece on the ring.
func (b *batchBuilder) makeRoom(p *piece, bytes uint64) bool {
	for b.planned+bytes > b.batch.Room+costOf(b.batch.Replace) {
		next := len(b.batch.Replace)
		if b.mayHideClaims() || next == len(b.replaceable) || next == maxReplaced {
			return false
		}
		c := b.replaceable[next]
		offer := append(b.batch.Replace, c.content)
		if c.listed && c.position <= p.position || !b.mayPushOut(offer) {
			return false
		}
		b.batch.Replace = offer
	}
	return true
}

// mayPushOut applies the daily share. The first piece of a day may also use the part for renewals,
// because it may be that large.
func (b *batchBuilder) mayPushOut(offer []content) bool {
	allowed := b.record.mayReplace(b.now())
	if len(offer) > 1 || allowed < b.record.dailyShare() {
		allowed = remainder(allowed, b.forRenewals)
	}
	return pushedOut(offer) <= allowed
}
