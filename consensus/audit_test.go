package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// The first change of a request stores its entry in the audit log, in the same step. A refused
// change and later ones store none.
func TestActionIsStoredWithItsChange(t *testing.T) {
	tc := startCluster(t, 1, nil)
	c := tc.peers[0].Consensus
	ctx := authz.WithAction(authz.WithOwner(t.Context(), authz.Owner{Name: "user ann"}),
		&authz.Action{Source: authz.Source{Credential: "token 1", From: "10.0.0.7"}, What: "POST /deny"})
	authz.Describe(ctx, "deny %s", "x")
	entries := func() []pinset.Value {
		t.Helper()
		all, err := c.Values(t.Context(), AuditPrefix)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	refused, err := c.Commit(ctx, CommitOptions{Atomic: true},
		pinset.SetValueOp("deny/x", nil).IfRevision(7))
	if err != nil || len(refused.Errs) != 1 || !errors.Is(refused.Err(), ErrConflict) {
		t.Fatalf("a refused change: %v, %v", refused.Errs, err)
	}
	if all := entries(); len(all) != 0 {
		t.Fatalf("a refused change is in the audit log: %+v", all)
	}
	for range 2 {
		done, err := c.Commit(ctx, CommitOptions{Atomic: true}, pinset.SetValueOp("deny/x", nil),
			pinset.PinOp(pintest.Plain(1)))
		if err != nil || len(done.Errs) != 2 || done.Err() != nil {
			t.Fatalf("a change: %v, %v", done.Errs, err)
		}
	}
	all := entries()
	if len(all) != 1 {
		t.Fatalf("%d entries, want 1", len(all))
	}
	var e AuditRecord
	testkit.Must(t, json.Unmarshal(all[0].Data, &e))
	if e.Account != "user ann" || e.Credential != "token 1" || e.From != "10.0.0.7" ||
		e.What != "POST /deny" || e.Detail != "deny x" || e.Via != c.id.String() || e.At.IsZero() {
		t.Errorf("the entry is %+v", e)
	}
}

// Each row commits twice for Bob, with the rights of Ann.
func TestWhereActionsAreLogged(t *testing.T) {
	c := startCluster(t, 1, nil).peers[0].Consensus
	value := pinset.SetValueOp("deny/x", nil)
	same := func(ctx context.Context) context.Context { return ctx }
	for i, test := range []struct {
		name    string
		as      func(context.Context) context.Context
		pins    bool
		entries int
	}{
		{"a value", same, false, 1},
		{"a pin", same, true, 1},
		{"a frequent value", authz.AsFrequent, false, 1},
		{"a frequent pin", authz.AsFrequent, true, 0},
		{"a side effect", authz.AsSideEffect, true, 0},
	} {
		source := authz.Source{Credential: test.name, From: "10.0.0.7", Via: c.id}
		ctx := authz.WithAction(authz.WithActor(authz.AsOperator(t.Context()), "user bob"),
			&authz.Action{Source: source, What: "PUT"})
		authz.Describe(ctx, "put x")
		ctx = test.as(authz.WithOwner(ctx, authz.Owner{Name: "user ann"}))
		first := value
		if test.pins {
			first = pinset.PinOp(pintest.Plain(i))
		}
		for _, op := range []pinset.Op{first, value} {
			if done, err := c.Commit(ctx, CommitOptions{Atomic: true},
				op); err != nil || len(done.Errs) != 1 {
				t.Fatalf("%s: %v, %v", test.name, done.Errs, err)
			}
		}
		if got := entriesOf(t, c, "user bob", source); got != test.entries {
			t.Errorf("%s: %d entries name Bob, want %d", test.name, got, test.entries)
		}
		if !test.pins {
			continue
		}
		err := c.EventsBefore(ctx, time.Time{}, func(e pinset.Event) bool {
			described := e.Detail == "put x"
			if e.By != "user bob" || authz.DecodeSource(e.Source) != source || len(e.Accounts) > 0 ||
				described != authz.ActionOf(ctx).Frequent {
				t.Errorf("%s: the event is %+v", test.name, e)
			}
			return false
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// entriesOf counts the stored entries of an account and its credential.
func entriesOf(t *testing.T, c *Consensus, account string, source authz.Source) (n int) {
	t.Helper()
	all, err := c.Values(t.Context(), AuditPrefix)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range all {
		var r AuditRecord
		testkit.Must(t, json.Unmarshal(v.Data, &r))
		if r.Account == account && r.Credential == source.Credential {
			n++
		}
	}
	return n
}
