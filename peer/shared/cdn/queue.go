package cdn

import (
	"slices"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// The queue has a key prefix for each kind of entry. Leaders of earlier releases look for them
// there. Those of rules are flushed and saved in backups together with the rules.
const (
	rulePrefix = space.Deny + "/purge/"
	namePrefix = space.Purge + "/"
)

// entry is the stored record of one pending purge.
type entry interface {
	// addTo adds the entry to a call of the hook.
	addTo(*message)
}

// ruleEntry is the entry for a deny rule.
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

// QueueRule returns the operations that queue the purge of a canonical rule. They replace a pending
// purge with the same ID. There are none for a hashed rule, whose paths are unknown.
func QueueRule(id string, r wire.DenyRule) []pinset.Op {
	if len(pathsOf(r.Rule)) == 0 {
		return nil
	}
	e := ruleEntry{Rule: r.Rule, Status: r.Status, Reason: r.Reason, By: r.By, At: r.At}
	return []pinset.Op{ruleEntries(nil).Put(id, e)}
}

func (e ruleEntry) addTo(m *message) {
	m.Paths = append(m.Paths, pathsOf(e.Rule)...)
	m.Rules = append(m.Rules,
		wire.DenyRule{Rule: e.Rule, Status: e.Status, Reason: e.Reason, By: e.By, At: e.At})
}

// nameEntry is the entry for a change of a published name.
type nameEntry struct {
	Paths []string `json:"paths"`
	Hosts []string `json:"hosts"`
}

func nameEntries(s records.State) records.Table[nameEntry] {
	return records.NewTable[nameEntry](s, namePrefix)
}

// QueueName returns the operation that queues the purge of a name's content paths and whole hosts.
// Each change needs its own ID. Callers queue nothing without a CDN, because a leader of an earlier
// release would then keep the entries forever.
func QueueName(id string, paths, hosts []string) pinset.Op {
	return nameEntries(nil).Put(id, nameEntry{Paths: paths, Hosts: hosts})
}

func (e nameEntry) addTo(m *message) {
	m.Paths = union(m.Paths, e.Paths)
	m.Hosts = union(m.Hosts, e.Hosts)
}

// union returns the texts of both lists, sorted and without duplicates.
func union(a, b []string) []string {
	all := append(a, b...)
	slices.Sort(all)
	return slices.Compact(all)
}
