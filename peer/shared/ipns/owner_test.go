package ipns

import (
	"context"
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/shared/keys"
)

// as returns a context for a confined user.
func as(ctx context.Context, name string) context.Context {
	return authz.WithOwner(ctx, authz.Owner{Name: "user " + name, Confined: true})
}

// A name belongs to the user who made its key, or else to its first publisher. Names of an earlier
// version have no owner and are the operator's.
func TestNamesHaveOwners(t *testing.T) {
	s := newState(t)
	n := newNames(t, s)
	made := func(ctx context.Context, name string) crypto.PrivKey {
		ring, err := s.keys.Open(ctx)
		if err != nil {
			t.Fatal(err)
		}
		key, _ := newKey(t)
		if err := ring.Put(name, key); err != nil {
			t.Fatal(err)
		}
		return key
	}
	ann, bob, admin := as(authz.AsOperator(t.Context()), "ann"),
		as(authz.AsOperator(t.Context()), "bob"), authz.AsOperator(t.Context())
	first, _ := newKey(t)
	old, oldName := newKey(t)
	if err := n.Node().Namesys.Publish(admin, old, newPath(t, "old")); err != nil {
		t.Fatal(err)
	}
	oldID, err := s.Values(admin, "name-owner/")
	if err != nil || len(oldID) != 1 {
		t.Fatalf("%v, %v", oldID, err)
	}
	// An earlier version leaves no such record.
	if err := records.Commit(admin, s, pinset.DelValueOp(oldID[0].Key)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		what string
		key  crypto.PrivKey
		may  map[string]context.Context
		not  map[string]context.Context
	}{
		{"a key of the cluster", made(admin, "site"), map[string]context.Context{"admin": admin},
			map[string]context.Context{"ann": ann, "bob": bob}},
		{"a key of ann", made(ann, "blog"), map[string]context.Context{"ann": ann, "admin": admin},
			map[string]context.Context{"bob": bob}},
		{"what ann has published first", first, map[string]context.Context{"ann": ann},
			map[string]context.Context{"bob": bob}},
		{"a name of an earlier version", old, map[string]context.Context{"admin": admin},
			map[string]context.Context{"ann": ann, "bob": bob}},
	} {
		for who, ctx := range c.may {
			if err := n.Node().Namesys.Publish(ctx, c.key, newPath(t, who)); err != nil {
				t.Errorf("%s publishes %s: %v", who, c.what, err)
			}
		}
		for who, ctx := range c.not {
			if err := n.Node().Namesys.Publish(ctx, c.key, newPath(t, who)); !errors.As(err,
				new(*keys.NotOwnerError)) {
				t.Errorf("%s publishes %s: %v", who, c.what, err)
			}
		}
	}
	if got := sequence(t, s.record(t, oldName)); got != 1 {
		t.Errorf("the old name was published %d times since", got)
	}
}
