package events

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// This file reads the cluster's audit log: each sign-in and change, with its account, its client
// address and the peer that received it.
//
// The package consensus commits each entry together with its change (consensus.Action). Pin changes
// are frequent, so their entries reuse the events that every peer already stores. All other entries
// are replicated values. Both kinds are ordered by log position, independent of clocks.

const (
	// kept is the number of entries to retain. The oldest are deleted once the excess passes slack.
	kept  = 10_000
	slack = 500
)

// AuditLog is the audit log. Any goroutine may use it.
type AuditLog struct {
	state *consensus.Consensus
	table records.Table[wire.AuditEntry]
}

// NewAuditLog returns the audit log stored in s.
func NewAuditLog(s *consensus.Consensus) *AuditLog {
	return &AuditLog{s, records.NewTable[wire.AuditEntry](s, consensus.AuditPrefix)}
}

// idForm is the format of an ID's prefix: a log position.
const idForm = "%016x-%08x"

// Entries returns the entries that a query selects, oldest first.
func (l *AuditLog) Entries(ctx context.Context, q wire.AuditQuery) ([]wire.AuditEntry, error) {
	var after pinset.Position
	if q.Since != "" && q.Since != "0" {
		if _, err := fmt.Sscanf(q.Since, idForm, &after.Index, &after.Count); err != nil {
			return nil, fmt.Errorf("%w: since: %q is not the ID of an entry", consensus.ErrInvalid, q.Since)
		}
	}
	if err := l.state.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read the audit log: %w", err)
	}
	// Cut both sources off at the same log index, or a paging client could miss entries.
	end := fmt.Sprintf(idForm, l.state.Applied()+1, 0)
	stored, err := l.stored(ctx)
	var all []wire.AuditEntry
	if err == nil && !q.NoPins {
		all, err = l.pins(ctx, q, after)
	}
	if err != nil {
		return nil, fmt.Errorf("read the audit log: %w", err)
	}
	for _, r := range stored {
		r.Value.ID = fmt.Sprintf(idForm+"-%s", r.Revision, 0, r.ID)
		all = append(all, r.Value)
	}
	all = slices.DeleteFunc(all, func(e wire.AuditEntry) bool {
		return e.ID <= q.Since || e.ID >= end
	})
	slices.SortFunc(all, func(a, b wire.AuditEntry) int { return cmp.Compare(a.ID, b.ID) })
	if q.Since == "" {
		return all[max(0, len(all)-q.Limit):], nil
	}
	return all[:min(len(all), q.Limit)], nil
}

// stored returns the entries that are replicated values. An unreadable one keeps its place in the
// log, so that readers see the gap.
func (l *AuditLog) stored(ctx context.Context) ([]records.Record[wire.AuditEntry], error) {
	var gaps []records.Record[wire.AuditEntry]
	all, err := l.table.Readable(consensus.WithStale(ctx), func(u records.Unreadable) {
		gaps = append(gaps, records.Record[wire.AuditEntry]{ID: u.ID, Revision: u.Revision,
			Value: wire.AuditEntry{What: "unreadable entry: " + u.Err.Error()}})
	})
	return append(all, gaps...), err
}

// pins returns enough pin changes to satisfy a query. It omits the cluster's own changes.
func (l *AuditLog) pins(ctx context.Context, q wire.AuditQuery,
	after pinset.Position) (found []wire.AuditEntry, err error) {
	add := func(e pinset.Event) bool {
		if e.Source != "" || e.By != "" && e.By != consensus.ByCluster {
			found = append(found, entryOf(e))
		}
		return len(found) < q.Limit
	}
	if q.Since == "" {
		err = l.state.EventsBefore(ctx, time.Time{}, add)
		return found, err
	}
	for {
		events, err := l.state.EventsAfter(ctx, after, slack)
		if err != nil || len(events) == 0 {
			return found, err
		}
		for _, e := range events {
			if after = e.At; !add(e) {
				return found, nil
			}
		}
	}
}

func entryOf(e pinset.Event) wire.AuditEntry {
	what := "pin "
	own, _ := consensus.Owner{Name: e.By, Confined: true, Apart: true}.Event(e)
	if own.Kind == pinset.OpUnpin { // even if others keep the pin
		what = "unpin "
	}
	s := consensus.DecodeSource(e.Source)
	return wire.AuditEntry{ID: fmt.Sprintf(idForm, e.At.Index, e.At.Count), At: e.Time, Account: e.By,
		Credential: s.Credential, From: s.From, Via: s.Via.String(), What: what + e.Cid.String()}
}

// Trimming returns the duty that deletes old entries.
func (l *AuditLog) Trimming() duty.Duty {
	return duty.Duty{Name: "trim the audit log", Every: time.Minute, Space: space.Audit, Do: l.trim}
}

// trim decodes no entry, so unreadable ones age out like the others.
func (l *AuditLog) trim(ctx context.Context) (more bool, err error) {
	all, err := l.state.Values(consensus.WithStale(ctx), l.table.Prefix)
	if err != nil || len(all) <= kept+slack {
		return false, err
	}
	var ops []pinset.Op
	for _, v := range all[:len(all)-kept] {
		ops = append(ops, pinset.DelValueOp(v.Key).IfRevision(v.Revision))
	}
	_, err = l.table.State.Commit(ctx, ops...)
	return false, err
}
