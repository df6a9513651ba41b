package reconcile

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

const (
	// scanPage is how many pins are read from the pinset at a time, so that no view of the state stays
	// open for long.
	scanPage = 1024
	// maxScanned and maxFresh bound the queue, so that memory does not grow with the backlog. A scan
	// waits for space in the queue. Changes wait in the state. If too many accumulate, the state asks
	// for a scan instead.
	maxScanned = 4096
	maxFresh   = 16384
	// manyMissing is the number of missing pins in a page from which their roots are fetched together.
	manyMissing = 64
	// checkTimeout bounds a request's wait for the first scan, which can take hours on a new peer.
	checkTimeout = 20 * time.Second
)

// scanOnRequest compares the pinset with the local pins, at the start and whenever any pin may have
// changed. Individual changes are followed meanwhile.
func (r *Reconciler) scanOnRequest(ctx context.Context, first func(context.Context) error) error {
	ctx, loop := loops.Start(ctx, "compare the local pins with the pinset", loops.Long)
	defer loop.Stop()
	loop.Begin()
	// Requests count from the second scan on, because the first one may not compare all pins.
	for scan, requested := first, uint64(0); ; scan, requested = r.scan, r.scansRequested.Load() {
		r.scanning.Store(true)
		if err := scan(ctx); err != nil {
			return err
		}
		r.scanning.Store(false)
		r.scansDone.Store(requested + 1)
		r.check.scanned()
		if !loop.Await(ctx, nil, r.rescan) {
			return nil
		}
	}
}

// scan queues every CID whose local pin differs from the pinset.
func (r *Reconciler) scan(ctx context.Context) error {
	err := consensus.EachPage(ctx, r.feed.Local(), scanPage, consensus.AllPins,
		func(page []clusterapi.Pin) error { return r.scanPins(ctx, page) })
	if err != nil {
		return fmt.Errorf("compare pinset with local pins: %w", err)
	}
	err = r.pins.Each(ctx, func(c cid.Cid, _ clusterapi.IPFSPinStatus) error {
		known, err := r.feed.Local().Has(ctx, clusterapi.NewCid(c))
		if err != nil || known {
			return err
		}
		return r.enqueueScanned(ctx, c)
	})
	if err != nil {
		return fmt.Errorf("compare local pins with pinset: %w", err)
	}
	for _, c := range r.surplus.list() { // a surplus copy may have neither a pin nor a local pin
		if err := r.enqueueScanned(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// scanPins queues the pins that differ. If many are missing, as on a new peer, it first fetches
// their roots together.
func (r *Reconciler) scanPins(ctx context.Context, page []clusterapi.Pin) error {
	var different, missing []cid.Cid
	for _, pin := range page {
		differs, err := r.differs(ctx, pin)
		if err != nil {
			return err
		}
		if differs {
			different = append(different, pin.Cid.Cid)
		}
		if differs && r.Wants(pin) {
			missing = append(missing, pin.Cid.Cid)
		}
	}
	if len(missing) >= manyMissing {
		r.pins.FetchRoots(ctx, missing)
	}
	for _, c := range different {
		if err := r.enqueueScanned(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// differs reports whether this peer is missing an assigned pin, or has a copy of an unassigned one.
func (r *Reconciler) differs(ctx context.Context, pin clusterapi.Pin) (bool, error) {
	if r.heldElsewhere(pin) {
		return r.hasCopy(ctx, pin.Cid.Cid)
	}
	state, err := r.pins.State(ctx, pin)
	if err != nil {
		return false, err
	}
	// The ipfs.Maintainer looks up the unchecked copies, and asks for another scan if some are
	// partial.
	held := state == ipfs.ProvenCopy || state == ipfs.UncheckedCopy
	return held != r.Wants(pin), nil
}

func (r *Reconciler) enqueueScanned(ctx context.Context, c cid.Cid) error {
	loop := loops.Of(ctx)
	loop.Suspend() // the queued pins may take days
	defer loop.Resume()
	if err := r.queue.awaitCapacity(ctx, scanned, maxScanned); err != nil {
		return err
	}
	if err := r.lanes[scanned].awaitCapacity(ctx); err != nil {
		return err
	}
	r.check.add(c)
	r.enqueue(c, scanned)
	return nil
}

// eachPin calls f for every pin of this peer's applied state. It may miss pins that are added or
// removed meanwhile.
func (r *Reconciler) eachPin(ctx context.Context, f func(clusterapi.Pin) error) error {
	return consensus.EachPage(ctx, r.feed.Local(), scanPage, consensus.AllPins,
		func(page []clusterapi.Pin) error {
			for _, pin := range page {
				if err := f(pin); err != nil {
					return err
				}
			}
			return nil
		})
}

// ErrUnchecked reports that the local pins have not been compared with the pinset since the start.
var ErrUnchecked = httperr.With(http.StatusServiceUnavailable,
	errors.New("local pins are still being compared with the pinset after the start; try again later"))

// Checked returns nil once the first scan is done and each difference it found has been attempted.
// By then all complete pins are pinned again, even if a power cut removed entries from the local
// pin table.
func (r *Reconciler) Checked() error { return r.check.err() }

// AwaitChecked waits until Checked returns nil. It returns ErrUnchecked after checkTimeout, or when
// ctx ends.
func (r *Reconciler) AwaitChecked(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for r.Checked() != nil {
		if !syncs.Sleep(ctx, 20*time.Millisecond) {
			return ErrUnchecked
		}
	}
	return nil
}

// Backfilling reports whether first attempts at the differences of the first scan are still
// running. Failed attempts, pins that no member holds and later work do not count, because some
// clusters always have them.
func (r *Reconciler) Backfilling() bool {
	r.check.mu.Lock()
	defer r.check.mu.Unlock()
	return len(r.check.running) > 0
}

// HasFetchedAll reports whether no work is left, apart from pins with a block that no member has.
func (r *Reconciler) HasFetchedAll() (all bool) {
	complete := r.readUnsettled(func(unhandled []clusterapi.Cid) {
		for _, op := range r.pending.operations {
			if !op.onNoMember.Defined() {
				return
			}
		}
		all = len(unhandled) == 0
	})
	return complete && all
}

// startCheck tracks the CIDs that the first scan finds.
type startCheck struct {
	mu        sync.Mutex
	scanDone  bool                 // the scan is complete
	unchecked map[cid.Cid]struct{} // no attempt has shown yet whether the blocks are here
	running   map[cid.Cid]struct{} // no attempt has ended yet
	// waiting has the attempts that wait for blocks. A change may have begun one before the scan
	// gets to its CID.
	waiting map[cid.Cid]struct{}
	// absent has the pins that no member holds, until the scan is done. Their searches do not count.
	absent map[cid.Cid]struct{}
	// unconfirmed has the pins whose blocks are on none of the members that could be asked.
	unconfirmed map[cid.Cid]struct{}
}

func newStartCheck() *startCheck {
	return &startCheck{unchecked: make(map[cid.Cid]struct{}), running: make(map[cid.Cid]struct{}),
		waiting: make(map[cid.Cid]struct{}), absent: make(map[cid.Cid]struct{}),
		unconfirmed: make(map[cid.Cid]struct{})}
}

func (s *startCheck) add(c cid.Cid) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, absent := s.absent[c]; absent || s.scanDone {
		return
	}
	s.running[c] = struct{}{}
	if _, waits := s.waiting[c]; !waits {
		s.unchecked[c] = struct{}{}
	}
}

func (s *startCheck) ended(c cid.Cid) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unchecked, c)
	delete(s.running, c)
	delete(s.waiting, c)
	delete(s.absent, c)
	delete(s.unconfirmed, c)
}

// foundOnNoMember is ended for an attempt that a search follows.
func (s *startCheck) foundOnNoMember(c cid.Cid) {
	s.ended(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.scanDone {
		s.absent[c] = struct{}{}
	}
}

// missedMember is attempted for an attempt that could not ask every member.
func (s *startCheck) missedMember(c cid.Cid) {
	s.attempted(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, counts := s.running[c]; counts || !s.scanDone {
		s.unconfirmed[c] = struct{}{}
	}
}

func (s *startCheck) hasUnconfirmed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.unconfirmed) > 0
}

// takeUnconfirmed returns the unconfirmed pins, and forgets them.
func (s *startCheck) takeUnconfirmed() map[cid.Cid]struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := s.unconfirmed
	s.unconfirmed = make(map[cid.Cid]struct{})
	return taken
}

func (s *startCheck) attempted(c cid.Cid) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unchecked, c)
	s.waiting[c] = struct{}{}
}

func (s *startCheck) scanned() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scanDone, s.absent = true, nil
}

func (s *startCheck) err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.scanDone || len(s.unchecked) > 0 {
		return ErrUnchecked
	}
	return nil
}
