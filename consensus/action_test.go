package consensus

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
)

// The first change of a request stores its entry in the audit log, in the same step. A refused
// change and later ones store none.
func TestActionIsStoredWithItsChange(t *testing.T) {
	tc := startCluster(t, 1, nil)
	c := tc.peers[0].Consensus
	ctx := WithAction(WithOwner(t.Context(), Owner{Name: "user ann"}),
		&Action{Source: Source{Credential: "token 1", From: "10.0.0.7"}, What: "POST /deny"})
	Describe(ctx, "deny %s", "x")
	entries := func() []pinset.Value {
		t.Helper()
		all, err := c.Values(t.Context(), AuditPrefix)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	refused, err := c.CommitAtomic(ctx, pinset.SetValueOp("deny/x", nil).IfRevision(7))
	if err != nil || len(refused.Errs) != 1 || !errors.Is(refused.Err(), ErrConflict) {
		t.Fatalf("a refused change: %v, %v", refused.Errs, err)
	}
	if all := entries(); len(all) != 0 {
		t.Fatalf("a refused change is in the audit log: %+v", all)
	}
	for range 2 {
		done, err := c.CommitAtomic(ctx, pinset.SetValueOp("deny/x", nil), pinset.PinOp(plainPin(1)))
		if err != nil || len(done.Errs) != 2 || done.Err() != nil {
			t.Fatalf("a change: %v, %v", done.Errs, err)
		}
	}
	all := entries()
	if len(all) != 1 {
		t.Fatalf("%d entries, want 1", len(all))
	}
	var e auditEntry
	if err := json.Unmarshal(all[0].Data, &e); err != nil {
		t.Fatal(err)
	}
	if e.Account != "user ann" || e.Credential != "token 1" || e.From != "10.0.0.7" ||
		e.What != "POST /deny" || e.Detail != "deny x" || e.Via != c.id || e.At.IsZero() {
		t.Errorf("the entry is %+v", e)
	}
}
