package events

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// This file reads the cluster's audit log: each sign-in and change, with its account, its client
// address and the peer that received it.
//
// The package consensus commits each entry together with its change (authz.Action). Pin changes
// are frequent, so their entries reuse the events that every peer already stores. All other entries
// are replicated values. Both kinds are ordered by log position, independent of clocks.

const (
	// maxEntries limits the stored entries, separately for frequent actions and for all others. The
	// oldest are deleted once the excess passes slack.
	maxEntries = 10_000
	slack      = 500
)

// AuditLog is the audit log. Any goroutine may use it.
type AuditLog struct {
	state *consensus.Consensus
	table records.Table[consensus.AuditRecord]
}

// NewAuditLog returns the audit log stored in s.
func NewAuditLog(s *consensus.Consensus) *AuditLog {
	return &AuditLog{s, records.NewTable[consensus.AuditRecord](s, consensus.AuditPrefix)}
}

// idFormat is the format of an ID's prefix: a log position.
const idFormat = "%016x-%08x"

// Entries returns the entries that a query selects, oldest first.
func (l *AuditLog) Entries(ctx context.Context, q api.AuditQuery) ([]api.AuditEntry, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, fmt.Errorf("read the audit log: %w", err)
	}
	var after pinset.Position
	if q.Since != "" && q.Since != "0" {
		if _, err := fmt.Sscanf(q.Since, idFormat, &after.Index, &after.Count); err != nil {
			return nil, fmt.Errorf("%w: since: %q is not the ID of an entry", consensus.ErrInvalid, q.Since)
		}
	}
	if err := l.state.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("read the audit log: %w", err)
	}
	// Cut both sources off at the same log index, or a paging client could miss entries.
	end := fmt.Sprintf(idFormat, l.state.Applied()+1, 0)
	all, err := l.storedEntries(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("read the audit log: %w", err)
	}
	if !q.NoPins {
		ofPins, err := l.pinEntries(ctx, q, after)
		if err != nil {
			return nil, fmt.Errorf("read the pin changes for the audit log: %w", err)
		}
		all = append(all, ofPins...)
	}
	all = slices.DeleteFunc(all, func(e api.AuditEntry) bool {
		return e.ID <= q.Since || e.ID >= end
	})
	slices.SortFunc(all, func(a, b api.AuditEntry) int { return cmp.Compare(a.ID, b.ID) })
	if q.Since == "" {
		return all[max(0, len(all)-q.Limit):], nil
	}
	return all[:min(len(all), q.Limit)], nil
}

// storedEntries returns the entries that are replicated values. An unreadable one keeps its place
// in the log, so that readers see the gap.
func (l *AuditLog) storedEntries(ctx context.Context, q api.AuditQuery) ([]api.AuditEntry, error) {
	var entries []api.AuditEntry
	add := func(id string, revision uint64, r consensus.AuditRecord) {
		if q.NoPins && isFrequent(id) {
			return
		}
		from, client := authz.SplitFrom(r.From)
		entries = append(entries, api.AuditEntry{ID: fmt.Sprintf(idFormat+"-%s", revision, 0, id),
			At: r.At, Account: r.Account, Credential: r.Credential, From: from, Client: client,
			Via: r.Via, What: r.What, Detail: r.Detail})
	}
	readable, err := l.table.Readable(consensus.WithStale(ctx), func(u records.UnreadableRecord) {
		add(u.ID, u.Revision, consensus.AuditRecord{What: "unreadable entry: " + u.Err.Error()})
	})
	if err != nil {
		return nil, err
	}
	for _, r := range readable {
		add(r.ID, r.Revision, r.Value)
	}
	return entries, nil
}

func isFrequent(key string) bool { return strings.HasSuffix(key, consensus.FrequentSuffix) }

// pinEntries returns enough pin changes to satisfy a query. It omits the cluster's own changes.
func (l *AuditLog) pinEntries(ctx context.Context, q api.AuditQuery,
	after pinset.Position) (found []api.AuditEntry, err error) {
	add := func(e pinset.Event) bool {
		if !e.Folded && (e.Source != "" || e.By != "" && e.By != authz.ByCluster) {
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
			after = e.At
			if !add(e) {
				return found, nil
			}
		}
	}
}

func entryOf(e pinset.Event) api.AuditEntry {
	what := "pin "
	if unpins(e) {
		what = "unpin "
	}
	s := authz.DecodeSource(e.Source)
	from, client := authz.SplitFrom(s.From)
	return api.AuditEntry{ID: fmt.Sprintf(idFormat, e.At.Index, e.At.Count), At: e.Time, Account: e.By,
		Credential: s.Credential, From: from, Client: client, Via: s.Via.String(),
		What: what + e.Cid.String(), Detail: e.Detail}
}

// unpins reports whether an event ends the claims of an account, even if others keep the pin. It
// does not count a hand-over to a third account.
func unpins(e pinset.Event) bool {
	var gone, received bool
	for _, s := range e.Accounts {
		gone = gone || s.Gone
		received = received || !s.Gone && s.Account != e.By // the actor always has its share
	}
	return e.Kind == pinset.OpUnpin || gone && !received
}

// TrimTask returns the leader task that deletes old entries.
func (l *AuditLog) TrimTask() leadertask.Task {
	return leadertask.Task{Name: "trim the audit log", Every: time.Minute,
		Spaces: []string{space.Audit}, Do: l.trim}
}

// trim deletes the oldest entries. It decodes none, so unreadable ones age out too.
func (l *AuditLog) trim(ctx context.Context) (more bool, err error) {
	all, err := l.state.Values(consensus.WithStale(ctx), l.table.Prefix)
	if err != nil {
		return false, err
	}
	for ops := range slices.Chunk(trimOps(all), slack) {
		if _, err := l.state.Commit(ctx, consensus.CommitOptions{}, ops...); err != nil {
			return false, err
		}
	}
	return false, nil
}

// trimOps returns the operations that delete the oldest of the stored entries, which are in the
// order of their keys.
func trimOps(all []pinset.Value) (ops []pinset.Op) {
	var frequent, others []pinset.Value
	for _, v := range all {
		if isFrequent(v.Key) {
			frequent = append(frequent, v)
		} else {
			others = append(others, v)
		}
	}
	for _, entries := range [][]pinset.Value{frequent, others} {
		if len(entries) <= maxEntries+slack {
			continue
		}
		for _, v := range entries[:len(entries)-maxEntries] {
			ops = append(ops, pinset.DelValueOp(v.Key).IfRevision(v.Revision))
		}
	}
	return ops
}
