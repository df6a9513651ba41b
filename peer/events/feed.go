// Package events streams the events of a cluster: changes to the pinset, to each member's pin
// status, and to membership and leadership. It also reads the audit log.
//
// Promise: pinset changes are complete and in log order, from any position that this peer still
// remembers. Tenants get only the events of their own pins.
//
// Not promised: status and membership changes may be missed.
//
// Start reading at [Feed.FollowEvents].
package events

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

const (
	// eventBatch is the number of pinset changes that are read together.
	eventBatch = 256
	// longName is the length from which the name of an event may be truncated.
	longName = 250
	// memberInterval is how often to check for new members and leaders.
	memberInterval = 250 * time.Millisecond
	// retryInterval is the pause after the connection to a member has failed.
	retryInterval = 500 * time.Millisecond
)

// FeedOptions configure a Feed. All are required.
type FeedOptions struct {
	Log *consensus.Consensus
	// MemberNames returns the names of the members.
	MemberNames func(context.Context) (map[peer.ID]string, error)
	// Follow calls f with the status changes of a member until an error occurs.
	Follow func(ctx context.Context, member peer.ID, f func(reconcile.Change) error) error
}

// Feed provides the events of a cluster. Its methods may be called from any goroutine.
type Feed struct{ o FeedOptions }

// NewFeed returns a Feed. It holds no resources.
func NewFeed(o FeedOptions) *Feed { return &Feed{o} }

// FollowEvents calls emit with the events of the cluster, from several goroutines. It returns when
// emit fails or ctx ends, with that error.
//
// Pinset changes start after the given position, or now if it is nil. They are complete, unique and
// in log order. The error is pinset.ErrCompacted if this peer no longer has them, and
// consensus.ErrInvalid if the position is after the end of the log.
//
// Status and membership changes start now. Some may be missed.
func (f *Feed) FollowEvents(ctx context.Context, after *pinset.Position,
	emit func(api.Event) error) error {
	if err := authz.CheckOwner(ctx); err != nil {
		return err
	}
	after, err := f.eventsFrom(ctx, after)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	run := func(f func() error) { g.Go(func() error { return request.Run(ctx, f) }) }
	run(func() error { return f.followPinset(ctx, *after, emit) })
	run(func() error { return f.followMembers(ctx, run, emit) })
	return g.Wait()
}

// eventsFrom returns the position to start from. nil means now.
func (f *Feed) eventsFrom(ctx context.Context,
	after *pinset.Position) (*pinset.Position, error) {
	if after != nil && after.Index <= f.o.Log.Applied() {
		return after, nil
	}
	// The position may come from a peer that has applied more than this one.
	if err := f.o.Log.Barrier(ctx); err != nil {
		return nil, err
	}
	now := pinset.EndOf(f.o.Log.Applied())
	if after == nil {
		return &now, nil
	}
	if after.Index > now.Index {
		return nil, fmt.Errorf("%w: there are no events after %d yet: the log ends at %d",
			consensus.ErrInvalid, after.Index, now.Index)
	}
	return after, nil
}

// followPinset sends the changes of the pinset.
func (f *Feed) followPinset(ctx context.Context, after pinset.Position,
	send func(api.Event) error) error {
	if !f.o.Log.HasEventsSince(after) {
		return pinset.ErrCompacted
	}
	if err := send(api.Event{ID: eventID(after), Index: after.Index, Type: api.EventStart,
		At: time.Now()}); err != nil {
		return err
	}
	for {
		found, err := f.o.Log.Events(ctx, after, eventBatch)
		if err != nil {
			return err
		}
		for _, e := range found {
			after = e.At
			e, sees := authz.OwnerOf(ctx).VisibleEvent(e)
			if !sees {
				continue
			}
			e.Name = f.fullName(ctx, e)
			if err := send(changeEvent(e)); err != nil {
				return err
			}
		}
	}
}

// fullName returns the name of an event. The history truncates long names, so those come from the
// pinset while it has the pin.
func (f *Feed) fullName(ctx context.Context, e pinset.Event) string {
	if len(e.Name) < longName {
		return e.Name
	}
	if pins, err := f.o.Log.VisiblePins(consensus.WithStale(ctx)); err == nil {
		if pin, err := pins.Get(ctx, e.Cid); err == nil && strings.HasPrefix(pin.Name, e.Name) {
			return pin.Name
		}
	}
	return e.Name
}

// changeEvent converts a change of the pinset.
func changeEvent(e pinset.Event) api.Event {
	kind := api.EventPinned
	if e.Kind == pinset.OpUnpin {
		kind = api.EventUnpinned
	}
	return api.Event{ID: eventID(e.At), Index: e.At.Index, Type: kind, Cid: e.Cid.String(),
		Name: e.Name, By: e.By, At: e.Time}
}

// RecentEvents returns up to limit of the latest pinset changes that this peer remembers, oldest
// first. since is the event ID from which FollowEvents can continue.
func (f *Feed) RecentEvents(limit int) (recent []api.Event, since string) {
	// Read the position first. Later changes are then in the list.
	since = eventID(pinset.EndOf(f.o.Log.Applied()))
	for _, e := range f.o.Log.RecentEvents(limit) {
		recent = append(recent, changeEvent(e))
		since = eventID(e.At)
	}
	return recent, since
}

// EventsBefore calls each with the pinset changes before a time that this peer remembers, latest
// first, until each returns false.
func (f *Feed) EventsBefore(ctx context.Context, until time.Time,
	each func(api.Event) bool) error {
	if err := authz.CheckOwner(ctx); err != nil {
		return err
	}
	return f.o.Log.EventsBefore(ctx, until, func(e pinset.Event) bool {
		e, sees := authz.OwnerOf(ctx).VisibleEvent(e)
		return !sees || each(changeEvent(e))
	})
}

// eventID returns a position as text.
func eventID(p pinset.Position) string {
	if p.Count == math.MaxUint64 {
		return fmt.Sprint(p.Index)
	}
	return fmt.Sprintf("%d-%d", p.Index, p.Count)
}

// followMembers sends events about added and removed members and new leaders. It also follows the
// status changes of each member, in goroutines that run starts.
func (f *Feed) followMembers(ctx context.Context, run func(func() error),
	send func(api.Event) error) error {
	following := make(map[peer.ID]context.CancelFunc) // all end with ctx
	var leader peer.ID
	for first := true; ; first = false {
		members, err := f.o.Log.RaftConfig.Peers(ctx)
		if err != nil && !errors.Is(err, consensus.ErrNotMember) {
			return err
		}
		for _, id := range members {
			if following[id] != nil {
				continue
			}
			each, stop := context.WithCancel(ctx)
			following[id] = stop
			run(func() error { return f.followStatus(each, id, send) })
			if err := f.sendMember(ctx, !first, id, api.MemberAdded, send); err != nil {
				return err
			}
		}
		for id, stop := range following {
			if slices.Contains(members, id) {
				continue
			}
			stop()
			delete(following, id)
			if err := f.sendMember(ctx, true, id, api.MemberRemoved, send); err != nil {
				return err
			}
		}
		if now := f.o.Log.Status().Leader; now != leader && now != "" {
			leader = now
			if err := f.sendMember(ctx, !first, now, api.MemberLeads, send); err != nil {
				return err
			}
		}
		if !syncs.Sleep(ctx, memberInterval) {
			return ctx.Err()
		}
	}
}

func (f *Feed) sendMember(ctx context.Context, isNew bool, id peer.ID, status string,
	send func(api.Event) error) error {
	if !isNew {
		return nil
	}
	e := api.Event{Type: api.EventMembership, Peer: id.String(), Status: status, At: time.Now()}
	if names, err := f.o.MemberNames(ctx); err == nil {
		e.Name = names[id]
	}
	return send(e)
}

// followStatus sends the status changes of a member until ctx ends. It reconnects after failures.
func (f *Feed) followStatus(ctx context.Context, id peer.ID, send func(api.Event) error) error {
	who := authz.OwnerOf(ctx)
	for {
		var unsent error
		_ = f.o.Follow(ctx, id, func(c reconcile.Change) error {
			if !who.May(authz.See, authz.KindEvent, authz.Anybody) {
				if pin, err := f.o.Log.Local().Entry(ctx, c.Cid); err != nil || !who.Sees(pin) {
					return err
				}
			}
			unsent = send(api.Event{
				Type: api.EventStatus, Cid: c.Cid.String(), Peer: id.String(), Status: c.Status.String(),
				Error: c.Error, At: c.At,
			})
			return unsent
		})
		if unsent != nil || !syncs.Sleep(ctx, retryInterval) {
			return unsent
		}
	}
}
