package mover

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/placement"
)

// currentState returns the cluster state, with lost members marked and bytes in flight counted.
func (m *Mover) currentState(ctx context.Context) (ClusterState, error) {
	s, err := m.env.State(ctx)
	if err != nil {
		return ClusterState{}, err
	}
	s.Members = slices.Clone(s.Members)
	m.markLost(s)
	m.ledger = m.ledger.unreported(s.Cluster)
	for _, e := range m.ledger {
		project(s.Cluster, e.member, e.bytes)
	}
	for _, mv := range m.pending.moves {
		mv.project(s.Cluster)
	}
	lasting := m.staysUneven(s.Cluster)
	s.measured = s.MeasuredSince(m.changedAt)
	switch {
	case len(m.listeners) > 0:
		s.Pace.BalanceRate = 0
		s.IgnoreAbsent = true
	case !s.Pace.Balance || !lasting:
		s.Tolerance = math.Inf(1)
	}
	return s, nil
}

// unevenGrace is how long the disks must differ before they are levelled. Uploads that pass through
// a member, and the rewriting of its packs, raise its disk use briefly.
const unevenGrace = 10 * time.Second

func (m *Mover) staysUneven(c placement.Cluster) bool {
	now := m.env.Now()
	switch {
	case !c.Uneven():
		m.unevenSince = time.Time{}
		return false
	case m.unevenSince.IsZero():
		m.unevenSince = now
		if m.changedAt.Before(now) { // uncollected garbage may make the disks seem uneven
			m.changedAt = now
		}
	}
	return now.Sub(m.unevenSince) > unevenGrace
}

// markLost marks the members that have not replied for too long. A new leader counts from its
// election.
func (m *Mover) markLost(s ClusterState) {
	now := m.env.Now()
	missing := make(map[peer.ID]time.Time)
	for i, member := range s.Members {
		if member.Presence == placement.Alive {
			continue
		}
		since, known := m.absentSince[member.ID]
		if !known {
			since = now
		}
		missing[member.ID] = since
		if s.LostAfter > 0 && now.Sub(since) > s.LostAfter {
			s.Members[i].Presence = placement.Lost
		}
	}
	m.absentSince = missing
}

// signature changes when the members or an operator's decisions do.
func (s ClusterState) signature() string {
	var b strings.Builder
	fmt.Fprint(&b, s.Rules.Default, s.Rules.Agreed, s.Rules.SetByOperator, s.Pace, len(s.NewIDs))
	for _, m := range s.Members {
		fmt.Fprint(&b, []any{string(m.ID), m.Tags, m.Presence == placement.Alive, m.Stores(),
			m.Draining, m.HasStuckPins, m.FreeSpace > 0})
	}
	return b.String()
}

// reportLag is how long a member may take until its reports include a change of holders.
const reportLag = time.Second

// ledger has the finished transfers that the members' reports may be missing. A member reports new
// blocks at once, but freed ones only when it has measured them.
type ledger []usageChange

type usageChange struct {
	member peer.ID
	bytes  int64 // negative if the member has freed space
	at     time.Time
}

func (l ledger) unreported(c placement.Cluster) ledger {
	return slices.DeleteFunc(l, func(e usageChange) bool {
		m, member := c.Member(e.member)
		known := m.ReportedAt
		if e.bytes < 0 {
			known = m.MeasuredAt
		}
		return !member || known.After(e.at.Add(reportLag))
	})
}

// with returns the ledger with a change of a member's use.
func (l ledger) with(member peer.ID, bytes int64, now time.Time) ledger {
	for i := len(l) - 1; i >= 0 && l[i].at.Equal(now); i-- {
		if l[i].member == member && l[i].bytes < 0 == (bytes < 0) {
			l[i].bytes += bytes
			return l
		}
	}
	return append(l, usageChange{member, bytes, now})
}

// project adds an expected change in bytes to a member's disk use.
func project(c placement.Cluster, id peer.ID, bytes int64) {
	i := slices.IndexFunc(c.Members, func(m placement.Member) bool { return m.ID == id })
	if i < 0 {
		return
	}
	m := &c.Members[i]
	if bytes > 0 {
		m.Reserved += uint64(bytes)
	} else {
		m.Used -= min(m.Used, uint64(-bytes))
	}
}
