package denylist

import (
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// rulePrefix begins the keys of the rules among the replicated values. The rule's ID follows.
const rulePrefix = space.Deny + "/rule/"

// record is the stored form of a rule.
type record struct {
	Rule   string    `json:"rule"` // canonical
	Status int       `json:"status,omitempty"`
	Reason string    `json:"reason,omitempty"`
	By     string    `json:"by"`
	At     time.Time `json:"at"`
}

func ruleTable(s records.State) records.Table[record] {
	return records.NewTable[record](s, rulePrefix)
}

func recordOf(r api.DenyRule) record {
	return record{Rule: r.Rule, Status: r.Status, Reason: r.Reason, By: r.By, At: r.At}
}

func (r record) public() api.DenyRule {
	return api.DenyRule{Rule: r.Rule, Status: r.Status, Reason: r.Reason, By: r.By, At: r.At}
}
