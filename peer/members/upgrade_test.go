package members

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
)

// A member is upgraded if its hello or its record says so, and neither contradicts.
func TestUpgradeProgress(t *testing.T) {
	const self, other = peer.ID("a"), peer.ID("b")
	first, later := time.Unix(1000, 0), time.Unix(2000, 0)
	oldHello, oldRecord := &Hello{Capability: capability.Previous},
		member{Capability: capability.Previous}
	newHello := &Hello{Capability: capability.Current}
	newRecord := member{Capability: capability.Current, Upgraded: later}
	for name, c := range map[string]struct {
		hello              *Hello
		record             member
		rejected, outdated bool
		last               time.Time
	}{
		"upgraded":             {hello: newHello, record: newRecord, last: later},
		"upgraded and down":    {record: newRecord, last: later},
		"without a record":     {hello: newHello},
		"just upgraded":        {hello: newHello, record: oldRecord, outdated: true},
		"just rolled back":     {hello: oldHello, record: newRecord, outdated: true},
		"rolled back to 0.4":   {hello: newHello, record: newRecord, rejected: true, outdated: true},
		"not upgraded":         {hello: oldHello, record: oldRecord, outdated: true},
		"not upgraded, down":   {record: oldRecord, outdated: true},
		"never heard from yet": {outdated: true},
	} {
		var r Contacts
		if c.hello != nil {
			r.storeHello(other, *c.hello)
		}
		if c.rejected {
			r.storeRejection(other, "process", errRelease)
		}
		outdated, last := r.upgradeProgress(self, []peer.ID{self, other}, map[peer.ID]member{
			self: {Capability: capability.Current, Upgraded: first}, other: c.record})
		if (len(outdated) > 0) != c.outdated || !last.Equal(c.last) {
			t.Errorf("%s: outdated %q, last upgrade at %s", name, outdated, last)
		}
	}
}

func TestFullDiskPostponesARepairOnlyOnce(t *testing.T) {
	m := &Membership{o: &Options{Logger: slog.New(slog.DiscardHandler),
		RepairOldData: func(context.Context) error { return consensus.ErrDiskFull }}}
	if err := m.repairOldData(t.Context(), capability.Previous); err != nil {
		t.Errorf("the previous upgrade cannot finish: %v", err)
	}
	if m.repairOldData(t.Context(), capability.Current) == nil {
		t.Error("the current upgrade can finish without the repair")
	}
}
