package mirrors

import (
	"cmp"
	"container/heap"
	"context"
	"net/http"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/proxy/fault"
)

// findSuccessors takes the pieces with predecessors out of the ring's queue.
func (p *plan) findSuccessors(ctx context.Context) (err error) {
	if p.overlap, err = p.compare(ctx); err != nil || p.overlap == nil {
		return err
	}
	p.missing = slices.DeleteFunc(p.missing, func(piece *piece) bool {
		return ctx.Err() == nil && p.addSuccessor(piece)
	})
	heap.Init(&p.missing)
	p.markInherited(ctx, p.successors)
	return context.Cause(ctx)
}

// addSuccessor queues a piece for a renewal, if held content lies within it or below it.
func (p *plan) addSuccessor(piece *piece) bool {
	if p.overlap == nil || !piece.leadsToClaims() && len(p.overlap.predecessors(piece)) == 0 {
		return false
	}
	p.successors = append(p.successors, piece)
	return true
}

// markInherited marks the predecessors of some pieces, and no other claims.
func (p *plan) markInherited(ctx context.Context, successors []*piece) {
	for _, c := range p.claims {
		c.inherited = false
	}
	for _, piece := range successors {
		if ctx.Err() != nil {
			return
		}
		piece.heldBytes = 0
		for _, c := range p.overlap.predecessors(piece) {
			c.inherited, c.position = true, piece.position
			piece.heldBytes += c.Size
		}
	}
}

// renewer moves the content that is still in the source from old claims to new ones.
type renewer struct {
	*filler
	waiting []*piece
	blocked map[cid.Cid]bool // the predecessors of the waiting pieces
	noSpace error            // of a disk or a quota
}

// renew handles the successors before all other pieces, wherever they lie on the ring. The
// successors that remain must wait, and their predecessors do not count as dropped.
func (f *filler) renew(ctx context.Context) error {
	if f.overlap == nil {
		return nil
	}
	r := renewer{filler: f, blocked: make(map[cid.Cid]bool)}
	var err error
	for len(f.successors) > 0 && err == nil {
		err = r.step(ctx)
	}
	f.successors = slices.DeleteFunc(append(f.successors, r.waiting...), f.isSettled)
	f.missing = slices.DeleteFunc(f.missing, f.isSettled)
	heap.Init(&f.missing)
	f.markInherited(ctx, f.successors)
	f.overlap = nil
	if len(f.successors) == 0 {
		r.noSpace = nil
	}
	return cmp.Or(err, ctx.Err(), r.noSpace)
}

// step sends one batch of renewals, and makes room for those that do not fit.
func (r *renewer) step(ctx context.Context) error {
	b, err := r.newBuilder(ctx)
	if err == nil {
		err = b.addSuccessors(ctx)
	}
	if err != nil || len(b.drafts) == 0 {
		return err
	}
	results, err := r.send(ctx, b)
	if err != nil {
		return r.handleRefusal(b.drafts, err)
	}
	var needy []*draft
	var need uint64
	for i, d := range b.drafts {
		if bytes := r.review(d, results[i], b.limits.room); bytes > 0 {
			needy, need = append(needy, d), need+bytes
		}
	}
	if len(needy) == 0 {
		return nil
	}
	return r.makeRoomFor(ctx, needy, need)
}

// review queues a successor again unless it is renewed, or returns the bytes that it lacks.
func (r *renewer) review(d *draft, result renewalResult, room uint64) (need uint64) {
	switch result.Outcome {
	case renewed:
		r.isSettled(d.successor)
		return 0
	case unmeasurable:
		r.abandon(d)
	case needsRoom:
		need = costOf(result.Added) - costOf(d.Old)
		oldBlocks := slices.DeleteFunc(result.Added, func(c content) bool { return !c.Direct })
		switch tooMuch := need > room+r.record.dailyShare(); {
		case d.canOpen() && (tooMuch || need > d.allowance+costOf(oldBlocks)):
			d.successor.mustOpen = true // the ring decides about its new content
		case tooMuch && len(d.Old) > 0:
			r.abandon(d)
		default:
			return need
		}
	}
	r.successors = append(r.successors, d.successor)
	return 0
}

// abandon lets the old claims of a draft count in full.
func (r *renewer) abandon(d *draft) {
	for _, old := range d.Old {
		r.overlap.unsplittable[old.Cid] = true
	}
}

func (r *renewer) wait(d *draft) {
	r.waiting = append(r.waiting, d.successor)
	for _, old := range d.Old {
		r.blocked[old.Cid] = true
	}
}

// handleRefusal continues after a batch that was too large for a disk, a quota or one commit.
func (r *renewer) handleRefusal(drafts []*draft, err error) error {
	switch fault.Status(err) {
	case http.StatusInsufficientStorage:
		r.noSpace = noRoomError(err)
	case http.StatusBadRequest: // the claims of other owners have enlarged the commit
	default:
		for _, d := range drafts { // so that their predecessors do not count as dropped
			r.wait(d)
		}
		return transientError{err}
	}
	for _, d := range drafts {
		switch {
		case len(drafts) > 1:
			d.successor.alone = true
		case d.canOpen():
			d.successor.mustOpen = true // its new content may go to other members
		case r.noSpace == nil && len(d.Old) > 0:
			r.abandon(d)
		default:
			r.wait(d)
			continue
		}
		r.successors = append(r.successors, d.successor)
	}
	return nil
}

// makeRoomFor pushes out the end of the ring, within the daily share, and queues the needy
// successors again. They must wait if nothing can go.
func (r *renewer) makeRoomFor(ctx context.Context, needy []*draft, need uint64) error {
	others := len(r.successors)
	for _, d := range needy {
		r.successors = append(r.successors, d.successor)
	}
	r.markInherited(ctx, slices.Concat(r.successors, r.waiting))
	b, err := r.newBuilder(ctx)
	if err != nil || b.limits.room >= need { // a later renewal of the batch has freed enough
		return err
	}
	if err := b.addLeastWanted(ctx, need-b.limits.room); err != nil {
		return err
	}
	before := r.used
	if len(b.drafts) > 0 {
		if _, err := r.send(ctx, b); err != nil && fault.Status(err) != http.StatusInsufficientStorage {
			return transientError{err}
		}
	}
	if r.used >= before {
		r.successors, r.noSpace = r.successors[:others], cmp.Or(r.noSpace, b.limits.full)
		for _, d := range needy {
			r.wait(d)
		}
	}
	return nil
}

// send has a holder commit a batch, and applies the result to the plan.
func (r *renewer) send(ctx context.Context, b *renewalBuilder) ([]renewalResult, error) {
	began := time.Now()
	result, err := r.renewRPC.Call(ctx, b.member, b.batch)
	if err != nil && r.mayHaveCommitted(ctx, b) { // the plan is outdated
		err = fault.With(http.StatusServiceUnavailable, err)
	}
	if err != nil {
		return nil, err
	}
	r.notePace(result.Pace)
	r.checkIncomplete(ctx, b.batch.fetched(), result.Pieces, time.Since(began))
	for i, d := range b.drafts {
		if d.New != nil {
			r.learn(d.New, result.Pieces[0], d.largest)
			result.Pieces = result.Pieces[1:]
		}
		if result.Renewals[i].Outcome != renewed {
			continue
		}
		r.exchange(d.Old, result.Renewals[i].Added)
		if b.batch.PushesOut {
			r.record.noteReplaced(d.Old, r.now())
		}
	}
	return result.Renewals, nil
}

// mayHaveCommitted reports whether a failed batch has changed claims, as when a holder turns out to
// be full after the commit.
func (r *renewer) mayHaveCommitted(ctx context.Context, b *renewalBuilder) bool {
	if r.state.Barrier(ctx) != nil {
		return true
	}
	for c := range b.touched {
		e, err := r.state.Local().Entry(ctx, clusterapi.NewCid(c))
		pin, planned := e.PinOf(r.record.owner()), r.claims[c]
		if err != nil || pin.Defined() != (planned != nil) ||
			planned != nil && planned.Direct != (pin.MaxDepth == 0) {
			return true
		}
	}
	return false
}

// exchange applies a committed renewal to the plan.
func (p *plan) exchange(old, added []content) {
	for _, c := range old {
		p.remove(p.claims[c.Cid])
	}
	for _, c := range added {
		next := &claim{content: c}
		if before := p.claims[c.Cid]; before != nil {
			next.listed, next.position = before.listed, before.position
			before.listed = false // its piece does not become missing
			p.remove(before)
		}
		p.add(next)
	}
}
