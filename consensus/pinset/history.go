package pinset

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// ErrCompacted reports that events after the given position are no longer kept. The caller must
// read the whole state again.
var ErrCompacted = errors.New("these changes are no longer kept")

// Position is a position in the history of the state: after the first Count events of entry Index.
// It means the same on every peer.
type Position struct{ Index, Count uint64 }

// EndOf returns the position after all events of an entry.
func EndOf(index uint64) Position { return Position{index, math.MaxUint64} }

// Event is one change to the pinset.
type Event struct {
	At   Position // the position after this event
	Kind OpKind   // OpPin or OpUnpin
	Cid  clusterapi.Cid
	Name string    // the pin's name; empty for OpUnpin
	Time time.Time // when the leader appended the entry, by its clock
	By   string    // the acting account; empty: the cluster, or unknown
	// Source identifies the origin of the request that made the change, see ByKey; empty: unknown.
	Source string
	// Detail describes the request's action, such as the write of an object, see ByKey. It may be
	// empty.
	Detail string
	// Folded means that a later event of the same call has the same Detail, and stands for the action.
	Folded bool
	// Accounts lists the accounts whose claims changed. It is empty if only the cluster has a claim.
	Accounts []AccountChange
}

// HasEventsSince reports whether all pinset changes after a position are still kept.
func (m *Machine) HasEventsSince(p Position) bool {
	_, err := m.EventsAfter(context.Background(), p, 0)
	return err == nil
}

// RecentEvents returns up to limit of the latest pinset changes, oldest first.
func (m *Machine) RecentEvents(limit int) (found []Event) {
	// After an error, such as ErrClosed, RecentEvents returns the events that it has read so far.
	_ = m.EventsBefore(context.Background(), time.Time{}, func(e Event) bool {
		found = append(found, e)
		return len(found) < limit
	})
	found = found[:min(len(found), limit)]
	slices.Reverse(found)
	return found
}

// Events waits for pinset changes after a position and returns up to limit of them. It fails with
// ErrCompacted, ErrClosed or ctx's error.
func (m *Machine) Events(ctx context.Context, after Position, limit int) ([]Event, error) {
	for {
		// Read the applied index before the events, so that the wait below misses no entry.
		applied := m.Applied()
		events, err := m.EventsAfter(ctx, after, limit)
		if err != nil || len(events) > 0 {
			return events, err
		}
		if err := m.WaitApplied(ctx, applied+1); err != nil {
			return nil, err
		}
	}
}
