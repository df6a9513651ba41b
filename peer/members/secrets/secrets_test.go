package secrets

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/test/testkit/lone"
)

func secret(n byte) []byte { return bytes.Repeat([]byte{n}, 32) }

// fleet are peers with one replicated state.
type fleet struct {
	t     *testing.T
	state records.State
	peers []*Secrets
	older []string // further members, which run an earlier release
}

func newFleet(t *testing.T) *fleet { return &fleet{t: t, state: lone.Open(t, t.TempDir())} }

// SecretsOfMembers implements Members.
func (f *fleet) SecretsOfMembers(context.Context) (all []Member, err error) {
	for _, p := range f.peers {
		all = append(all, Member{Name: "new", Fingerprint: link.Fingerprint(p.Network.Current())})
	}
	for _, name := range f.older {
		all = append(all, Member{Name: name})
	}
	return all, nil
}

// Announce implements Members.
func (*fleet) Announce(context.Context) error { return nil }

// open starts a peer with its files in dir.
func (f *fleet) open(dir string, configured []byte) *Secrets {
	f.t.Helper()
	s, err := Open(Options{File: filepath.Join(dir, "secrets.json"),
		SecretFile: filepath.Join(dir, "secret"),
		Logger:     slog.New(slog.DiscardHandler)}, configured)
	if err != nil {
		f.t.Fatal(err)
	}
	s.Join(f.state, f)
	f.peers = append(f.peers, s)
	return s
}

// stop removes a peer from the members that reply.
func (f *fleet) stop(s *Secrets) {
	f.peers = slices.DeleteFunc(f.peers, func(p *Secrets) bool { return p == s })
}

// store commits a sealed value.
func (f *fleet) store(key string, by *Secrets) {
	f.t.Helper()
	op := pinset.SetValueOp(key, by.Seal(key, []byte("plain "+key)))
	if err := records.Commit(authz.AsOperator(f.t.Context()), f.state, op); err != nil {
		f.t.Fatal(err)
	}
}

// wantOpen checks whether peers open a value.
func (f *fleet) wantOpen(key string, want bool, peers ...*Secrets) {
	f.t.Helper()
	value, err := f.state.Value(f.t.Context(), key)
	if err != nil {
		f.t.Fatal(err)
	}
	for i, p := range peers {
		plain, err := p.Open(key, value.Data)
		if want && (err != nil || string(plain) != "plain "+key) || !want && !errors.Is(err,
			seal.ErrSealed) {
			f.t.Errorf("peer %d opens %s as %q, %v, want it: %v", i, key, plain, err, want)
		}
	}
}

// settle runs the leader task until nothing is left to do.
func (f *fleet) settle(s *Secrets) {
	f.t.Helper()
	for more := true; more; {
		var err error
		if more, err = s.finishRotation(authz.AsOperator(f.t.Context())); err != nil {
			f.t.Fatal(err)
		}
	}
}

// All members open old and new values after a change, one that was away too. Then the old secret
// opens nothing.
func TestChange(t *testing.T) {
	f, away := newFleet(t), t.TempDir()
	one, two := f.open(t.TempDir(), secret(1)), f.open(t.TempDir(), secret(1))
	f.stop(f.open(away, secret(1)))
	f.store("key/old", two)
	for n := byte(2); n < 5; n++ {
		got, late, err := one.RotateSecret(authz.AsOperator(t.Context()), secret(n))
		// The other peer follows when it must open something.
		if err != nil || !bytes.Equal(got, secret(n)) || len(late) != 1 {
			t.Fatalf("rotate: %x, %v, %v", got, late, err)
		}
		f.store("key/new", one)
		f.wantOpen("key/new", true, one, two)
		f.wantOpen("key/old", true, one, two)
	}
	back := f.open(away, secret(1))
	f.wantOpen("key/new", true, back)
	f.settle(one)
	for i, p := range f.peers {
		if err := p.follow(); err != nil {
			t.Fatal(err)
		}
		if now := p.active.Load(); !bytes.Equal(p.Network.Current(), secret(4)) || now.OldInUse != 0 {
			t.Errorf("peer %d has the secret %x and %d late ones", i, p.Network.Current(), now.OldInUse)
		}
	}
	outsider := f.open(t.TempDir(), secret(1))
	f.wantOpen("key/old", false, outsider)
	f.wantOpen("key/new", false, outsider)
	joins := f.open(t.TempDir(), secret(4))
	f.store("key/early", joins) // before it has the data keys
	f.wantOpen("key/early", true, one, two, joins)
	f.wantOpen("key/old", true, joins)
}

func TestRefusedChanges(t *testing.T) {
	f := newFleet(t)
	one := f.open(t.TempDir(), secret(1))
	f.older = []string{"peer3"}
	if _, _, err := one.RotateSecret(authz.AsOperator(t.Context()),
		nil); err == nil || !strings.Contains(err.Error(), "peer3") {
		t.Errorf("with a member of an earlier release: %v", err)
	}
	f.older = nil
	if _, _, err := one.RotateSecret(authz.AsOperator(t.Context()), secret(2)); err != nil {
		t.Fatal(err)
	}
	for _, n := range []byte{1, 2} {
		var status interface{ HTTPStatus() int }
		if _, _, err := one.RotateSecret(authz.AsOperator(t.Context()), secret(n)); !errors.As(err,
			&status) ||
			status.HTTPStatus() != 409 {
			t.Errorf("secret %d again: %v", n, err)
		}
	}
}

// A new secret in the settings of one peer becomes the cluster's. An outdated one does not.
func TestSettings(t *testing.T) {
	f, dir := newFleet(t), t.TempDir()
	first, other := f.open(dir, secret(1)), f.open(t.TempDir(), secret(1))
	f.store("key/old", first)
	f.stop(first)
	again := f.open(dir, secret(2))
	f.wantOpen("key/old", true, again)
	if !again.active.Load().Offered {
		t.Fatal("the new secret of the settings does not go to the cluster")
	}
	if err := again.change(authz.AsOperator(t.Context()), secret(2)); err != nil {
		t.Fatal(err)
	}
	if err := other.follow(); err != nil || !bytes.Equal(other.Network.Current(), secret(2)) {
		t.Errorf("the other peer has %x, %v", other.Network.Current(), err)
	}
	f.wantOpen("key/old", true, again, other)
	f.stop(again)
	outdated := f.open(dir, secret(1))
	if now := outdated.active.Load(); now.Offered ||
		!bytes.Equal(outdated.Network.Current(), secret(2)) {
		t.Errorf("with outdated settings the secret is %x", outdated.Network.Current())
	}
	shown, err := os.ReadFile(filepath.Join(dir, "secret"))
	if err != nil || string(shown) != strings.Repeat("02", 32)+"\n" {
		t.Errorf("the file for people has %s, %v", shown, err)
	}
}

// Clusters with the secret of a backup open its values, and others do not.
func TestBackups(t *testing.T) {
	for _, rotated := range []bool{false, true} {
		f := newFleet(t)
		from := f.open(t.TempDir(), secret(1))
		if rotated {
			if _, _, err := from.RotateSecret(authz.AsOperator(t.Context()), secret(2)); err != nil {
				t.Fatal(err)
			}
		}
		proof, err := from.Proof()
		if err != nil {
			t.Fatal(err)
		}
		value := from.Seal("key/a", []byte("plain"))
		for n := byte(1); n < 4; n++ {
			to := newFleet(t).open(t.TempDir(), secret(n))
			want := n == 1 && !rotated || n == 2 && rotated
			ok, err := to.Accept(authz.AsOperator(t.Context()), proof)
			if err != nil || ok != want {
				t.Errorf("rotated %v: a cluster with the secret %d accepts: %v, %v", rotated, n, ok, err)
			}
			if plain, err := to.Open("key/a", value); want != (err == nil && string(plain) == "plain") {
				t.Errorf("rotated %v: a cluster with the secret %d opens %q, %v", rotated, n, plain, err)
			}
		}
		if _, _, err := from.RotateSecret(authz.AsOperator(t.Context()), secret(9)); err != nil {
			t.Fatal(err)
		}
		if ok, err := from.Accept(authz.AsOperator(t.Context()), proof); err != nil || !ok {
			t.Errorf("rotated %v: the cluster refuses its own earlier backup: %v", rotated, err)
		}
	}
}

// A mistyped secret is not offered to the cluster, and corrected settings withdraw an offer.
func TestTyposInSettings(t *testing.T) {
	f, dir := newFleet(t), t.TempDir()
	mistyped := secret(1)
	mistyped[7] = 0x10
	for i, start := range []struct{ configured, want []byte }{
		{secret(1), secret(1)}, {mistyped, secret(1)}, {secret(2), secret(2)}, {secret(2), secret(2)},
		{secret(3), secret(3)}, {secret(1), secret(1)},
	} {
		s := f.open(dir, start.configured)
		now, offers := s.active.Load(), !bytes.Equal(start.want, secret(1))
		if !bytes.Equal(s.Network.Current(), start.want) || now.Offered != offers ||
			len(now.Secrets) != 1+now.OldInUse || !bytes.Equal(s.First(), secret(1)) {
			t.Errorf("start %d: %+v, want the secret %x", i, now.ring, start.want)
		}
	}
}
