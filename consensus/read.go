package consensus

import (
	"context"
	"fmt"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// PinReader reads the pinset.
type PinReader interface {
	state.ReadOnly
	// Entry returns a pin with its claims. If the CID is not pinned, the entry has no claims.
	Entry(context.Context, clusterapi.Cid) (pinset.Entry, error)
	// Scan calls a function with each pin that matches a query.
	Scan(context.Context, pinset.Query, func(clusterapi.Pin) error) (next string, err error)
	// Len returns the number of pins, from a counter.
	Len(context.Context) (uint64, error)
}

var _ PinReader = (*pinset.Store)(nil)

// EachPage calls f with all pins for which keep returns true, page by page. The parameter size is
// the number of pins read for one page. EachPage holds no view of the state while f runs, so it may
// miss pins that are added or removed meanwhile. It stops with f's error when f fails.
func EachPage(ctx context.Context, pins PinReader, size int, keep func(clusterapi.Pin) bool,
	f func([]clusterapi.Pin) error) error {
	query := pinset.Query{Limit: size}
	for {
		var page []clusterapi.Pin
		next, err := pins.Scan(ctx, query, func(pin clusterapi.Pin) error {
			if keep(pin) {
				page = append(page, pin)
			}
			return nil
		})
		if err == nil {
			err = f(page)
		}
		if err != nil || next == "" {
			return err
		}
		query.After = next
	}
}

// AllPins selects all pins, for EachPage.
func AllPins(clusterapi.Pin) bool { return true }

// appliedState reads this peer's applied state, which may lag behind the cluster. Consensus embeds
// this interface, and pinset.Machine documents them.
type appliedState interface {
	Applied() uint64
	Len(context.Context) (uint64, error)
	Entries(ctx context.Context, after clusterapi.Cid, limit int) ([]pinset.Entry, error)
	ExpiredPins(ctx context.Context, now time.Time, limit int) ([]clusterapi.Cid, error)
	ChargedEntries(ctx context.Context, after clusterapi.Cid, limit int) ([]pinset.Entry,
		[][]pinset.StoredCharge, error)
	Charges(context.Context, clusterapi.Cid) ([]pinset.StoredCharge, error)
	Unsettled(ctx context.Context, after clusterapi.Cid, limit int) ([]clusterapi.Cid, error)
	Members(context.Context) ([]pinset.MemberRecord, error)
	Next(context.Context) (pinset.Changes, error)
	UnhandledChanges() pinset.Changes
	Totals() pinset.Totals
	NextValues(ctx context.Context, space string, seen uint64) (uint64, error)
	NextValuesIn(ctx context.Context, spaces []string, seen uint64) (uint64, error)
	Sums(prefix string) (map[string]space.Sum, error)
	WatchValues(prefix string) *pinset.Watch
	HasRequestIndex(context.Context) (bool, error)
	HasMetadataIndex(context.Context) (bool, error)
	Requests(ctx context.Context, groups []pinset.RequestGroup, from, to string,
		limit int) ([]pinset.Value, error)
	CountRequests(ctx context.Context, groups []pinset.RequestGroup, from, to string) (int, error)
	HasEventsSince(pinset.Position) bool
	RecentEvents(limit int) []pinset.Event
	Events(ctx context.Context, after pinset.Position, limit int) ([]pinset.Event, error)
	EventsBefore(ctx context.Context, until time.Time, f func(pinset.Event) bool) error
}

// Local returns this peer's applied state, which may lag behind the cluster. Reads after Close fail
// with ErrClosed.
func (c *Consensus) Local() PinReader { return c.machine.Store }

// Pins returns the pinset for linearizable reads: Local after a Barrier.
func (c *Consensus) Pins(ctx context.Context) (PinReader, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, fmt.Errorf("read pinset: %w", err)
	}
	if err := c.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read pinset: %w", err)
	}
	return c.machine.Store, nil
}

// VisiblePins is like Pins, but has only the pins that ctx's owner may see. Pins on which the owner
// has a claim have the options of that claim.
func (c *Consensus) VisiblePins(ctx context.Context) (PinReader, error) {
	if _, err := c.Pins(ctx); err != nil {
		return nil, err
	}
	owner := authz.OwnerOf(ctx)
	return pinset.OwnerView{Store: c.machine.Store, Owner: owner.Name, Sees: owner.Sees,
		Mask: owner.Mask,
		Now:  c.opts.Now()}, nil
}

// PinsOf is like Pins, but has only the pins on which an owner has a claim, with its options.
func (c *Consensus) PinsOf(ctx context.Context, owner string) (PinReader, error) {
	if _, err := c.Pins(ctx); err != nil {
		return nil, err
	}
	hasClaim := func(e pinset.Entry) bool { // a pin stored without claims belongs to the operator
		return e.PinOf(owner).Defined() || owner == "" && len(e.Claims) == 0
	}
	return pinset.OwnerView{Store: c.machine.Store, Owner: owner, Sees: hasClaim}, nil
}

// EventsAfter returns up to limit pin events after a position, without waiting for new ones. It
// skips events that this peer no longer keeps.
func (c *Consensus) EventsAfter(ctx context.Context, after pinset.Position,
	limit int) ([]pinset.Event, error) {
	oldest, err := c.machine.OldestEvent()
	if err != nil {
		return nil, err
	}
	if after.Index < oldest.Index {
		after = oldest
	}
	return c.machine.EventsAfter(ctx, after, limit)
}

// Value returns the value of a key, linearizably unless ctx is stale. If there is none, the error
// is state.ErrNotFound itself, and the revision for Op.IfRevision is 0.
func (c *Consensus) Value(ctx context.Context, key string) (pinset.Value, error) {
	if err := c.Barrier(ctx); err != nil {
		return pinset.Value{}, fmt.Errorf("read value of %s: %w", key, err)
	}
	return c.machine.Value(ctx, key)
}

// Values returns the values whose key begins with prefix, ordered by key, linearizably unless ctx
// is stale.
func (c *Consensus) Values(ctx context.Context, prefix string) ([]pinset.Value, error) {
	if err := c.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read values of %s: %w", prefix, err)
	}
	return c.machine.Values(ctx, prefix)
}

// ValuesBetween returns the first limit values with from <= key < to, ordered by key, linearizably
// unless ctx is stale.
func (c *Consensus) ValuesBetween(ctx context.Context, from, to string,
	limit int) ([]pinset.Value, error) {
	if err := c.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read values from %s to %s: %w", from, to, err)
	}
	return c.machine.ValuesBetween(ctx, from, to, limit)
}
