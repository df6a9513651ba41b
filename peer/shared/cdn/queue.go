package cdn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/cachetag"
)

// The queue has a key prefix for each kind of entry. Entries in the space of the rules
// are flushed and saved in backups together with them.
const (
	rulePrefix  = space.Deny + "/purge/"
	stalePrefix = space.Deny + "/stale/"
	namePrefix  = space.Purge + "/"
)

// ruleDelay is the time between a rule's commit and its purge. A peer that applies the rule later
// purges again, see DenylistPurges.Applied. Names need no delay, because each peer asks the leader
// before it resolves one.
const ruleDelay = time.Second

// entry is the stored record of one pending purge.
type entry interface {
	// addTo adds the entry to a call of the hook, without its tags.
	addTo(*message)
	// tags returns the cache tags to purge. They follow from the fields that all releases store.
	tags() []string
}

// ruleEntry is the entry for a new deny rule.
type ruleEntry struct {
	Rule   string    `json:"rule"`
	Status int       `json:"status,omitempty"`
	Reason string    `json:"reason,omitempty"`
	By     string    `json:"by"`
	At     time.Time `json:"at"`
}

func ruleEntries(s records.State) records.Table[ruleEntry] {
	return records.NewTable[ruleEntry](s, rulePrefix)
}

// QueueRule returns the operation that queues the purge of a canonical rule. It replaces a pending
// purge with the same ID.
func QueueRule(id string, r api.DenyRule) pinset.Op {
	e := ruleEntry{Rule: r.Rule, Status: r.Status, Reason: r.Reason, By: r.By, At: r.At}
	return ruleEntries(nil).Put(id, e)
}

func (e ruleEntry) addTo(m *message) {
	m.Paths = append(m.Paths, pathsOf(e.Rule)...)
	m.Rules = append(m.Rules,
		api.DenyRule{Rule: e.Rule, Status: e.Status, Reason: e.Reason, By: e.By, At: e.At})
}

func (e ruleEntry) tags() []string { return cachetag.OfRule(e.Rule) }

// staleEntry is the entry for a removed rule, or for a change of a denylist.
type staleEntry struct {
	Paths []string `json:"paths,omitempty"`
	Tags  []string `json:"tags"`
}

func staleEntries(s records.State) records.Table[staleEntry] {
	return records.NewTable[staleEntry](s, stalePrefix)
}

// QueueRemoval is QueueRule for a rule that is removed. A CDN may have kept its refusals, and the
// archives without its content.
func QueueRemoval(id, rule string) pinset.Op {
	return staleEntries(nil).Put(id, staleEntry{Paths: pathsOf(rule), Tags: cachetag.OfRule(rule)})
}

func (e staleEntry) addTo(m *message) { m.Paths = union(m.Paths, e.Paths) }

func (e staleEntry) tags() []string { return e.Tags }

// nameEntry is the entry for a change of a published name.
type nameEntry struct {
	Paths []string `json:"paths"`
	Hosts []string `json:"hosts"`
}

func nameEntries(s records.State) records.Table[nameEntry] {
	return records.NewTable[nameEntry](s, namePrefix)
}

// QueueName returns the operation that queues the purge of a name's content paths and whole hosts.
// Each change needs its own ID. Callers queue nothing without a CDN.
func QueueName(id string, paths, hosts []string) pinset.Op {
	return nameEntries(nil).Put(id, nameEntry{Paths: paths, Hosts: hosts})
}

func (e nameEntry) addTo(m *message) {
	m.Paths = union(m.Paths, e.Paths)
	m.Hosts = union(m.Hosts, e.Hosts)
}

func (e nameEntry) tags() (tags []string) {
	for _, address := range slices.Concat(e.Paths, e.Hosts) {
		tags = append(tags, cachetag.OfName(strings.TrimPrefix(address, "/ipns/")))
	}
	return union(tags, nil)
}

// union returns the texts of both lists, sorted and without duplicates.
func union(a, b []string) []string {
	all := append(a, b...)
	slices.Sort(all)
	return slices.Compact(all)
}

type entryVersion struct {
	prefix, id string
	revision   uint64
}

// pendingPurge is a queued purge, with the leader's progress on it.
type pendingPurge struct {
	entry
	entryVersion
	deletion pinset.Op
	seen     time.Time
	delay    time.Duration

	confirmedBy []string // names of targets; guarded by Purger.mu
	purgedTags  int      // the number of its tags that Cloudflare has confirmed; only zone uses it
}

// readQueue returns the readable entries, those of rules first. The others stay for a leader of a
// later release.
func readQueue(ctx context.Context,
	s records.State) (all []*pendingPurge, unreadable []error, _ error) {
	skip := func(u records.UnreadableRecord) { unreadable = append(unreadable, u.Err) }
	rules, rulesErr := read(ctx, ruleEntries(s), ruleDelay, skip)
	stale, staleErr := read(ctx, staleEntries(s), ruleDelay, skip)
	names, namesErr := read(ctx, nameEntries(s), 0, skip)
	return slices.Concat(rules, stale, names), unreadable, errors.Join(rulesErr, staleErr, namesErr)
}

func read[E entry](ctx context.Context, t records.Table[E], delay time.Duration,
	skip func(records.UnreadableRecord)) (all []*pendingPurge, err error) {
	found, err := t.Readable(ctx, skip)
	for _, r := range found {
		all = append(all, &pendingPurge{entry: r.Value,
			entryVersion: entryVersion{t.Prefix, r.ID, r.Revision},
			deletion:     t.Delete(r), seen: time.Now(), delay: delay})
	}
	// The oldest entries go first, so that a stream of new ones cannot keep them waiting.
	slices.SortStableFunc(all, func(a, b *pendingPurge) int {
		return cmp.Compare(a.revision, b.revision)
	})
	return all, err
}
