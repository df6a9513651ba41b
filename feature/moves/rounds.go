package moves

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/spill"
)

// An adoption stores blocks before it commits their pins, so it must protect them from garbage
// collection. Protected blocks stay on this peer's disk even after other members hold them. An
// adoption therefore works in rounds. After each round it commits the pins, waits for their
// holders, and ends the protection of the content that is safe.

const (
	// A round's budget in bytes is the free space of the emptiest member, divided by roundShare.
	roundShare = 4
	// roundStallTimeout is how long the end of a round waits for holders that make no progress.
	roundStallTimeout = 15 * time.Second
	roundPoll         = 50 * time.Millisecond
	// noSpaceTimeout is how long an item that found no disk space is retried, while the members delete
	// the copies that are no longer protected.
	noSpaceTimeout = 30 * time.Second
)

// rounds tracks the current round of an adoption, and the protection left from earlier rounds.
type rounds struct {
	ctx context.Context // the context of the whole adoption

	joinMu   sync.Mutex     // held while an item joins a round, or a new round begins
	running  sync.WaitGroup // counts the current round's unfinished items
	current  *round         // nil before the first item
	items    uint64         // the number of items so far, in all rounds
	waiting  []protection   // protects the pins of earlier rounds that are still under-replicated
	deferred []func()       // functions that unprotect the roots that deferred steps need
}

// round is a part of an adoption whose blocks are protected together, here or on a spill target.
type round struct {
	// ctx must be used to store and read the round's blocks, because they may be on a spill target.
	ctx context.Context
	// write lets the round store blocks on a spill target. The protection of this peer's own blocks
	// ends separately, with unprotect, because the spill target may have to keep its blocks for
	// longer.
	write        pins.Write
	unprotect    func()
	budget       uint64      // the bytes that the round may store
	bytes, items uint64      // the adoption's byte and item counts when the budget was set
	outOfSpace   atomic.Bool // an item has run out of disk space since the budget was set
	rootless     atomic.Bool // the round has stored a CAR file without a root

	mu       sync.Mutex
	roots    []clusterapi.Cid // the roots that the round's items pin
	deferred map[carRoot]bool // the root CIDs that deferred steps will pin later
}

// protection keeps the blocks of some pins until end is called.
type protection struct {
	roots []clusterapi.Cid
	end   func()
}

// noteRoot records that an item pins this root.
func (r *round) noteRoot(pin clusterapi.Pin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.roots = append(r.roots, pin.Cid)
}

// noteDeferred records that a deferred step needs this root.
func (r *round) noteDeferred(pin clusterapi.Pin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deferred[rootOf(pin)] = true
}

// roundStep stores or reads the blocks of a round. It must use the context passed to it.
type roundStep = func(context.Context, *round) error

// inRound runs a function that stores the blocks of one item, as part of the current round. The
// function must record its roots with noteRoot or noteDeferred, and must not call inRound.
func (r *run) inRound(ctx context.Context, item roundStep) error {
	if r.rounds == nil {
		return item(ctx, &round{deferred: make(map[carRoot]bool)})
	}
	d, err := r.joinRound(ctx)
	if err != nil {
		return fatalError{err}
	}
	defer r.rounds.running.Done()
	itemCtx, cancel := context.WithCancel(d.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	err = item(itemCtx, d)
	if isNoSpace(err) {
		d.outOfSpace.Store(true)
	}
	return err
}

// inRoundWithRetry is like inRound, but retries an item that runs out of disk space. A later round
// may have space, because the earlier round's blocks are then no longer protected.
func (r *run) inRoundWithRetry(ctx context.Context, item roundStep) error {
	err := r.inRound(ctx, item)
	giveUp := time.Now().Add(min(r.stallTimeout, noSpaceTimeout))
	for failures := 0; isNoSpace(err) && time.Now().Before(giveUp); failures++ {
		if !syncs.Sleep(ctx, syncs.Backoff(roundPoll, noSpaceTimeout/8, failures)) {
			break
		}
		err = r.inRound(ctx, item)
	}
	return err
}

func isNoSpace(err error) bool {
	cause, ok := errors.AsType[fatalError](err)
	return ok && spill.IsFull(cause.error)
}

// joinRound adds one item to the current round, and returns the round. If the current round is
// full, it first begins the next one.
func (r *run) joinRound(ctx context.Context) (*round, error) {
	all := r.rounds
	all.joinMu.Lock()
	defer all.joinMu.Unlock()
	if d := all.current; d == nil || r.isFull(d) {
		all.running.Wait()
		if err := r.nextRound(ctx); err != nil {
			return nil, err
		}
	}
	all.items++
	all.running.Add(1)
	return all.current, nil
}

// isFull reports whether a round has used its budget. The budget is a number of bytes. Items may
// still be storing blocks, so each counts with at least the adoption's average item size.
func (r *run) isFull(d *round) bool {
	var bytes uint64
	r.update(func(m *move) { bytes = m.Bytes })
	expected := bytes / max(1, r.rounds.items) * (r.rounds.items - d.items)
	return max(bytes-d.bytes, expected) > d.budget || d.outOfSpace.Load()
}

// nextRound ends the current round and begins a new one. If canEnd is false, the current round
// continues instead, with a new budget of bytes.
func (r *run) nextRound(ctx context.Context) error {
	all := r.rounds
	if d := all.current; d != nil && r.canEnd(d) {
		if err := r.endRound(ctx, d); err != nil {
			return err
		}
		all.current = nil
	}
	if all.current == nil {
		d := &round{unprotect: r.o.Local.ProtectNew(), deferred: make(map[carRoot]bool)}
		d.ctx, d.write = r.o.Pinset.BeginWrite(all.ctx, pins.WriteOptions{Spill: true})
		all.current = d
	}
	d := all.current
	d.items = all.items
	d.outOfSpace.Store(false)
	r.update(func(m *move) { d.bytes = m.Bytes })
	return r.retry(ctx, func() error {
		freeSpace, err := r.o.Pinset.Allocator.MaxFreeSpace(ctx)
		d.budget = freeSpace / roundShare
		return err
	})
}

// canEnd reports whether the round's protection can end: each root that a deferred step needs must
// be complete on this peer. That is not so while some CAR files of a split DAG are still missing.
func (r *run) canEnd(d *round) bool {
	if d.rootless.Load() || len(d.deferred) > 0 && d.write.SpillTarget() != "" {
		return false
	}
	for root := range d.deferred {
		if r.checkComplete(d.ctx, root.pin()) != nil {
			return false
		}
	}
	return true
}

// endRound commits the pins of a round and waits for their holders. It then stops protecting the
// round's blocks from garbage collection, except for under-replicated or unpinned roots.
func (r *run) endRound(ctx context.Context, d *round) error {
	r.pinMu.Lock()
	err := r.flush(d.ctx, d.write)
	r.pinMu.Unlock()
	if err != nil {
		return err
	}
	if err := r.catchUp(ctx); err != nil {
		return err
	}
	left, err := r.awaitRound(ctx, d.roots)
	if err != nil {
		return err
	}
	all := r.rounds
	all.waiting = slices.DeleteFunc(all.waiting, func(p protection) bool {
		left, err := r.underReplicated(ctx, p.roots, func(clusterapi.Cid, pinstatus.Summary) error {
			return nil
		})
		if err != nil || len(left) > 0 {
			return false
		}
		p.end()
		return true
	})
	for root := range d.deferred {
		all.deferred = append(all.deferred, r.o.Local.Hold(root.cid))
	}
	if len(left) > 0 {
		all.waiting = append(all.waiting, r.protect(d, left))
	} else {
		d.write.End()
	}
	d.unprotect()
	return nil
}

// protect keeps the blocks of the given pins after their round has ended, on this peer and on the
// round's spill target.
func (r *run) protect(d *round, roots []clusterapi.Cid) protection {
	ends := []func(){d.write.End}
	for _, c := range roots {
		ends = append(ends, r.o.Local.Hold(c.Cid))
	}
	return protection{roots, func() {
		for _, end := range ends {
			end()
		}
	}}
}

// awaitRound waits while the holders of the given pins make progress. It returns the pins that are
// still under-replicated.
func (r *run) awaitRound(ctx context.Context,
	left []clusterapi.Cid) (_ []clusterapi.Cid, err error) {
	watch := r.watchHolders()
	for len(left) > 0 && watch.idle() <= min(r.stallTimeout, roundStallTimeout) {
		began := time.Now()
		if left, err = watch.poll(ctx, left); err != nil {
			return nil, err
		}
		if len(left) > 0 && !syncs.Sleep(ctx, max(roundPoll, 3*time.Since(began))) {
			return nil, ctx.Err()
		}
	}
	return left, nil
}

// end ends the protection of all rounds. It is called after the adoption's last item.
func (all *rounds) end() {
	if d := all.current; d != nil {
		d.write.End()
		d.unprotect()
	}
	for _, p := range all.waiting {
		p.end()
	}
	for _, end := range all.deferred {
		end()
	}
}
