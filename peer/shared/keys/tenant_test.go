package keys

import (
	"errors"
	"strings"
	"testing"

	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit/lone"
)

// Keys stay with their accounts when tenants are switched on and off.
func TestKeysOfTenants(t *testing.T) {
	k := newKeys(t, lone.Open(t, t.TempDir()))
	as := func(name string, apart bool) Keyring {
		ring, err := k.Open(authz.WithOwner(t.Context(),
			authz.Owner{Name: name, Confined: true, Tenant: apart}))
		if err != nil {
			t.Fatal(err)
		}
		return ring
	}
	early := put(t, as("oidc a", false), "site")
	late := put(t, as("oidc a/b", true), "site")
	put(t, as("oidc a", true), "b/site")
	wantNames(t, as("oidc a", true), "b/site", "site")
	wantNames(t, as("oidc a/b", true), "site")
	for name, want := range map[string]crypto.PrivKey{"oidc a": early, "oidc a/b": late} {
		for _, apart := range []bool{true, false} {
			if got, err := as(name, apart).Get("site"); err != nil || !got.Equals(want) {
				t.Errorf("%s, apart %t, gets another key: %v", name, apart, err)
			}
		}
	}
	if _, err := as("oidc a/b", true).Get("oidc a/self"); !errors.Is(err, keystore.ErrNoSuchKey) {
		t.Errorf("get the key of another tenant: %v", err)
	}
	if n, err := k.HandOverAll(authz.AsOperator(t.Context()), "oidc a/b",
		authz.Owner{}); n != 2 || err != nil {
		t.Errorf("handed over %d keys, %v, want 2", n, err)
	}
	wantNames(t, k.open(t), "oidc a/b/site", "oidc a/self", "self-2", "site", "site-2")
}

// An unreadable key is not a missing one: no other key takes its place, and nothing passes it over.
func TestUnreadableKeyIsNotAbsent(t *testing.T) {
	state := lone.Open(t, t.TempDir())
	k := newKeys(t, state)
	ctx := authz.WithOwner(t.Context(), authz.Owner{Name: "ann", Confined: true})
	ann := view{ctx, k}
	put(t, ann, "site")
	put(t, ann, "spare")
	if err := records.Commit(ctx, state,
		pinset.SetValueOp(keyPrefix+"ann/site", []byte("?"))); err != nil {
		t.Fatal(err)
	}
	for name, try := range map[string]func() error{
		"use it":                       func() error { _, err := ann.Get("site"); return err },
		"remove it":                    func() error { return ann.Delete("site") },
		"remove what may be its alias": func() error { return ann.Delete("spare") },
		"hand it over": func() error {
			_, err := k.HandOverAll(authz.AsOperator(t.Context()), "ann", authz.Owner{})
			return err
		},
	} {
		if err := try(); err == nil || !strings.Contains(err.Error(), "ann/site") {
			t.Errorf("%s: %v, want an error that names the key", name, err)
		}
	}
}
