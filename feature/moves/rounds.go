package moves

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/borrow"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// An adoption stores blocks before it commits their pins, so it must protect them from garbage
// collection. That protection also keeps local copies on disk after other members have become their
// holders. An adoption therefore works in rounds. After each one it commits its pins, waits for
// their holders, and keeps protecting only the content that still lacks a pin or its holders.

const (
	// A round's budget in bytes is the free space of the emptiest member, divided by roundShare.
	roundShare = 4
	// roundPatience bounds the wait for holders without progress, between two rounds.
	roundPatience = 15 * time.Second
	roundPoll     = 50 * time.Millisecond
	// roomPatience is how long an item waits for the members to remove released copies.
	roomPatience = 30 * time.Second
)

// rounds are the rounds of one adoption.
type rounds struct {
	life context.Context // ends with the adoption

	beginning sync.Mutex     // held while an item joins a round, or one round follows another
	running   sync.WaitGroup // the items of the current round
	current   *round         // nil before the first item
	items     uint64         // so far, in all rounds
	waiting   []protection   // for earlier rounds' pins that still lack holders
	deferred  []func()       // each ends the protection of a deferred step's root
}

// round is a part of an adoption whose blocks are protected together, here or on a lender.
type round struct {
	ctx          context.Context // for the blocks of write
	write        pins.Write      // only borrows, because a loan may outlast the protection
	unprotect    func()
	budget       uint64      // bytes
	bytes, items uint64      // the adoption's totals when the budget was set
	starved      atomic.Bool // an item has found no room since then

	mu       sync.Mutex
	roots    []api.Cid        // of its items
	deferred map[carRoot]bool // the roots that only deferred steps pin
	rootless bool             // it has blocks without a known root
}

// protection keeps the blocks of some pins until end is called.
type protection struct {
	roots []api.Cid
	end   func()
}

type roundKey struct{}

// roundWrite returns the write of the round of ctx. It is zero outside a round.
func roundWrite(ctx context.Context) pins.Write {
	if d, ok := ctx.Value(roundKey{}).(*round); ok {
		return d.write
	}
	return pins.Write{}
}

// noteRound records the content of an item in its round, if ctx has one.
func noteRound(ctx context.Context, note func(*round)) {
	if d, ok := ctx.Value(roundKey{}).(*round); ok {
		d.mu.Lock()
		defer d.mu.Unlock()
		note(d)
	}
}

// noteRoot notes content that its item pins.
func noteRoot(ctx context.Context, pin api.Pin) {
	noteRound(ctx, func(d *round) { d.roots = append(d.roots, pin.Cid) })
}

// noteDeferred notes content that a deferred step needs.
func noteDeferred(ctx context.Context, pin api.Pin) {
	noteRound(ctx, func(d *round) { d.deferred[rootOf(pin)] = true })
}

// inRound runs an item that stores blocks. The item notes their roots. Items do not nest.
func (r *run) inRound(ctx context.Context, item func(context.Context) error) error {
	if r.rounds == nil {
		return item(ctx)
	}
	d, err := r.joinRound(ctx)
	if err != nil {
		return fatal{err}
	}
	defer r.rounds.running.Done()
	borrowing, cancel := context.WithCancel(d.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	err = item(borrowing)
	if lacksRoom(err) {
		d.starved.Store(true)
	}
	return err
}

// inRoundWithRoom is inRound for an item that can be repeated. An item without room is retried in
// later rounds, because its round may be protecting the copies that fill the disk.
func (r *run) inRoundWithRoom(ctx context.Context, item func(context.Context) error) error {
	err := r.inRound(ctx, item)
	giveUp := time.Now().Add(min(r.patience, roomPatience))
	for failures := 0; lacksRoom(err) && time.Now().Before(giveUp); failures++ {
		if !syncs.Sleep(ctx, syncs.Backoff(roundPoll, roomPatience/8, failures)) {
			break
		}
		err = r.inRound(ctx, item)
	}
	return err
}

func lacksRoom(err error) bool {
	cause, ok := errors.AsType[fatal](err)
	return ok && borrow.IsFull(cause.error)
}

// joinRound returns the round for one more item. If the current one is full, it ends that first.
func (r *run) joinRound(ctx context.Context) (*round, error) {
	all := r.rounds
	all.beginning.Lock()
	defer all.beginning.Unlock()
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

// isFull reports whether a round has used its budget. It assumes that each running item has the
// average size.
func (r *run) isFull(d *round) bool {
	var bytes uint64
	r.update(func(m *move) { bytes = m.Bytes })
	expected := bytes / max(1, r.rounds.items) * (r.rounds.items - d.items)
	return max(bytes-d.bytes, expected) > d.budget || d.starved.Load()
}

// nextRound begins a round. If the current one cannot end yet, it only gets a new budget.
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
		d.ctx, d.write = r.o.Pinset.BeginWrite(context.WithValue(all.life, roundKey{}, d),
			pins.WriteOptions{Borrow: true})
		all.current = d
	}
	d := all.current
	d.items = all.items
	d.starved.Store(false)
	r.update(func(m *move) { d.bytes = m.Bytes })
	return r.retry(ctx, func() error {
		room, err := r.o.Pinset.MostRoom(ctx)
		d.budget = room / roundShare
		return err
	})
}

// canEnd reports whether the round's protection can end: each root that a deferred step needs must
// be complete on this peer. That is not so while some CAR files of a split DAG are still missing.
func (r *run) canEnd(d *round) bool {
	if d.rootless || len(d.deferred) > 0 && d.write.Lender() != "" {
		return false
	}
	for root := range d.deferred {
		if r.checkComplete(d.ctx, root.pin()) != nil {
			return false
		}
	}
	return true
}

// endRound commits the pins of a round, waits for their holders, and ends its protection.
func (r *run) endRound(ctx context.Context, d *round) error {
	r.pinning.Lock()
	err := r.flush(d.ctx)
	r.pinning.Unlock()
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
		left, err := r.unsafeAmong(ctx, p.roots, func(api.Cid, pinstatus.Summary) error { return nil })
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

// protect keeps the blocks of some pins after their round, whether they are here or on its lender.
func (r *run) protect(d *round, roots []api.Cid) protection {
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

// awaitRound waits while the holders of some pins make progress, and returns the unsafe ones.
func (r *run) awaitRound(ctx context.Context, left []api.Cid) (_ []api.Cid, err error) {
	watch := r.watchHolders()
	for len(left) > 0 && watch.idle() <= min(r.patience, roundPatience) {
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

// end ends all protection, after the last item.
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
