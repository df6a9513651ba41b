package holdings

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/quickest"
)

const (
	// awaitTimeout is the timeout of one await. The holder then reports its progress.
	awaitTimeout = reconcile.AckWait
	// retryInterval is the least time between two awaits, because an await may fail at once.
	retryInterval = 500 * time.Millisecond
	// failingAfter is how long a live holder may report errors before the pin gets a substitute.
	failingAfter = 5 * time.Second
)

// ErrTooFewHolders reports a pin that is committed, but that too few members hold yet.
var ErrTooFewHolders = httperr.With(http.StatusGatewayTimeout,
	errors.New("the pin is committed, but too few peers hold its blocks yet"))

// CommittedPin identifies a committed pin.
type CommittedPin struct {
	Pin         clusterapi.Pin
	Index       uint64 // log index of the commit, or a later one
	HeldLocally bool   // this peer is a holder, and already has the blocks
	// Substitute, unless nil, adds holders to the pin in place of the failing ones, which cannot
	// fetch it. It reports whether it has added any.
	Substitute func(ctx context.Context, failing []peer.ID) bool
	// CopyTo, unless nil, makes a holder fetch, sync and keep the content before it knows the pin.
	CopyTo func(context.Context, peer.ID) error
}

// WaitForCopies waits until at least need holders have the pin, or all holders if there are fewer.
// If the pin's holders change meanwhile, it waits for the new ones. It returns nil if the pin is
// removed. The error is ErrTooFewHolders when a required holder makes no progress for too long, or
// when ctx ends.
func (h *Holdings) WaitForCopies(ctx context.Context, r CommittedPin, need int) (err error) {
	ctx, span := request.Start(ctx, "wait for holders")
	defer func() { span.Done(err) }()
	var failing substitutes
	for {
		err := h.waitForHolders(ctx, r, need, &failing)
		if !errors.Is(err, errHolderChanged) {
			return err
		}
		next, readErr := h.latestRevision(ctx, r)
		switch {
		case readErr != nil:
			return fmt.Errorf("%w: read the holders of %s: %w", ErrTooFewHolders, r.Pin.Cid, readErr)
		case !next.Pin.Defined():
			return nil // the pin was removed, so there is nothing to wait for
		case next.Index == r.Index && slices.Equal(next.Pin.Allocations, r.Pin.Allocations):
			return err // a member denies being a holder, but the pinset still lists it
		}
		r = next
	}
}

// QuickestFirst orders holders by how recently each was among the first to confirm a copy.
func (h *Holdings) QuickestFirst(holders []peer.ID) []peer.ID { return h.ranking.Sorted(holders) }

// errHolderChanged reports that the awaited member is no longer a holder of the pin, or has got a
// substitute.
var errHolderChanged = errors.New("it is no longer a holder")

// substitutes lists the holders that have failed during one wait.
type substitutes struct {
	mu      sync.Mutex
	failing []peer.ID
}

// find looks for a substitute for a failing holder, once per holder, and reports success.
func (s *substitutes) find(ctx context.Context, r CommittedPin, id peer.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Substitute == nil || slices.Contains(s.failing, id) {
		return false
	}
	s.failing = append(s.failing, id)
	return r.Substitute(ctx, s.failing)
}

// latestRevision rereads a committed pin from the current pinset. The pin is undefined if it was
// removed.
func (h *Holdings) latestRevision(ctx context.Context, r CommittedPin) (CommittedPin, error) {
	pins, err := h.o.Pinset.Pins(ctx)
	if err != nil {
		return CommittedPin{}, err
	}
	entry, err := pins.Entry(ctx, r.Pin.Cid)
	if err != nil {
		return CommittedPin{}, err
	}
	r.HeldLocally = r.HeldLocally && !entry.Pin.IsRemotePin(h.o.Host.ID())
	r.Pin = entry.Pin
	r.Index = max(entry.Revision, r.Index)
	return r, nil
}

// waitForHolders is WaitForCopies for the holders of one revision. The error wraps errHolderChanged
// if one of them is no longer a holder.
func (h *Holdings) waitForHolders(ctx context.Context, r CommittedPin, need int,
	failing *substitutes) error {
	holders, err := h.Holders(ctx, r.Pin)
	if err != nil {
		return err
	}
	if len(holders) == 0 {
		return fmt.Errorf("%w: only edges have %s", ErrTooFewHolders, r.Pin.Cid)
	}
	need = min(need, len(holders))
	held := 0
	if r.HeldLocally && h.o.Disks.Err() == nil && slices.Contains(holders, h.o.Host.ID()) {
		held = 1
		holders = slices.DeleteFunc(holders, func(id peer.ID) bool { return id == h.o.Host.ID() })
	}
	began := time.Now()
	others, failures := h.ranking.Send(ctx, quickest.Request{Members: holders, Need: need - held,
		Call: func(ctx context.Context, id peer.ID) error {
			return h.wait(ctx, id, r, func() bool { return failing.find(ctx, r, id) })
		},
		GiveUp: func(all []error) bool { return errors.Is(all[len(all)-1], errHolderChanged) }})
	if held += others; held < need {
		request.NoteWait(ctx, "copies", lastProgress(failures, need-held, began))
		return fmt.Errorf("%w: %d of %d for %s: %w", ErrTooFewHolders, held, need, r.Pin.Cid,
			failures[len(failures)-1])
	}
	return nil
}

// interrupted is the error of a wait for one holder whose context has ended.
type interrupted struct {
	error
	progress time.Time // when the holder last got a block
}

func (e interrupted) Unwrap() error { return e.error }

// lastProgress returns when the quickest holders that could make the missing copies have all last
// made progress. A holder that has failed by itself has made none since the wait began.
func lastProgress(failures []error, missing int, began time.Time) time.Time {
	var times []time.Time
	for _, err := range failures {
		if e, ok := errors.AsType[interrupted](err); ok {
			times = append(times, e.progress)
		}
	}
	if len(times) < missing {
		return began
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[len(times)-missing]
}

// wait waits until one member holds the pin, as long as the member makes progress. If the member is
// down, full or failing, wait calls substituted to find a substitute. The error wraps
// errHolderChanged if a substitute is found, or if the member is no longer a holder.
func (h *Holdings) wait(ctx context.Context, id peer.ID, r CommittedPin,
	substituted func() bool) error {
	req := reconcile.AwaitRequest{Cid: r.Pin.Cid, Index: r.Index, Timeout: awaitTimeout}
	blocks := -1
	since := time.Now()
	for {
		sent := time.Now()
		reply, err := h.Await(ctx, id, req)
		failure := err
		switch {
		case ctx.Err() != nil:
			return interrupted{ctx.Err(), since}
		case err != nil:
		case reply.Error != "":
			failure = errors.New(reply.Error)
		case reply.Held:
			return nil
		case reply.Gone:
			return fmt.Errorf("peer %s: %w", id, errHolderChanged)
		case reply.Behind && r.CopyTo != nil:
			if failure = r.CopyTo(ctx, id); failure == nil {
				return nil
			} else if ctx.Err() != nil { // the copy would have failed by itself without progress
				return interrupted{ctx.Err(), time.Now()}
			}
			reply.Full = errors.Is(failure, syscall.ENOSPC)
		}
		if err == nil && reply.Blocks != blocks {
			blocks = reply.Blocks
			since = time.Now()
		}
		idle := time.Since(since)
		failing := reply.Full || failure != nil && (!h.o.Alive(id) || idle > failingAfter)
		if failing && substituted() {
			return fmt.Errorf("peer %s: %w", id, errHolderChanged)
		}
		// A member's report of a full disk may stem from an earlier fetch. It therefore ends the wait
		// only after half an awaitTimeout without progress.
		if idle > h.o.StallTimeout() || reply.Full && idle > awaitTimeout/2 {
			if failure == nil {
				return fmt.Errorf("peer %s makes no progress after %d blocks", id, reply.Blocks)
			}
			return fmt.Errorf("peer %s: %w", id, failure)
		}
		if !syncs.Sleep(ctx, retryInterval-time.Since(sent)) {
			return interrupted{ctx.Err(), since}
		}
	}
}
