package pinstatus

import (
	"fmt"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

// State is the state of a pin in the whole cluster.
type State int

// The states, in order of precedence: a pin is in the first one that applies.
const (
	NotPinned   State = iota
	Sharded           // other pins hold this pin's content
	Failed            // a holder could not fetch the pin, and will retry
	Fetching          // a holder is fetching the pin
	Queued            // a holder has not begun its fetch
	Unreachable       // no holder responds
	Stored            // all reachable holders have the pin
)

// Holder is the status of a pin on one peer.
type Holder struct {
	ID       string
	Status   clusterapi.TrackerStatus
	Error    string // the error of the latest attempt
	Progress        // set while the holder fetches the pin
}

// Summary is the status of a pin on its holders, the peers that it is assigned to.
type Summary struct {
	Pinned       bool     // the pinset has the pin; otherwise the rest is empty
	Sharded      bool     // the pin has no holders of its own
	Holders      []Holder // the reachable holders
	Away         int      // number of holders that are unreachable or have left the cluster
	Minimum      int      // least number of copies; below 1 if every member holds it
	New          bool     // the pin is younger than newPinGrace
	AckCopies    int      // copies that an acknowledgement requires; only for Safe
	EnoughCopies int      // if above 0, the most copies that the caller's claims want; only for Safe
}

// Summarize sums up the statuses of all members, and overwrites that slice. assigned has the IDs of
// the holders, and is empty if every member is a holder.
func Summarize(assigned []string, minimum int, members []Holder) Summary {
	s := Summary{Holders: members[:0], Minimum: minimum}
	for _, m := range members {
		s.Pinned = s.Pinned || m.Status != clusterapi.TrackerStatusUnpinned
		switch {
		case m.Status == clusterapi.TrackerStatusSharded:
			return Summary{Pinned: true, Sharded: true}
		case m.Status == clusterapi.TrackerStatusRemote, len(assigned) > 0 &&
			!slices.Contains(assigned, m.ID):
		case m.Status == clusterapi.TrackerStatusClusterError:
			s.Away++
		default:
			s.Holders = append(s.Holders, m)
		}
	}
	if !s.Pinned {
		return Summary{}
	}
	s.Away = max(s.Away, len(assigned)-len(s.Holders))
	return s
}

// Summary sums up a status, which must not be filtered.
func (s Status) Summary() Summary {
	members := make([]Holder, 0, len(s.PeerMap))
	for id, p := range s.PeerMap {
		members = append(members, Holder{id, p.Status, p.Error, s.Progress[id]})
	}
	sum := Summarize(clusterapi.PeersToStrings(s.Allocations), s.Minimum, members)
	sum.New = time.Since(s.Created) < newPinGrace
	return sum
}

// newPinGrace is how long a pin may take to reach its minimum without an alert.
const newPinGrace = 30 * time.Second

// State returns the most urgent state of the holders.
func (s Summary) State() State {
	switch held := s.Held(); {
	case !s.Pinned:
		return NotPinned
	case s.Sharded:
		return Sharded
	case s.Any(clusterapi.TrackerStatusError):
		return Failed
	case s.Any(clusterapi.TrackerStatusPinning):
		return Fetching
	case held < len(s.Holders), len(s.Holders)+s.Away == 0:
		return Queued
	case held == 0:
		return Unreachable
	}
	return Stored
}

// Held returns the number of complete, reachable copies.
func (s Summary) Held() int { return s.count(clusterapi.TrackerStatusPinned) }

// Wanted returns the number of holders, or the minimum if there are fewer.
func (s Summary) Wanted() int { return max(len(s.Holders)+s.Away, s.Minimum) }

// BelowMinimum reports whether the pin has fewer reachable copies than its minimum. For a new pin,
// the holders that are fetching it count too.
func (s Summary) BelowMinimum() bool {
	copies := s.Held()
	if s.New {
		copies += s.count(clusterapi.TrackerStatusPinQueued | clusterapi.TrackerStatusPinning)
	}
	return copies < s.Minimum
}

// Safe reports whether the pin is stored, with enough copies for an acknowledgement. An unreachable
// holder fetches it when it returns. Holders beyond EnoughCopies are for other claims, and do not
// count.
func (s Summary) Safe() bool {
	if s.EnoughCopies > 0 && s.Held() >= s.EnoughCopies {
		return true
	}
	return s.State() == Stored && s.Held() >= min(s.AckCopies, s.Wanted())
}

// Any reports whether the status of a reachable holder matches the filter.
func (s Summary) Any(filter clusterapi.TrackerStatus) bool { return s.count(filter) > 0 }

func (s Summary) count(filter clusterapi.TrackerStatus) (n int) {
	for _, h := range s.Holders {
		if h.Status&filter != 0 {
			n++
		}
	}
	return n
}

// String returns the number of copies in words.
func (s Summary) String() string {
	return fmt.Sprintf("%d of %d peers hold it", s.Held(), s.Wanted())
}

// Tally counts pins by their state and their reachable copies.
type Tally struct {
	Pins   api.PinCounts
	Copies api.Copies
}

// Add counts a number of pins with one summary. A negative number subtracts pins.
func (t *Tally) Add(s Summary, pins int) {
	t.Pins.Total += pins
	switch s.State() {
	case Failed:
		t.Pins.Failing += pins
	case Fetching, Queued:
		t.Pins.InProgress += pins
	case Unreachable:
		t.Pins.Unreachable += pins
	default:
		t.Pins.Held += pins
		t.Pins.Fewer += pins * min(s.Away, 1)
	}
	if s.BelowMinimum() {
		t.Copies.BelowMinimum += pins
	}
	switch held := s.Held(); {
	case s.Sharded, !s.Pinned:
	case held == 0 && s.Away > 0:
		t.Copies.Away += pins
	case held == 0:
		t.Copies.Incomplete += pins
		if s.State() == Failed {
			t.Copies.Failed += pins
		}
	case held == 1:
		t.Copies.Single += pins
	}
}
