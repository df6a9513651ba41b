package pinset

import (
	"slices"
	"testing"

	"github.com/underlay/underlay/test/testkit/pintest"
)

// A stored event names its source, and the accounts whose claims it has changed.
func TestShares(t *testing.T) {
	m, e := testMachine(t, t.TempDir()), Entry{Cid: pintest.Cid(1)}
	claim := func(owner, account, name string) Claim {
		pin := pintest.Plain(1)
		pin.Name = name
		return Claim{Owner: owner, Account: account, Pin: pin}
	}
	ann, bob := claim("ann", "", "hers"), claim("request 1", "bob", "his")
	for i, step := range []struct {
		entry Entry
		want  []AccountChange
	}{
		{e.With(ann), []AccountChange{{"ann", "hers", false}}},
		{e.With(ann).With(bob), []AccountChange{{"bob", "his", false}}},
		{e.With(bob), []AccountChange{{"ann", "", true}}},
		{e, []AccountChange{{"bob", "", true}}},
	} {
		index := uint64(i + 1)
		entry := command(t, index, 1, index, SetValueOp(ByKey, []byte("root")),
			SetValueOp(ByKey, []byte("source")), step.entry.Op().IfRevision(index-1))
		m.Apply(entry)
		got := m.RecentEvents(1)[0]
		if got.By != "root" || got.Source != "source" || !slices.Equal(got.Accounts, step.want) {
			t.Errorf("step %d has the event %+v, want the shares %+v", i, got, step.want)
		}
		if frees := len(step.entry.Claims) == 0; IsUrgentEntry(entry.Data) != frees {
			t.Errorf("step %d is allowed on a full disk: %t", i, !frees)
		}
	}
}
