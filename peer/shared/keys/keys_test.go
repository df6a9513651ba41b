package keys

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

func newKeys(t testing.TB, values records.State) *Keys {
	t.Helper()
	sealer, err := seal.New(bytes.Repeat([]byte{7}, 32))
	testkit.Must(t, err)
	return New(values, sealer)
}

func (k *Keys) open(t testing.TB) Keyring {
	t.Helper()
	ring, err := k.Open(authz.AsOperator(t.Context()))
	testkit.Must(t, err)
	return ring
}

func put(t testing.TB, ks keystore.Keystore, name string) crypto.PrivKey {
	t.Helper()
	key := testkit.Key(t)
	if err := ks.Put(name, key); err != nil {
		t.Fatalf("put %s: %v", name, err)
	}
	return key
}

func wantNames(t testing.TB, ks keystore.Keystore, want ...string) {
	t.Helper()
	names, err := ks.List()
	if err != nil || !slices.Equal(names, want) {
		t.Errorf("the keystore has %v, %v, want %v", names, err, want)
	}
}

// The keystore fulfils kubo's interface. Kubo compares error values, so they must be identical.
func TestKeystore(t *testing.T) {
	ks := newKeys(t, lone.Open(t, t.TempDir())).open(t)
	key := put(t, ks, "b")
	put(t, ks, "a/b ü")
	if err := ks.Put("b", testkit.Key(t)); err != keystore.ErrKeyExists { // kubo compares with ==
		t.Errorf("put twice: %v", err)
	}
	if got, err := ks.Get("b"); err != nil || !got.Equals(key) {
		t.Errorf("get: %v", err)
	}
	if _, err := ks.Get("c"); err != keystore.ErrNoSuchKey { // as above
		t.Errorf("get what is absent: %v", err)
	}
	for name, want := range map[string]bool{"b": true, "c": false} {
		if has, err := ks.Has(name); err != nil || has != want {
			t.Errorf("has %s: %v, %v", name, has, err)
		}
	}
	wantNames(t, ks, "a/b ü", "b")
	if err := ks.Delete("b"); err != nil {
		t.Errorf("delete: %v", err)
	}
	if err := ks.Delete("b"); !errors.Is(err, keystore.ErrNoSuchKey) {
		t.Errorf("delete twice: %v", err)
	}
	if err := ks.Put(strings.Repeat("n", pinset.MaxKeyBytes), key); !errors.Is(err,
		consensus.ErrInvalid) {
		t.Errorf("put under too long a name: %v", err)
	}
	if err := errors.Join(ks.Put("", key), ks.Delete("")); err == nil {
		t.Error("a key has no name")
	}
}

// Concurrent first requests on several peers make only one key called self.
func TestSelfIsMadeOnce(t *testing.T) {
	values := lone.Open(t, t.TempDir())
	selves := make([]crypto.PrivKey, 8)
	var asking sync.WaitGroup
	for i := range selves {
		asking.Go(func() {
			ring, err := newKeys(t, values).Open(authz.AsOperator(t.Context()))
			if err != nil {
				t.Error(err)
			}
			selves[i] = ring.Self
		})
	}
	asking.Wait()
	for _, self := range selves[1:] {
		if !self.Equals(selves[0]) {
			t.Fatal("there are two keys called self")
		}
	}
	wantNames(t, newKeys(t, values).open(t))
}

// rename does the steps of kubo's command.
func rename(ks keystore.Keystore, from, to string, force bool) error {
	key, err := ks.Get(from)
	if err != nil {
		return err
	}
	if force {
		if has, err := ks.Has(to); err != nil {
			return err
		} else if has {
			if err := ks.Delete(to); err != nil {
				return err
			}
		}
	}
	if err := ks.Put(to, key); err != nil {
		return err
	}
	return ks.Delete(from)
}

func TestRename(t *testing.T) {
	keys := newKeys(t, lone.Open(t, t.TempDir()))
	a := put(t, keys.open(t), "a")
	put(t, keys.open(t), "b")
	// Kubo compares with ==.
	if err := rename(keys.open(t).ForRename(), "a", "b", false); err != keystore.ErrKeyExists {
		t.Errorf("over another: %v", err)
	}
	wantNames(t, keys.open(t), "a", "b")
	if err := rename(keys.open(t).ForRename(), "a", "b", true); err != nil {
		t.Errorf("over another by force: %v", err)
	}
	wantNames(t, keys.open(t), "b")
	if err := rename(keys.open(t).ForRename(), "b", "c", true); err != nil {
		t.Errorf("to what is free: %v", err)
	}
	wantNames(t, keys.open(t), "c")
	if got, err := keys.open(t).Get("c"); err != nil || !got.Equals(a) {
		t.Errorf("the renamed key is another: %v", err)
	}
}

// dyingState is a replicated state whose peer dies before a commit.
type dyingState struct {
	records.State
	left int // the number of commits before that
}

var errDead = errors.New("the peer has died")

func (d *dyingState) Commit(ctx context.Context, o consensus.CommitOptions,
	ops ...pinset.Op) (consensus.Commit, error) {
	if d.left == 0 {
		return consensus.Commit{}, errDead
	}
	d.left--
	return d.State.Commit(ctx, o, ops...)
}

// A crash at any point of a rename leaves both keys as they were, or the rename done.
func TestRenameIsOneStep(t *testing.T) {
	values := lone.Open(t, t.TempDir())
	keys := newKeys(t, values)
	for commits := 0; ; commits++ {
		a, b := put(t, keys.open(t), "a"), put(t, keys.open(t), "b")
		err := rename(newKeys(t, &dyingState{values, commits}).open(t).ForRename(), "a", "b", true)
		if err == nil {
			break
		}
		if !errors.Is(err, errDead) {
			t.Fatal(err)
		}
		for name, want := range map[string]crypto.PrivKey{"a": a, "b": b} {
			if got, err := keys.open(t).Get(name); err != nil || !got.Equals(want) {
				t.Fatalf("after %d commits the key %s is lost: %v", commits, name, err)
			}
			testkit.Must(t, keys.open(t).Delete(name))
		}
	}
	wantNames(t, keys.open(t), "b")
}

// racingState is a replicated state that another peer changes before a commit.
type racingState struct {
	records.State
	first func()
}

func (r *racingState) Commit(ctx context.Context, o consensus.CommitOptions,
	ops ...pinset.Op) (consensus.Commit, error) {
	if first := r.first; first != nil {
		r.first = nil
		first()
	}
	return r.State.Commit(ctx, o, ops...)
}

// A rename loses no key when another peer changes the key, or takes the new name, at the same time.
func TestRenameMeetsAnother(t *testing.T) {
	values := lone.Open(t, t.TempDir())
	keys := newKeys(t, values)
	put(t, keys.open(t), "a")
	meeting := func(first func()) Keyring {
		r := &racingState{State: values}
		ring := newKeys(t, r).open(t).ForRename()
		r.first = first
		return ring
	}
	var b crypto.PrivKey
	err := rename(meeting(func() { b = put(t, keys.open(t), "b") }), "a", "b", false)
	if err != keystore.ErrKeyExists { // kubo compares with ==
		t.Errorf("the new name was taken meanwhile: %v", err)
	}
	if got, err := keys.open(t).Get("b"); err != nil || !got.Equals(b) {
		t.Errorf("the key that took the name is lost: %v", err)
	}
	err = rename(meeting(func() {
		if err := keys.open(t).Delete("a"); err != nil {
			t.Error(err)
		}
	}), "a", "c", false)
	if err != keystore.ErrNoSuchKey { // as above
		t.Errorf("the key was removed meanwhile: %v", err)
	}
	wantNames(t, keys.open(t), "b")
}

// Users remove and rename only their own keys. The record of an owner is removed with the last name
// of its key.
func TestKeysHaveOwners(t *testing.T) {
	keys := newKeys(t, lone.Open(t, t.TempDir()))
	as := func(name string) Keyring {
		ring, err := keys.Open(authz.WithOwner(t.Context(),
			authz.Owner{Name: name, Confined: name != ""}))
		testkit.Must(t, err)
		return ring
	}
	put(t, as(""), "site")
	blog := put(t, as("user ann"), "blog")
	put(t, as("user bob"), "bob")
	for what, err := range map[string]error{
		"bob removes ann's":    as("user bob").Delete("blog"),
		"bob removes the site": as("user bob").Delete("site"),
		"bob renames ann's":    rename(as("user bob").ForRename(), "blog", "mine", false),
		"bob replaces ann's":   rename(as("user bob").ForRename(), "bob", "blog", true),
		"one without a name": as("").Keystore.(view).with(
			authz.Owner{Confined: true}).Delete("blog"),
	} {
		if !errors.As(err, new(*NotOwnerError)) {
			t.Errorf("%s: %v", what, err)
		}
	}
	wantNames(t, as(""), "blog", "bob", "site")
	if err := rename(as("user ann").ForRename(), "blog", "diary", false); err != nil {
		t.Errorf("ann renames hers: %v", err)
	}
	if err := as("").Put("copy", blog); err != nil { // now the cluster owns it
		t.Fatal(err)
	}
	testkit.Must(t, as("").Delete("copy"))
	if err := as("user ann").Delete("diary"); !errors.As(err, new(*NotOwnerError)) {
		t.Errorf("the key has lost its owner with one of its names: %v", err)
	}
	if err := rename(as("").ForRename(), "bob", "site", true); err != nil {
		t.Errorf("an administrator replaces a key: %v", err)
	}
	for _, name := range []string{"diary", "site"} {
		if err := as("").Delete(name); err != nil {
			t.Errorf("an administrator removes %s: %v", name, err)
		}
	}
	if left, err := keys.values.Values(t.Context(), ownerPrefix); err != nil || len(left) > 0 {
		t.Errorf("owners of no key: %v, %v", left, err)
	}
}

func (v view) with(o authz.Owner) view { return view{authz.WithOwner(v.ctx, o), v.keys} }
