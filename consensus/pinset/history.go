package pinset

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// maxRemoved is how many events Removed reads. Beyond that, a scan of the pinset is no slower.
const maxRemoved = 1 << 16

// ErrForgotten reports that events after the given position are no longer kept. The caller must
// read the whole state again.
var ErrForgotten = errors.New("these changes are no longer kept")

// Position is a position in the history of the state: after the first Count events of entry Index.
// It means the same on every peer.
type Position struct{ Index, Count uint64 }

// EndOf returns the position after all events of an entry.
func EndOf(index uint64) Position { return Position{index, math.MaxUint64} }

// Event is one change to the pinset.
type Event struct {
	At   Position // the position after this event
	Kind OpKind   // OpPin or OpUnpin
	Cid  api.Cid
	Name string    // of the pin; empty for OpUnpin
	Time time.Time // on the leader's clock
	By   string    // account behind the change; empty: the cluster, or unknown
	// Source identifies the origin of the request that made the change, see ByKey; empty: unknown.
	Source string
	// Detail describes the request's action, such as the write of an object, see ByKey. It may be
	// empty.
	Detail string
	// Shares lists the accounts whose claims changed. It is empty if only the cluster has a claim.
	Shares []Share
}

// Remembers reports whether all pinset changes after a position are still kept.
func (m *Machine) Remembers(p Position) bool {
	_, err := m.EventsAfter(context.Background(), p, 0)
	return err == nil
}

// Recent returns up to limit of the latest pinset changes, oldest first.
func (m *Machine) Recent(limit int) (found []Event) {
	// There are none if the state is closing.
	_ = m.EventsBefore(context.Background(), time.Time{}, func(e Event) bool {
		found = append(found, e)
		return len(found) < limit
	})
	found = found[:min(len(found), limit)]
	slices.Reverse(found)
	return found
}

// Events waits for pinset changes after a position and returns up to limit of them. It fails with
// ErrForgotten, ErrClosed or ctx's error.
func (m *Machine) Events(ctx context.Context, after Position, limit int) ([]Event, error) {
	for {
		applied := m.Applied() // read before the events, so that no later entry is missed
		events, err := m.EventsAfter(ctx, after, limit)
		if err != nil || len(events) > 0 {
			return events, err
		}
		if err := m.WaitApplied(ctx, applied+1); err != nil {
			return nil, err
		}
	}
}

// Removed returns the CIDs unpinned after log index seen, oldest first, and the index for the next
// call. Some of them may be pinned again. ok is false if the changes since seen are too many or
// no longer kept.
func (m *Machine) Removed(seen uint64) (cids []api.Cid, now uint64, ok bool) {
	now = m.Applied() // read before the events: a CID may be listed twice, but none is missed
	events, err := m.EventsAfter(context.Background(), EndOf(seen), maxRemoved)
	if err != nil || len(events) == maxRemoved {
		return nil, now, false
	}
	for _, e := range events {
		if e.Kind == OpUnpin {
			cids = append(cids, e.Cid)
		}
	}
	return cids, now, true
}
