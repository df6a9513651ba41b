package files

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// change runs and commits an operation on some paths.
func (r rig) change(ctx context.Context, do func(*mfs.Root) error, paths ...string) {
	r.t.Helper()
	root, end, err := r.Begin(ctx, paths...)
	testkit.Must(r.t, err)
	testkit.Must(r.t, errors.Join(do(root), end()(ctx)))
}

// addFolder adds a folder whose entries all link to one stored file.
func (r rig) addFolder(ctx context.Context, path string, entries int) {
	r.t.Helper()
	folder, file := unixfs.EmptyDirNode(), leaf("entry")
	for i := range entries {
		testkit.Must(r.t, folder.AddNodeLink(fmt.Sprint("entry-", i), file))
	}
	testkit.Must(r.t, r.DAG().Add(ctx, file))
	r.change(ctx, func(root *mfs.Root) error { return mfs.PutNode(root, path, folder) }, path)
}

func (r rig) isStored(ctx context.Context, node ipld.Node) bool {
	has, err := r.blocks.Has(ctx, node.Cid())
	testkit.Must(r.t, err)
	return has
}

// Decoding or encoding a folder, and listing its links, allocate at least once for each entry.
func TestCostOfAChangeInALargeFolder(t *testing.T) {
	r, ctx := newSerialRig(t), authz.AsOperator(t.Context())
	const entries = 4000
	r.addFolder(ctx, "/large", entries)
	fewest := ^uint64(0) // background work only adds to a count
	for i := range 5 {
		path := fmt.Sprint("/large/new-", i)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r.change(ctx, func(root *mfs.Root) error {
			return mfs.Mkdir(root, path, mfs.MkdirOpts{Flush: true})
		}, path)
		if node, err := r.lookUp(ctx, path); node == nil {
			t.Fatalf("%s is missing: %v", path, err)
		}
		runtime.ReadMemStats(&after)
		fewest = min(fewest, after.Mallocs-before.Mallocs)
	}
	if t.Logf("%d allocations", fewest); fewest > entries {
		t.Errorf("a change and a read have allocated %d times, for %d entries", fewest, entries)
	}
}

// The new empty folder equals the sparse form of its parent, which is never stored.
func TestOnlyFinalFoldersAreStored(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	r.addFolder(ctx, "/folder", 3)
	empty, passing := unixfs.EmptyDirNode(), unixfs.EmptyDirNodeWithStat(0o700, time.Time{})
	testkit.Must(t, r.blocks.DeleteBlock(ctx, empty.Cid()))
	r.change(ctx, func(root *mfs.Root) error {
		return errors.Join(mfs.PutNode(root, "/passing", passing),
			root.GetDirectory().Unlink("passing"), mfs.Mkdir(root, "/folder/new", mfs.MkdirOpts{}))
	}, "/passing", "/folder/new")
	if !r.isStored(ctx, empty) || r.isStored(ctx, passing) {
		t.Errorf("the new folder is stored: %t; the removed one: %t", r.isStored(ctx, empty),
			r.isStored(ctx, passing))
	}
}

func TestDraftIsBounded(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	var folders []ipld.Node
	r.change(ctx, func(root *mfs.Root) (err error) {
		for i := range 6 {
			folder := unixfs.EmptyDirNode()
			name := fmt.Sprint(i, strings.Repeat("x", maxDraftBytes/5))
			err = errors.Join(err, folder.AddNodeLink(name, leaf("file")),
				mfs.PutNode(root, fmt.Sprint("/", i), folder))
			folders = append(folders, folder)
		}
		if !r.isStored(ctx, folders[0]) {
			t.Error("all folders are still in memory")
		}
		return err
	})
	for i, folder := range folders {
		if !r.isStored(ctx, folder) {
			t.Errorf("folder %d is not stored", i)
		}
	}
}

// An upload adds its nodes to the root of the writer, so an operation beside it uses that too.
func TestOperationBesideAnUpload(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	r.addFolder(ctx, "/before", 1)
	upload, commit, err := r.Join(ctx)
	testkit.Must(t, err)
	testkit.Must(t, mfs.PutNode(upload, "/first", leaf("first")))
	r.change(ctx, func(root *mfs.Root) error { return mfs.PutNode(root, "/f", leaf("f")) }, "/f")
	testkit.Must(t, errors.Join(mfs.PutNode(upload, "/second", leaf("second")), commit(ctx)))
	r.expect(ctx, "before f first second")
}
