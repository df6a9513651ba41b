package moves

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit"
)

// addEverything gives an owner every kind of content.
func (r *rig) addEverything(ctx context.Context, t *testing.T, name string) (all []string) {
	all = []string{r.addPin(ctx, t, name), r.addRequest(ctx, t, name), r.addFile(ctx, t, name),
		r.addName(ctx, t, name), r.addName(ctx, t, name+"-down"), r.addText(t, "second of "+name)}
	_, err := r.sites.Change(ctx, name, api.NameRequest{Cid: all[len(all)-1]})
	testkit.Must(t, err)
	_, err = r.sites.Change(ctx, name+"-down", api.NameRequest{Gone: new(true)})
	testkit.Must(t, err)
	for _, kind := range []buckets.Kind{buckets.OnIPFS, buckets.Private} {
		bucket := name + "-" + string(kind)
		testkit.Must(t, r.s3.Buckets().Create(ctx, bucket,
			buckets.Settings{Kind: kind, Versioning: buckets.Enabled}))
		b := r.bucket(t, bucket)
		upload, err := b.Begin(ctx, buckets.Object{Key: "large"}, name)
		testkit.Must(t, err)
		part, err := b.PutPart(ctx, upload, 1, buckets.FromReader(strings.NewReader("in "+bucket)))
		testkit.Must(t, err)
		all = append(all, part.Cid, put(ctx, t, b, "first "+bucket), put(ctx, t, b, "next "+bucket))
	}
	return all
}

func (r *rig) bucket(t *testing.T, name string) *buckets.Bucket {
	b, err := r.s3.Buckets().Bucket(operator(t), name)
	testkit.Must(t, err)
	return b
}

// restoredCopy returns a new rig with the state of r, but without its blocks.
func (r *rig) restoredCopy(t *testing.T) *rig {
	var file bytes.Buffer
	write, err := r.peer.Backup(operator(t))
	testkit.Must(t, err)
	testkit.Must(t, write(&file))
	open := func() io.Reader { return bytes.NewReader(file.Bytes()) }
	summary, err := backup.Read(open(), backup.Visitor{})
	testkit.Must(t, err)
	to := newRig(t)
	_, err = to.peer.Restore(operator(t),
		peer.RestoreRequest{Open: open, Summary: summary, Accounts: to.accounts})
	testkit.Must(t, err)
	return to
}

// holdings lists all claims, the revisions of the records of names and objects, and the roots of
// the files. A tree's revision says nothing, because maintenance may commit the same root again.
func (r *rig) holdings(t *testing.T) (all []string) {
	testkit.Must(t, pins.EachSaved(operator(t), r.peer.Replicated(), func(pin backup.Pin) error {
		for _, claim := range pin.Claims {
			all = append(all, pin.Cid.String()+" of "+claim.Owner)
		}
		return nil
	}))
	for _, in := range []string{space.Name, space.Object} {
		values, err := r.o.State.Values(operator(t), in+"/")
		testkit.Must(t, err)
		for _, v := range values {
			all = append(all, fmt.Sprint(v.Key, " at ", v.Revision))
		}
	}
	testkit.Must(t, r.peer.Files().EachTree(operator(t), func(account string, root cid.Cid) error {
		all = append(all, fmt.Sprintf("the files of %q at %s", account, root))
		return nil
	}))
	return all
}

// adoptAsAdministrator adopts a folder for an account that owns nothing in it.
func (r *rig) adoptAsAdministrator(t *testing.T, dir string) api.MoveStatus {
	admin := authz.WithOwner(t.Context(), authz.Owner{Name: "token admin"})
	started, err := r.Start(admin, api.MoveRequest{From: dir, Patience: "20s"}, true)
	testkit.Must(t, err)
	return r.await(t, started.ID, api.MoveStatus.Ended)
}

// After a restore, an export supplies all blocks and changes no owner, name or object.
func TestAdoptAfterRestore(t *testing.T) {
	t.Parallel()
	from, dir, ann := newRig(t), t.TempDir(), tenant(t, "token ann")
	all := slices.Concat(from.addEverything(operator(t), t, "operator"),
		from.addEverything(ann, t, "tenant"))
	from.expect(t, api.MoveRequest{To: dir}, counts{pins: len(all) - 2, names: 2})
	fills := func(t *testing.T, dir string) {
		to := from.restoredCopy(t)
		before := to.holdings(t)
		done := to.adoptAsAdministrator(t, dir)
		if done.Known != len(all) || done.Pins+done.Names != len(all) || done.Problems != nil {
			t.Errorf("got %+v, want %d known items", done, len(all))
		}
		for _, now := range to.holdings(t) {
			if !slices.Contains(before, now) {
				t.Errorf("the adoption has added %s", now)
			}
		}
		for _, c := range all {
			if !to.hasBlock(t, c) {
				t.Errorf("%s is still missing", c)
			}
		}
	}
	t.Run("same moment", func(t *testing.T) { fills(t, dir) })
	t.Run("list of an earlier release", func(t *testing.T) { fills(t, withoutOwners(t, dir)) })
	t.Run("files of an earlier export", func(t *testing.T) {
		unlisted := t.TempDir()
		testkit.Must(t, os.CopyFS(unlisted, os.DirFS(dir)))
		testkit.Must(t, os.Truncate(filepath.Join(unlisted, "pins.ndjson"), 0))
		fills(t, unlisted)
	})
	t.Run("later backup", func(t *testing.T) {
		b := from.bucket(t, "tenant-"+string(buckets.OnIPFS))
		put(ann, t, b, "after the export")
		testkit.Must(t, from.bucket(t, "operator-"+string(buckets.Private)).Delete(operator(t),
			&buckets.Deletion{Key: "key"}))
		_, err := from.sites.Change(ann, "tenant", api.NameRequest{Cid: from.addText(t, "third")})
		testkit.Must(t, err)
		fills(t, dir)
	})
}

// withoutOwners returns a copy of an export whose list names no owners.
func withoutOwners(t *testing.T, dir string) string {
	var list bytes.Buffer
	for _, e := range listed(t, dir) {
		e.KeptBy = nil
		testkit.Must(t, json.NewEncoder(&list).Encode(e))
	}
	other := t.TempDir()
	testkit.Must(t, os.CopyFS(other, os.DirFS(dir)))
	testkit.Must(t, os.WriteFile(filepath.Join(other, "pins.ndjson"), list.Bytes(), 0o600))
	return other
}

// An administrator adds newer objects to the restored bucket of a tenant, but none to a stranger's
// bucket of the same name.
func TestAdoptIntoBucketOfAnotherAccount(t *testing.T) {
	t.Parallel()
	from, dir, ann := newRig(t), t.TempDir(), tenant(t, "token ann")
	b := from.addBucket(ann, t, "photos")
	restored, stranger := from.restoredCopy(t), newRig(t)
	put(ann, t, b, "after the backup")
	from.expect(t, api.MoveRequest{To: dir}, counts{pins: 1})

	restored.adoptAsAdministrator(t, dir)
	if got := restored.readObject(t, "photos"); got != "after the backup" ||
		strings.Contains(fmt.Sprint(restored.holdings(t)), "admin") {
		t.Errorf("the object is %q, with the holdings %v", got, restored.holdings(t))
	}
	stranger.addBucket(tenant(t, "token eve"), t, "photos")
	contains(t, stranger.adoptAsAdministrator(t, dir).Problems, "belongs to another account")
}
