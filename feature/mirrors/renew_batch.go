package mirrors

import (
	"cmp"
	"container/heap"
	"context"
	"maps"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// maxRenewalPins is the number of claims that one commit of renewals may change. A folder that is
	// not sharded has fewer links.
	maxRenewalPins = 8192
	// growthShares divides the size of a piece. A full mirror takes a version that has grown by one
	// share, and does not split the piece for that.
	growthShares = 32
)

// draft is a renewal with the leader's notes.
type draft struct {
	renewal
	successor *piece // nil if the renewal only pushes out
	// allowance is the growth for which the successor may push out other pieces. largest is the size
	// up to which it is taken whole.
	allowance, largest uint64
	members            []peer.ID // the live holders
}

func (d *draft) canOpen() bool { return d.New != nil && !d.New.Direct }

// renewalBuilder chooses the renewals of one batch.
type renewalBuilder struct {
	*renewer
	limits  capacity
	member  peer.ID
	batch   *renewalBatch
	drafts  []*draft
	touched map[cid.Cid]bool
	bytes   uint64 // that the batch walks
}

func (r *renewer) newBuilder(ctx context.Context) (*renewalBuilder, error) {
	limits, err := r.capacity(ctx)
	if err != nil {
		return nil, transientError{err}
	}
	return &renewalBuilder{renewer: r, limits: limits, touched: make(map[cid.Cid]bool),
		batch: &renewalBatch{batch: *r.newBatch(limits)}}, nil
}

// addSuccessors takes the opened blocks and the unchanged parts of old claims first. The changed
// parts then have predecessors of their own size.
func (b *renewalBuilder) addSuccessors(ctx context.Context) error {
	rank := func(p *piece) int {
		if p.Direct || b.overlap.isHeld(p.Cid) {
			return 0
		}
		return 1
	}
	queue := b.successors
	slices.SortFunc(queue, func(p, q *piece) int { return cmp.Or(rank(p)-rank(q), byPosition(p, q)) })
	b.successors = nil
	defer func() { b.successors = append(b.successors, queue...) }()
	for ; len(queue) > 0 && !b.isFull() && len(b.successors) < maxRenewalPins; queue = queue[1:] {
		if err := cmp.Or(ctx.Err(), b.consider(ctx, queue[0])); err != nil {
			return err
		}
	}
	return nil
}

func (b *renewalBuilder) isFull() bool {
	return len(b.drafts) == batchPieces || b.bytes > b.limits.batch ||
		len(b.drafts) > 0 && b.drafts[0].successor.alone
}

// consider adds or opens a successor, or leaves it to a later batch or to the ring.
func (b *renewalBuilder) consider(ctx context.Context, p *piece) error {
	if b.touched[p.Cid] {
		b.successors = append(b.successors, p)
		return nil
	}
	if b.isSettled(p) {
		return nil
	}
	old := b.overlap.predecessors(p)
	switch {
	case p.Direct && b.skipped[p.Cid] != nil, !p.Direct && len(old) == 0:
		heap.Push(&b.missing, p)
		return nil
	case slices.ContainsFunc(old, func(c *claim) bool { return b.blocked[c.Cid] }):
		b.waiting = append(b.waiting, p)
		return nil
	}
	d, isWhole := b.draftFor(p, old)
	sameHolders, err := b.findHolders(ctx, d)
	switch {
	case err != nil:
		return err
	case d.canOpen() && !(isWhole && sameHolders && b.fitsBounds(d)), b.claims[p.Cid] != nil:
		p.mustOpen, p.holdsClaims = true, true
		return b.openAll(ctx, []*piece{p}, 0)
	case !b.fitsBounds(d):
		b.abandon(d)
		heap.Push(&b.missing, p)
	case len(d.members) == 0:
		b.wait(d)
	case !b.add(d):
		b.successors = append(b.successors, p)
	}
	return nil
}

// draftFor returns the renewal that takes a successor as one piece. isWhole is false if the
// successor is too large for that, or has a hole or a denied block.
func (b *renewalBuilder) draftFor(p *piece, old []*claim) (d *draft, isWhole bool) {
	d = &draft{successor: p, renewal: renewal{New: p}, largest: p.cost()}
	if p.Direct {
		return d, true
	}
	for _, c := range old {
		d.Old = append(d.Old, c.content)
	}
	blocks, held := b.overlap.blocksOf(p.Cid), costOf(d.Old)
	d.Stored = b.overlap.remainsOf(old, blocks)
	if b.overlap.claimAround(p.Cid) != nil {
		d.Stored, d.New = append(d.Stored, p.content), nil
		return d, true
	}
	// After a split each link would count as minCost, however small.
	d.allowance = held/growthShares + minCost + remainder(uint64(len(blocks))*minCost, held)
	d.largest = min(b.limits.piece, held+max(b.limits.room, d.allowance))
	if p.Cid.Type() != cid.DagProtobuf { // its links have no sizes
		p.Size = max(p.Size, min(2*held, d.largest))
	}
	hasGap := slices.ContainsFunc(slices.Collect(maps.Keys(blocks)), func(c cid.Cid) bool {
		return b.skipped[c] != nil || b.denied[c]
	})
	return d, !p.mustOpen && !hasGap && !exceeds(p.Size, d.largest)
}

// fitsBounds reports whether a renewal fits into a commit, and within the limit of pieces.
func (b *renewalBuilder) fitsBounds(d *draft) bool {
	return len(d.Old)+len(d.Stored) < maxRenewalPins &&
		(len(d.Stored) <= len(d.Old) || len(b.claims)+len(b.touched)+len(d.Stored) <= b.bounds.pieces)
}

// findHolders notes the holders of a draft's old content, and reports whether they have all of it.
func (b *renewalBuilder) findHolders(ctx context.Context, d *draft) (same bool, _ error) {
	var first clusterapi.Pin
	for _, old := range d.Old[:min(len(d.Old), maxRenewalPins)] {
		e, err := b.state.Local().Entry(ctx, clusterapi.NewCid(old.Cid))
		if err != nil {
			return false, transientError{err}
		}
		switch holders := slices.Sorted(slices.Values(e.Pin.Allocations)); {
		case old.Direct:
		case !first.Defined():
			first, d.Holders = e.Pin, holders
		case !slices.Equal(holders, d.Holders):
			return false, nil
		}
	}
	if len(d.Holders) == 0 { // any member will do
		d.members = []peer.ID{cmp.Or(b.member, b.limits.member)}
	} else {
		d.members = b.peer.Pinset().Allocator.Alive(d.Holders)
	}
	return true, nil
}

// add reports false if a draft needs another member, or a CID of an earlier draft.
func (b *renewalBuilder) add(d *draft) bool {
	all := slices.Concat(d.Old, d.added())
	if len(b.drafts) == 0 {
		b.member = d.members[0]
	} else if !slices.Contains(d.members, b.member) || len(b.touched)+len(all) > maxRenewalPins ||
		d.successor != nil && d.successor.alone ||
		slices.ContainsFunc(all, func(c content) bool { return b.touched[c.Cid] }) {
		return false
	}
	for _, c := range all {
		b.touched[c.Cid] = true
	}
	b.bytes += costOf(d.Old)
	if d.New != nil {
		b.bytes += remainder(d.New.cost(), costOf(d.Old))
	}
	b.drafts, b.batch.Renewals = append(b.drafts, d), append(b.batch.Renewals, &d.renewal)
	return true
}

// addLeastWanted pushes out about need bytes. It keeps the content of a predecessor that has left
// the source.
func (b *renewalBuilder) addLeastWanted(ctx context.Context, need uint64) error {
	b.batch.PushesOut, b.batch.Room = true, 0
	allowed := b.record.mayReplace(b.now())
	claims := b.claimsWith(func(c *claim) bool { return c.inSource() && !c.Direct && !c.List })
	slices.SortFunc(claims, leastWantedFirst)
	for _, c := range claims {
		if c.cost() > allowed {
			continue
		}
		d := &draft{renewal: renewal{Old: []content{c.content}}}
		if !c.listed {
			d.Stored = b.overlap.remainsOf([]*claim{c}, b.overlap.inSource)
		}
		if _, err := b.findHolders(ctx, d); err != nil {
			return err
		}
		if len(d.members) == 0 || !b.fitsBounds(d) {
			continue
		}
		if !b.add(d) || c.cost() >= need {
			break
		}
		allowed, need = allowed-c.cost(), need-c.cost()
	}
	return nil
}
