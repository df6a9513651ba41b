// Package topology evaluates the table that says which members reach each other, and how quickly.
// It finds a better leader, and the members whose loss would stop writes. It reads no clock and
// sends nothing.
//
// Promise: a missing report is never a reason to move the lead, or to warn. Not promised: a
// complete table. A peer has the reports of the members that it reaches, and they are seconds old.
//
// Start reading at [Table].
package topology

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
)

// Link is one member's view of its connection to another one. Hellos carry it. The zero value means
// that the connection is down, but not for long yet.
type Link struct {
	Up bool `json:"up,omitempty"`
	// Lost is set if the connection has been down for longer than a new dial takes.
	Lost bool `json:"lost,omitempty"`
	// Fastest and Median describe the recent round trips. They are 0 until one is measured.
	Fastest time.Duration `json:"min,omitempty"`
	Median  time.Duration `json:"median,omitempty"`
}

// Member is one row of a Table.
type Member struct {
	ID    peer.ID
	Voter bool
	// Process changes with each start of the member.
	Process string
	// Links is the member's own report. It is nil if the member is out of reach or rejected.
	Links map[peer.ID]Link
	// UnfitReason is the reason why the member should not lead now, or empty.
	UnfitReason string
	// Node is the ID of the IPFS node of a member that responds.
	Node peer.ID
	// Sick lists the member's volumes that do not work.
	Sick []api.SickVolume
	// SyncTime is how long the syncs of the member's log take, or 0 if that is unknown.
	SyncTime time.Duration
	// Place is the state of the member's cold place.
	Place Place
}

// Place is the state of a cold place. A higher one is better for a leader. Hellos carry the number.
type Place int

const (
	// PlaceFails has lasted so long that the members would report it too if they shared the cause.
	PlaceFails Place = iota - 2
	// PlaceFalters is a failure that has only just begun.
	PlaceFalters
	// PlaceUnknown is the state of a member that reports none.
	PlaceUnknown
	// PlaceWorks is also the state of a member without a place.
	PlaceWorks
)

// PlaceOf returns the state of a place from the report of its store.
func PlaceOf(fails, lasting bool) Place {
	switch {
	case lasting:
		return PlaceFails
	case fails:
		return PlaceFalters
	}
	return PlaceWorks
}

// Table has a row for every member.
type Table []Member

// Member returns the row of a member.
func (t Table) Member(id peer.ID) (m Member, found bool) {
	i := slices.IndexFunc(t, func(m Member) bool { return m.ID == id })
	if i < 0 {
		return Member{}, false
	}
	return t[i], true
}

// Reaches reports whether m says that it is connected to a member. A member reaches itself.
func (m Member) Reaches(other Member) bool { return m.ID == other.ID || m.Links[other.ID].Up }

func (t Table) filter(keep func(Member) bool) (kept Table) {
	for _, m := range t {
		if keep(m) {
			kept = append(kept, m)
		}
	}
	return kept
}

func (t Table) count(match func(Member) bool) (n int) {
	for _, m := range t {
		if match(m) {
			n++
		}
	}
	return n
}

// majority returns the number of voters that a commit needs.
func (t Table) majority() int { return t.count(func(m Member) bool { return m.Voter })/2 + 1 }

// hasMajority reports whether a majority of the voters match.
func (t Table) hasMajority(match func(Member) bool) bool {
	return t.count(func(m Member) bool { return m.Voter && match(m) }) >= t.majority()
}

// SlowestRoundTrip returns the highest median round trip between two voters.
func (t Table) SlowestRoundTrip() (slowest time.Duration) {
	for i, a := range t {
		for _, b := range t[:i] {
			if a.Voter && b.Voter {
				slowest = max(slowest, roundTrip(a, b, median))
			}
		}
	}
	return slowest
}

func fastest(l Link) time.Duration { return l.Fastest }
func median(l Link) time.Duration  { return l.Median }

// roundTrip returns the lower of the figures that two members report for their link, or 0 if
// neither has one.
func roundTrip(a, b Member, figure func(Link) time.Duration) time.Duration {
	there, back := figure(a.Links[b.ID]), figure(b.Links[a.ID])
	if there == 0 || back == 0 {
		return max(there, back)
	}
	return min(there, back)
}
