package secrets

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

func secret(n byte) []byte { return bytes.Repeat([]byte{n}, 32) }

// fleet are peers with one replicated state.
type fleet struct {
	t     *testing.T
	state records.State
	peers []*Secrets
	older []string // further members, which run an earlier release
	empty bool     // peers start without cluster data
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
	testkit.Must(f.t, s.Join(f.state, f, !f.empty))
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

// The settings choose the secret only for a peer without cluster data.
func TestSettings(t *testing.T) {
	f, dir := newFleet(t), t.TempDir()
	start := func(when string, configured, want byte) *Secrets {
		t.Helper()
		s := f.open(dir, secret(configured))
		f.stop(s)
		testkit.Must(t, s.follow())
		shown, err := os.ReadFile(filepath.Join(dir, "secret"))
		if !bytes.Equal(s.Network.Current(), secret(want)) ||
			s.Mark() != link.Fingerprint(secret(want)) ||
			string(shown) != fmt.Sprintf("%x\n", secret(want)) {
			t.Errorf("%s: the secret is %x, and its file has %s, %v", when, s.Network.Current(), shown, err)
		}
		return s
	}
	f.empty = true
	start("a wrong first start", 9, 9)
	f.store("key/old", start("its correction", 1, 1))
	f.empty = false
	f.wantOpen("key/old", true, start("a foreign secret", 8, 1))

	offered, err := json.Marshal(ring{Secrets: [][]byte{secret(8), secret(1)}, OldInUse: 1,
		Keys: start("its correction", 1, 1).active.Load().Keys, Offered: true})
	testkit.Must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, "secrets.json"), offered, 0o600)))
	start("an offer of the previous release", 8, 1)

	other := f.open(t.TempDir(), secret(1))
	_, _, err = other.RotateSecret(authz.AsOperator(t.Context()), secret(2))
	testkit.Must(t, err)
	f.settle(other) // locks the first secret out
	f.wantOpen("key/old", true, start("a missed rotation", 2, 2))
	start("outdated settings", 1, 2)
}

// A peer keeps its secret while its state is behind, and follows a cluster that has gone back.
func TestStateWithAnEarlierSecret(t *testing.T) {
	f, ctx := newFleet(t), authz.AsOperator(t.Context())
	s := f.open(t.TempDir(), secret(1))
	testkit.Must(t, s.change(ctx, secret(2)))
	earlier, err := f.state.Value(ctx, ringKey)
	testkit.Must(t, errors.Join(err, s.change(ctx, secret(3))))
	testkit.Must(t, records.Commit(ctx, f.state, pinset.SetValueOp(ringKey, earlier.Data)))
	if err := s.follow(); !errors.Is(err, errAhead) || !bytes.Equal(s.Network.Current(), secret(3)) {
		t.Errorf("behind: the secret is %x, %v", s.Network.Current(), err)
	}
	if err := s.adopt(true); err != nil || !bytes.Equal(s.Network.Current(), secret(2)) {
		t.Errorf("gone back: the secret is %x, %v", s.Network.Current(), err)
	}
}

// After a rotation the old data key opens no kind of value: at once in a backup, and in the state
// when a leader has finished.
func TestAllKindsAreSealedAgain(t *testing.T) {
	const s3Key, head = space.S3Keys + "UL1", `{"version":2,"future":1,"sealed":`
	f, ctx := newFleet(t), authz.AsOperator(t.Context())
	s := f.open(t.TempDir(), secret(1))
	old, keys := s.active.Load(), []string{s3Key}
	field, _ := json.Marshal(s.Seal(s3Key, []byte("plain "+s3Key)))
	testkit.Must(t, records.Commit(ctx, f.state,
		pinset.SetValueOp(s3Key, []byte(head+string(field)+"}"))))
	for _, kind := range space.All() {
		if kind.Sealed {
			keys = append(keys, kind.Name+"/a")
			f.store(kind.Name+"/a", s)
		}
	}
	check := func(where string, read func(key string, data []byte) []byte) {
		for _, key := range keys {
			stored, err := f.state.Value(ctx, key)
			testkit.Must(t, err)
			sealed := read(key, stored.Data)
			if key == s3Key {
				field := strings.TrimSuffix(strings.TrimPrefix(string(sealed), head), "}")
				testkit.Must(t, json.Unmarshal([]byte(field), &sealed))
			}
			if _, err := old.open(key, sealed); err == nil {
				t.Errorf("%s, the old secret opens %s", where, key)
			}
			if plain, err := s.Open(key, sealed); string(plain) != "plain "+key {
				t.Errorf("%s, %s is %q, %v", where, key, plain, err)
			}
		}
	}
	testkit.Must(t, s.change(ctx, secret(2)))
	_, err := f.open(t.TempDir(), secret(3)).Keyring()
	if f.peers = f.peers[:1]; !errors.Is(err, errOtherSecret) {
		t.Errorf("a peer without the keys would write a backup: %v", err)
	}
	joined, err := f.open(t.TempDir(), secret(2)).Keyring() // it never had the old secret
	testkit.Must(t, err)
	check("in a backup", joined.Reseal)
	f.settle(s)
	check("in the state", func(_ string, data []byte) []byte { return data })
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
		proof, err := from.active.Load().Proof()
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
