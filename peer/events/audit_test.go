package events

import (
	"fmt"
	"slices"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

func TestFrequentEntriesDisplaceNoOthers(t *testing.T) {
	all := []pinset.Value{{Key: consensus.AuditPrefix + "0-the oldest"}}
	for i := range maxEntries + slack + 1 {
		key := fmt.Sprintf("%s1%05d%s", consensus.AuditPrefix, i, consensus.FrequentSuffix)
		all = append(all, pinset.Value{Key: key})
	}
	if ops := trimOps(all[:len(all)-1]); len(ops) != 0 {
		t.Errorf("%d entries expire within the slack", len(ops))
	}
	oldestFrequent := all[1 : slack+2]
	deletes := func(op pinset.Op, v pinset.Value) bool { return op.Value.Key == v.Key }
	if ops := trimOps(all); !slices.EqualFunc(ops, oldestFrequent, deletes) {
		t.Errorf("%d entries expire, want the %d oldest frequent ones", len(ops), len(oldestFrequent))
	}
}

func TestEventsThatUnpin(t *testing.T) {
	annLeaves := pinset.AccountChange{Account: "ann", Gone: true}
	for name, test := range map[string]struct {
		by     string
		shares []pinset.AccountChange
		want   bool
	}{
		"a new claim":                  {"ann", []pinset.AccountChange{{Account: "ann"}}, false},
		"the owner leaves":             {"ann", []pinset.AccountChange{annLeaves}, true},
		"another removes the claim":    {"bob", []pinset.AccountChange{annLeaves}, true},
		"another, who keeps the pin":   {"bob", []pinset.AccountChange{annLeaves, {Account: "bob"}}, true},
		"a hand-over to a third party": {"root", []pinset.AccountChange{annLeaves, {Account: "bob"}}, false},
	} {
		e := pinset.Event{Kind: pinset.OpPin, By: test.by, Accounts: test.shares}
		if got := unpins(e); got != test.want {
			t.Errorf("%s: unpins is %t", name, got)
		}
	}
}
