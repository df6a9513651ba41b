package mirrors

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/proxy/fault"
)

const (
	// limitShares divides the limit. One share is the largest piece, and may be replaced in a day.
	limitShares = 20
	// renewalShares divides the daily share. While the folders of a source change, the ring leaves one
	// share for the renewals of their next versions.
	renewalShares = 4
	// freeShares divides the free space of a member. One share is the largest piece and batch, unless
	// it is less than minFreeShare.
	freeShares, minFreeShare = 8, 2 << 20
	maxBatchBytes            = 256 << 20
)

var (
	errNoRoom    = errors.New("the mirror cannot reach its limit")
	errOverQuota = fmt.Errorf("%w: the account's quota is used up; raise it, or lower --max",
		errNoRoom)
)

func noRoomError(cause error) error {
	return fmt.Errorf("%w, so lower --max or make room: %w", errNoRoom, cause)
}

// filler takes the missing pieces of a plan in the order of the ring, until the mirror is full.
type filler struct {
	*plan
	replaceable []*claim // in the order in which they go
	// The bytes of the pieces that are set aside, and the number of those without a size.
	reserved, reservedUnsized uint64
	forRenewals               uint64 // bytes of the daily share
	savedAt                   time.Time
}

// capacity has the limits of the next batch.
type capacity struct {
	member       peer.ID
	room         uint64 // under the limit and the quota
	pieces       int
	piece, batch uint64 // their largest sizes
	full         error  // the problem if the next piece does not fit; nil at the mirror's own limit
}

// fill may be repeated after holes have arrived.
func (f *filler) fill(ctx context.Context) error {
	for _, p := range f.setAside {
		heap.Push(&f.missing, p)
	}
	f.setAside, f.asideLinks, f.reserved, f.reservedUnsized = nil, false, 0, 0
	f.replaceable = f.replaceableClaims()
	if len(f.claimsWith(func(c *claim) bool { return c.Direct && !c.listed })) > 0 {
		f.forRenewals = f.record.dailyShare() / renewalShares
	}
	for len(f.missing) > 0 {
		c, err := f.capacity(ctx)
		if err != nil {
			return transientError{err}
		}
		b, err := f.nextBatch(ctx, c)
		switch {
		case err != nil:
			return err
		case len(b.Pieces) > 0:
			err = f.take(ctx, b, c)
		case len(f.missing) > 0:
			return c.full
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *filler) capacity(ctx context.Context) (c capacity, err error) {
	var free uint64
	if c.member, free, err = f.peer.Pinset().Allocator.Emptiest(ctx); err != nil {
		return c, err
	}
	share, limit := max(free/freeShares, minFreeShare), f.record.Max
	c.batch = min(maxBatchBytes, share)
	c.piece = min(f.record.Piece, withoutTolerance(limit/limitShares), share)
	c.room = remainder(limit, f.used+f.reserved+f.reservedUnsized*f.averageSize())
	// Dropped pieces may double the number of claims.
	if c.pieces = min(batchPieces, 2*f.bounds.pieces-len(f.claims)); c.pieces <= 0 {
		c.full = fmt.Errorf("%w: %w", errNoRoom, f.tooManyPieces())
	}
	payer, err := f.payer(ctx, f.record)
	if err != nil || !payer.Limited() {
		return c, err
	}
	usage, err := f.state.Usage(ctx, payer.Name)
	if err != nil {
		return c, err
	}
	quota := cmp.Or(payer.MaxBytes, math.MaxUint64)
	c.piece = min(c.piece, quota/limitShares)
	if left := remainder(quota, usage.Bytes); left < c.room {
		c.room, c.full = left, errOverQuota
	}
	if left := remainder(cmp.Or(payer.MaxPins, math.MaxUint64), usage.Pins); left < batchPieces {
		if c.pieces = min(c.pieces, int(left)); left == 0 {
			c.full = errOverQuota
		}
	}
	return c, nil
}

func remainder(of, used uint64) uint64 { return of - min(of, used) }

// take has a member fetch and claim a batch, and applies the result to the plan.
func (f *filler) take(ctx context.Context, b *batch, c capacity) error {
	requeue := func(p *piece) { heap.Push(&f.missing, p) }
	var result batchResult
	began := time.Now()
	err := f.saveProgress(ctx, b)
	if err == nil {
		result, err = f.takeRPC.Call(ctx, c.member, b)
	}
	if err != nil {
		for _, p := range b.Pieces {
			requeue(p)
		}
		if fault.Status(err) == http.StatusInsufficientStorage { // of a disk or a quota
			return noRoomError(err)
		}
		return transientError{err}
	}
	for _, gone := range f.replaceable[:result.Replaced] {
		f.remove(gone)
	}
	f.replaceable = f.replaceable[result.Replaced:]
	f.record.noteReplaced(b.Replace[:result.Replaced], f.now())
	f.notePace(result.Pace)
	f.checkIncomplete(ctx, b.Pieces, result.Pieces, time.Since(began))
	for i, r := range result.Pieces {
		p := b.Pieces[i]
		if r.Outcome == fetched {
			p.Size = r.Size
			f.add(&claim{content: p.content, listed: true, position: p.position})
			continue
		}
		f.learn(p, r, c.piece)
		requeue(p)
	}
	return nil
}

// learn applies the result of a piece that was not claimed.
func (f *filler) learn(p *piece, r pieceResult, largest uint64) {
	switch r.Outcome {
	case fetched, incomplete:
	case late:
		f.noteHole(r.Late[0])
	case postponed:
		p.Size, p.leaf = cmp.Or(r.Size, p.Size), p.leaf || r.Leaf
	case overran:
		p.Size, p.mustOpen = min(r.Size, largest), p.cost() >= largest
	case containsDenied:
		p.mustOpen = true
	case denied:
		f.skip(p.Cid, errDenied)
	default:
		f.skip(p.Cid, errors.New(r.Error))
	}
}

// saveProgress stores the totals before a batch, at most once a second.
func (f *filler) saveProgress(ctx context.Context, b *batch) error {
	if time.Since(f.savedAt) < time.Second {
		return nil
	}
	totals := f.totals()
	for _, p := range b.Pieces {
		totals.Missing.add(p.Size)
	}
	return f.saveTotals(ctx, totals)
}

// saveTotals also reports the holes that have had all their retries.
func (f *filler) saveTotals(ctx context.Context, t totals) error {
	problem := problemOf(cmp.Or(f.failed.err(), listHoles(f.holes(holeRetries, holeRetries)).err()))
	f.savedAt = time.Now()
	return f.update(ctx, f.record, func(m *mirror) {
		m.Totals, m.Problem = t, cmp.Or(problem, m.Problem)
	})
}
