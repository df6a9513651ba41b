package pins

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

// albums is a resource whose roots a test sets.
type albums struct {
	roots []Root
	fails error
	// listed is called after the roots were listed.
	listed func()
}

func (*albums) Kind() Kind {
	return Kind{Name: "albums", Singular: "an album", ClaimPrefix: authz.ClaimPrefix("albums"),
		Counted: true}
}

func (a *albums) Roots(_ context.Context, f func(Root) error) error {
	for _, root := range a.roots {
		if err := f(root); err != nil {
			return err
		}
	}
	if a.listed != nil {
		a.listed()
	}
	return a.fails
}

var errInAlbum = errors.New("it is in an album")

func (a *albums) Needs(_ context.Context, c pinset.Claim) error {
	if slices.ContainsFunc(a.roots, func(r Root) bool { return r.Cid == c.Pin.Cid }) {
		return errInAlbum
	}
	return a.fails
}

func (*albums) HandOver(context.Context, string, authz.Owner) (int, error) { return 0, nil }

// withAlbum is a pinset with one album of the account ann, and one piece of content.
type withAlbum struct {
	*running
	albums *albums
	root   Root
	ctx    context.Context // the operator's
}

func startWithAlbum(t *testing.T) withAlbum {
	r := start(t)
	w := withAlbum{running: r, albums: &albums{}, ctx: authz.AsOperator(t.Context())}
	testkit.Must(t, r.Resources.Register(w.albums))
	return w.about("content")
}

// about returns the same pinset with other content.
func (w withAlbum) about(content string) withAlbum {
	w.root = Root{Cid: clusterapi.NewCid(merkledag.NewRawNode([]byte(content)).Cid()), Account: "ann",
		Owner: authz.ClaimPrefix("albums") + "holiday", Name: "holiday"}
	return w
}

// use adds uses of the content to the claim of an owner, or releases them.
func (w withAlbum) use(owner string, n int) {
	w.t.Helper()
	ann := authz.WithOwner(w.ctx, authz.Owner{Name: "ann", Confined: true})
	uses := slices.Repeat([]records.Use{{Cid: w.root.Cid, Name: "holiday", Release: n < 0}},
		max(n, -n))
	_, err := w.CommitUses(ann, consensus.CommitOptions{}, owner, nil,
		func(context.Context) ([]records.Use, []pinset.Op, error) {
			return uses, nil, nil
		})
	testkit.Must(w.t, err)
}

// claims describes the claims on the content as "owner of account: uses".
func (w withAlbum) claims() (described string) {
	w.t.Helper()
	entry, err := w.o.Consensus.Local().Entry(w.ctx, w.root.Cid)
	testkit.Must(w.t, err)
	for _, c := range entry.Claims {
		described += fmt.Sprintf("[%s of %s: %d]", c.Owner, authz.AccountOf(c), records.Uses(c.Pin))
	}
	return described
}

func noQuota() RepairOptions {
	return RepairOptions{HasQuota: func(context.Context, string) (bool, error) { return false, nil }}
}

// afterTallies calls f once, when a repair has compared the checksums and then the single claims.
func (a *albums) afterTallies(f func()) {
	a.listed = func() {
		a.listed = func() {
			a.listed = nil
			f()
		}
	}
}

func TestRepairMatchesClaimsToRecords(t *testing.T) {
	shared := startWithAlbum(t)
	for name, test := range map[string]struct {
		uses, roots int
		want        string
	}{
		"equal":         {2, 2, "[of albums holiday of ann: 2]"},
		"no claim":      {0, 2, "[of albums holiday of ann: 2]"},
		"too few uses":  {1, 3, "[of albums holiday of ann: 3]"},
		"too many uses": {3, 1, "[of albums holiday of ann: 1]"},
		"no record":     {2, 0, "[ann of ann: 1]"},
	} {
		w := shared.about(name)
		w.use(w.root.Owner, test.uses)
		w.albums.roots = append(w.albums.roots, slices.Repeat([]Root{w.root}, test.roots)...)
		if err := w.Repair(w.ctx, noQuota()); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := w.claims(); got != test.want {
			t.Errorf("%s: the claims are %s, want %s", name, got, test.want)
		}
	}
}

// A write between the reading of the records and the repair keeps its use.
func TestRepairDuringAWrite(t *testing.T) {
	w := startWithAlbum(t)
	w.use(w.root.Owner, 2)
	w.albums.roots = []Root{w.root}
	w.albums.afterTallies(func() {
		w.albums.roots = append(w.albums.roots, w.root)
		w.use(w.root.Owner, 1)
	})
	testkit.Must(t, w.Repair(w.ctx, noQuota()))
	if got, want := w.claims(), "[of albums holiday of ann: 2]"; got != want {
		t.Errorf("the claims are %s, want %s", got, want)
	}
}

// A use that is released and added again leaves the same count, but the records were read between.
func TestRepairDuringTwoWrites(t *testing.T) {
	w := startWithAlbum(t)
	w.use(w.root.Owner, 2)
	w.albums.roots = []Root{w.root}
	w.albums.afterTallies(func() {
		w.use(w.root.Owner, -1)
		w.use(w.root.Owner, 1)
		w.albums.roots = append(w.albums.roots, w.root)
	})
	testkit.Must(t, w.Repair(w.ctx, noQuota()))
	if got, want := w.claims(), "[of albums holiday of ann: 2]"; got != want {
		t.Errorf("the claims are %s, want %s", got, want)
	}
}

// Unreadable records do not count as absent ones, and neither do those of an unknown feature.
func TestClaimsStayInDoubt(t *testing.T) {
	w := startWithAlbum(t)
	w.use(w.root.Owner, 1)
	w.use(authz.ClaimPrefix("songs")+"1", 1)
	before := w.claims()
	w.albums.fails = errors.New("a record is damaged")
	if err := w.Repair(w.ctx, noQuota()); !errors.Is(err, w.albums.fails) {
		t.Errorf("repair: %v, want the error of the records", err)
	}
	if _, err := w.Unpin(w.ctx, w.root.Cid); !errors.Is(err, w.albums.fails) {
		t.Errorf("unpin: %v, want the error of the records", err)
	}
	w.albums.fails, w.albums.roots = nil, []Root{w.root}
	if err := w.Repair(w.ctx, noQuota()); err != nil || w.claims() != before {
		t.Errorf("repair: %v; the claims are %s, want %s", err, w.claims(), before)
	}
}

func TestUnpinAsksTheResource(t *testing.T) {
	w := startWithAlbum(t)
	w.use(w.root.Owner, 1)
	as := func(name string, apart bool) context.Context {
		return authz.WithOwner(w.ctx, authz.Owner{Name: name, Confined: true, Tenant: apart})
	}
	for _, test := range []struct {
		who    string
		ctx    context.Context
		needed bool
		want   string // part of the error; empty: none
	}{
		{"the operator", w.ctx, true, errInAlbum.Error()},
		{"its account", as("ann", true), true, errInAlbum.Error()},
		{"another tenant", as("bob", true), true, state.ErrNotFound.Error()},
		{"the operator", w.ctx, false, "--all-owners"},
		{"the operator for all", authz.WithAllOwners(w.ctx), true, errInAlbum.Error()},
		{"the operator for all", authz.WithAllOwners(w.ctx), false, ""},
		{"its account", as("ann", true), false, ""},
		{"another account", as("bob", false), false, "pinned for somebody else"},
	} {
		w.albums.roots = nil
		if test.needed {
			w.albums.roots = []Root{w.root}
		}
		err := w.MayUnpin(test.ctx, w.root.Cid)
		if (err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s, needed %t: %v, want %q", test.who, test.needed, err, test.want)
		}
	}
}

// kindOnly is a resource that has nothing but a kind.
type kindOnly struct {
	Resource
	kind Kind
}

func (k kindOnly) Kind() Kind { return k.kind }

func TestRegisterRefusesFaultyKinds(t *testing.T) {
	var reg Registry
	testkit.Must(t, reg.Register(&albums{}))
	for want, kind := range map[string]Kind{
		"needs both Name and One": {Name: "songs"},
		"use authz.ClaimPrefix":   {Name: "songs", Singular: "a song", ClaimPrefix: "song "},
		"no ClaimPrefix":          {Name: "songs", Singular: "a song", Counted: true},
		"or the claims of pins":   {Name: "pins", Singular: "a pin"},
		"or the claims of albums": {Name: "songs", Singular: "a song",
			ClaimPrefix: authz.ClaimPrefix("albums")},
	} {
		if err := reg.Register(kindOnly{kind: kind}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want an error with %q", kind, err, want)
		}
	}
}
