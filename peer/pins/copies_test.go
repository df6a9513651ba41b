package pins

import (
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// After a hand-over the receiver's claim follows the default only if both claims did.
func TestHandOverKeepsOwnCopies(t *testing.T) {
	type stored struct {
		origin pinset.Copies
		copies int // 0: there is no claim
	}
	follower, oldFollower := stored{pinset.DefaultCopies, -1}, stored{pinset.UnknownCopies, -1}
	cases := []struct {
		given, kept stored
		follows     bool
	}{
		{follower, stored{}, true}, {oldFollower, stored{}, true}, {oldFollower, follower, true},
		{stored{pinset.OwnCopies, -1}, stored{}, false}, {stored{pinset.OwnCopies, 3}, follower, false},
		{stored{pinset.UnknownCopies, 3}, follower, false},
		{follower, stored{pinset.UnknownCopies, 3}, false},
	}
	r, ctx := start(t), authz.AsOperator(t.Context())
	for i, c := range cases {
		entry := pinset.Entry{Cid: pintest.Cid(i)}
		for owner, s := range map[string]stored{"ann": c.given, "bob": c.kept} {
			claim := pinset.Claim{Owner: owner, Pin: pintest.Plain(i), Copies: s.origin}
			replication.Copies{Min: s.copies, Max: s.copies}.SetIn(&claim.Pin.PinOptions)
			if s.copies != 0 {
				entry = entry.With(claim)
			}
		}
		if err := records.Commit(ctx, r.o.Consensus, entry.Op()); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := r.Accounts.HandOver(ctx, "ann", authz.Owner{Name: "bob"}); err != nil {
		t.Fatal(err)
	}
	for i, c := range cases {
		low, _, err := r.RequestedCopies(ctx, pintest.Cid(i))
		if err != nil || (low == 0) != c.follows {
			t.Errorf("%+v: the claim asks for %d copies, %v", c, low, err)
		}
	}
}
