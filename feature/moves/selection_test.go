package moves

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/test/testkit"
)

func tenant(t *testing.T, id string) context.Context {
	return authz.WithOwner(t.Context(), authz.Owner{Name: id, Confined: true, Tenant: true})
}

// The following methods create a resource for the owner of ctx, and return the CID of its content.

func (r *rig) addPin(ctx context.Context, t *testing.T, name string) string {
	c := r.addText(t, "pin "+name)
	options := clusterapi.PinOptions{Name: name, Metadata: map[string]string{"of": name}}
	_, err := r.peer.Pinset().Pin(ctx, clusterapi.NewCid(cid.MustParse(c)), options)
	testkit.Must(t, err)
	return c
}

func (r *rig) addRequest(ctx context.Context, t *testing.T, name string) string {
	c := r.addText(t, "request "+name)
	call(ctx, t, r.pinning.Handler(), http.MethodPost, "/pins", fmt.Sprintf(`{"cid":%q}`, c), nil)
	return c
}

func (r *rig) addName(ctx context.Context, t *testing.T, label string) string {
	c := r.addText(t, "page of "+label)
	_, err := r.sites.Change(ctx, label, api.NameRequest{Cid: c})
	testkit.Must(t, err)
	return c
}

func (r *rig) addBucket(ctx context.Context, t *testing.T, name string) *buckets.Bucket {
	testkit.Must(t, r.s3.Buckets().Create(ctx, name,
		buckets.Settings{Kind: buckets.OnIPFS, Versioning: buckets.Enabled}))
	b, err := r.s3.Buckets().Bucket(ctx, name)
	testkit.Must(t, err)
	return b
}

func put(ctx context.Context, t *testing.T, b *buckets.Bucket, text string) string {
	o, err := b.Put(ctx, buckets.Object{Key: "key"}, buckets.FromReader(strings.NewReader(text)), nil)
	testkit.Must(t, err)
	return o.Cid
}

func (r *rig) addObject(ctx context.Context, t *testing.T, bucket string) string {
	return put(ctx, t, r.addBucket(ctx, t, bucket), "object in "+bucket)
}

// addFile returns the root of the owner's file tree.
func (r *rig) addFile(ctx context.Context, t *testing.T, name string) string {
	tree, end, err := r.peer.Files().Begin(ctx)
	testkit.Must(t, err)
	addErr := tree.GetDirectory().AddChild(name, merkledag.NewRawNode([]byte(name)))
	root, rootErr := tree.GetDirectory().GetNode()
	commit := end()
	testkit.Must(t, errors.Join(addErr, rootErr, commit(ctx)))
	return root.Cid().String()
}

// albums are a kind of resource that this package does not know. They make no claims.
type albums struct {
	pins.Resource
	roots []pins.Root
	err   error
}

func (*albums) Kind() pins.Kind { return pins.Kind{Name: "albums", Singular: "an album"} }

func (a *albums) Roots(_ context.Context, f func(pins.Root) error) error {
	for _, root := range a.roots {
		if err := f(root); err != nil {
			return err
		}
	}
	return a.err
}

// addAccount creates an account, and returns its ID.
func (r *rig) addAccount(t *testing.T, name string) string {
	call(operator(t), t, r.accounts.Feature().Handler, http.MethodPost, "/access/tokens",
		fmt.Sprintf(`{"name":%q,"for":%[1]q,"scopes":["admin"]}`, name), nil)
	owner, err := r.o.Account(operator(t), r.o.State, name)
	testkit.Must(t, err)
	testkit.Eventually(t, time.Minute, "the peer knows the account", func() bool {
		return r.accounts.HasAccount(owner.Name)
	})
	return owner.Name
}

// content maps descriptions, such as "pin of bob", to CIDs.
type content map[string]string

// expectExport checks that an export has exactly the wanted content, and that a dry run counts the
// same and writes nothing.
func (r *rig) expectExport(t *testing.T, q api.MoveRequest, want content) api.MoveStatus {
	t.Helper()
	q.To = filepath.Join(t.TempDir(), "export")
	q.DryRun = true
	planned := r.finish(t, q)
	if _, err := os.Stat(q.To); err == nil {
		t.Error("the dry run has created the folder")
	}
	q.DryRun = false
	done := r.finish(t, q)
	if planned.Pins+planned.Names != len(want) || planned.Bytes != done.Bytes ||
		!slices.Equal(planned.Notes, done.Notes) {
		t.Errorf("planned %+v, and did %+v, want %d items", planned, done, len(want))
	}
	entries := listed(t, q.To)
	if done.State != api.MoveDone || len(entries) != len(want) {
		t.Errorf("the export is %s with %d entries, want %d: %s", done.State, len(entries), len(want),
			done.Error)
	}
	for what, c := range want {
		_, err := os.Stat(filepath.Join(q.To, c+".car"))
		if err != nil || entryOf(entries, c).CAR != c+".car" {
			t.Errorf("the export lacks the %s", what)
		}
	}
	return done
}

func entryOf(entries []pinlist.Entry, c string) pinlist.Entry {
	for _, e := range entries {
		if e.Cid == c {
			return e
		}
	}
	return pinlist.Entry{}
}

// Every kind of resource of every kind of owner is in a full export, and in that of its account.
func TestExportHasEveryResource(t *testing.T) {
	t.Parallel()
	r, toys := newIdleRig(t), &albums{}
	testkit.Must(t, r.peer.Pinset().Resources.Register(toys))
	kinds := map[string]func(context.Context, *testing.T, string) string{
		"pin": r.addPin, "request": r.addRequest, "name": r.addName, "object": r.addObject,
		"album": func(ctx context.Context, t *testing.T, name string) string {
			c := r.addText(t, "album "+name)
			toys.roots = append(toys.roots, pins.Root{Cid: clusterapi.NewCid(cid.MustParse(c)),
				Account: authz.OwnerOf(ctx).Name, Name: "album"})
			return c
		},
	}
	ann := authz.Owner{Name: r.addAccount(t, "ann"), Confined: true} // shares the operator's tree
	bob, removed := r.addAccount(t, "bob"), "token 0a1b2c"
	owners := []struct {
		name, selector string
		ctx            context.Context
		treeName       string // in a full export
	}{
		{"operator", "cluster", operator(t), "files"},
		{"account", "ann", authz.WithOwner(t.Context(), ann), ""},
		{"tenant", "bob", tenant(t, bob), "files of bob"},
		{"removed", removed, tenant(t, removed), "files of " + removed},
	}
	all, byOwner := make(content), make(map[string]content)
	for _, owner := range owners {
		own := make(content)
		for kind, add := range kinds {
			own[kind+" of the "+owner.name] = add(owner.ctx, t, owner.name)
		}
		if owner.treeName != "" {
			own[owner.treeName] = r.addFile(owner.ctx, t, owner.name)
		}
		byOwner[owner.name] = own
		maps.Copy(all, own)
	}
	r.serve(t)

	full := r.expectExport(t, api.MoveRequest{}, all)
	contains(t, full.Notes, "keys", "albums (4)", "files (3)", "requests (4)")
	for _, owner := range owners {
		t.Run(owner.name, func(t *testing.T) {
			own := r.expectExport(t, api.MoveRequest{Account: owner.selector}, byOwner[owner.name])
			if owner.treeName == "" {
				return
			}
			account := authz.OwnerOf(owner.ctx).Name
			for dir, name := range map[string]string{full.Place: owner.treeName, own.Place: "files"} {
				tree := entryOf(listed(t, dir), all[owner.treeName])
				if tree.Name != name || tree.Metadata["account"] != account {
					t.Errorf("the tree is listed as %+v, want %q of %q", tree.PinOptions, name, account)
				}
			}
		})
	}
	t.Run("filters", func(t *testing.T) { exportWithFilters(t, r, all) })
}

func exportWithFilters(t *testing.T, r *rig, all content) {
	only := func(what string) content { return content{what: all[what]} }
	r.expectExport(t, api.MoveRequest{Name: "ten"}, only("pin of the tenant"))
	r.expectExport(t, api.MoveRequest{Name: "s3://tenant/"}, only("object of the tenant"))
	r.expectExport(t, api.MoveRequest{Label: "of=tenant"}, only("pin of the tenant"))
	r.expectExport(t, api.MoveRequest{Label: "tenant"}, only("name of the tenant"))
	dir := t.TempDir()
	contains(t, r.finish(t, api.MoveRequest{To: dir, Account: "eve"}).Error, "no account")
	contains(t, r.finish(t, api.MoveRequest{To: dir, Label: "tenant", Account: "ann"}).Error,
		"matches the selection")
}

// Content that garbage collection keeps is exported. The notes say what only a backup brings back.
func TestExportSaysWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t), tenant(t, "token ann")
	contains(t, r.expectExport(t, api.MoveRequest{}, nil).Notes, "keys", "empty buckets",
		"unfinished uploads")

	want := content{"current version": r.addText(t, "second version")}
	want["earlier version"] = r.addName(ctx, t, "shop")
	want["name that is down"] = r.addName(ctx, t, "paused")
	want["preview"], want["draft"] = r.addText(t, "preview"), r.addText(t, "draft")
	for _, change := range []struct {
		label string
		api.NameRequest
	}{
		{"shop", api.NameRequest{Cid: want["current version"]}},
		{"shop", api.NameRequest{Cid: want["preview"], Preview: true}},
		{"draft", api.NameRequest{Cid: want["draft"], Preview: true}},
		{"paused", api.NameRequest{Gone: new(true)}},
	} {
		_, err := r.sites.Change(ctx, change.label, change.NameRequest)
		testkit.Must(t, err)
	}
	b := r.addBucket(ctx, t, "versioned")
	want["earlier object"] = put(ctx, t, b, "object in other")
	want["current object"] = put(ctx, t, b, "later")
	r.addObject(tenant(t, "token bob"), t, "other") // the same content as the earlier object
	upload, err := b.Begin(ctx, buckets.Object{Key: "large"}, "ann")
	testkit.Must(t, err)
	part, err := b.PutPart(ctx, upload, 1, buckets.FromReader(strings.NewReader("part")))
	testkit.Must(t, err)
	want["part of an upload"] = part.Cid

	done := r.expectExport(t, api.MoveRequest{Account: "token ann"}, want)
	contains(t, done.Notes, "(2): draft, paused", "names (4)",
		"settings of buckets", "earlier versions and parts of uploads in buckets (2)")
}

// A damaged record is a problem, but costs neither its own content nor that of others.
func TestExportWithUnreadableRecords(t *testing.T) {
	t.Parallel()
	r, ctx := newIdleRig(t), operator(t)
	damaged := &albums{err: errors.New("an album is unreadable")}
	testkit.Must(t, r.peer.Pinset().Resources.Register(damaged))
	r.serve(t)
	want := content{"pin": r.addPin(ctx, t, "sound"), "name": r.addName(ctx, t, "damaged")}
	name, err := r.sites.Get(ctx, "damaged")
	testkit.Must(t, err)
	damage := pinset.SetValueOp(space.Name+"/"+name.IPNS, []byte(`{"version":99}`))
	testkit.Must(t, records.Commit(ctx, r.o.State, damage))

	done := r.expectExport(t, api.MoveRequest{}, want)
	contains(t, done.Problems, "an album is unreadable", "the names")
	contains(t, done.Notes, "names (1)")
}
