package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

const coldPackSize = 64 << 10

// coldRig is a peer whose place is a directory.
type coldRig struct {
	rig
	volume     string
	maintainer ipfs.Maintainer
}

func newColdRig(t *testing.T) coldRig {
	o, dir, volume := newRig(t).opts, filepath.Join(t.TempDir(), "ipfs"), t.TempDir()
	place := filepath.Join(t.TempDir(), "place")
	testkit.Must(t, os.Symlink(volume, place))
	var err error
	o.Node, err = ipfs.Open(context.Background(), ipfs.Options{Dir: dir, CloseTimeout: time.Minute,
		Cold: &packs.ColdOptions{Place: cold.New(cold.Options{Place: place, Data: dir}),
			Round: 3 * time.Second, PackSize: coldPackSize},
		BuildConfig: func(conf *kuboconfig.Config) (map[string]any, error) {
			conf.Addresses.Swarm = []string{"/ip4/127.0.0.1/tcp/0"}
			return kuboconfig.ToMap(conf)
		}})
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, ipfs.Close(o.Node)) })
	pins, err := ipfs.NewLocalPins(o.Node, reach.Networks(nil))
	testkit.Must(t, err)
	o.Hold = pins.HoldAll
	r := coldRig{open(t, o), volume, ipfs.NewMaintainer(o.Node, pins, o.Logger)}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	succeed := func(context.Context) error { return nil }
	never := func(context.Context) bool { return false }
	hooks := ipfs.MaintenanceHooks{DropUnwanted: succeed, CheckFiles: succeed, EndPausedUploads: never,
		Shared: never, HasFetchedAll: never, AfterDoubt: func() {}, NoteRemoval: func() {},
		VerifyEvery: func() time.Duration { return 0 },
		Cold: packs.ColdHooks{MayUpload: succeed,
			Owner: func(context.Context) (cluster, peer string) { return "cluster", "peer" }}}
	serving.Go(func() { _ = r.maintainer.Serve(t.Context(), hooks) }) // it ends with the test
	return r
}

func (r coldRig) status() packs.ColdStatus {
	space, err := r.maintainer.Space()
	testkit.Must(r.t, err)
	return space.Cold.ColdStatus
}

// coldFolder stores a folder, and waits until its files are only in the place.
func (r coldRig) coldFolder(ctx context.Context, contents ...string) *merkledag.ProtoNode {
	folder := unixfs.EmptyDirNode()
	put := func(node ipld.Node) {
		r.t.Cleanup(r.Hold(ctx, node.Cid())) // a full store collects garbage
		testkit.Must(r.t, r.blocks.Put(ctx, node))
	}
	for _, content := range contents {
		put(leaf(content))
		testkit.Must(r.t, folder.AddNodeLink(content, leaf(content)))
	}
	put(leaf(string(testkit.RandomBytes(coldPackSize))))
	put(leaf("the pack of " + contents[0] + " is full"))
	r.maintainer.Limit(blocks.Limits{Max: 1})
	testkit.Eventually(r.t, time.Minute, "the files are cold", func() bool {
		return !slices.ContainsFunc(folder.Links(), func(l *ipld.Link) bool {
			return !r.blocks.cold.IsCold(l.Cid)
		})
	})
	r.maintainer.Limit(blocks.Limits{})
	put(folder)
	return folder
}

// link adds a folder to the tree, as files/cp does after Prepare.
func (r coldRig) link(ctx context.Context, name string, folder *merkledag.ProtoNode) error {
	root, end, err := r.Begin(ctx)
	testkit.Must(r.t, err)
	return errors.Join(mfs.PutNode(root, "/"+name, folder), end()(ctx))
}

// A change reads no cold block while the place works. Afterwards, it counts none.
func TestChangeWithColdBlocks(t *testing.T) {
	r, ctx := newColdRig(t), authz.AsOperator(t.Context())
	var many []string
	for i := range 2 * prepareBlocks {
		many = append(many, fmt.Sprint("file ", i))
	}
	large := r.coldFolder(ctx, many...)
	linked, listed := r.coldFolder(ctx, "linked"), r.coldFolder(ctx, "listed")
	r.coldFolder(ctx, "last")
	before := r.status().Reads
	testkit.Must(t, r.Prepare(ctx, large.Cid()))
	testkit.Must(t, r.link(ctx, "large", large))
	if reads := r.status().Reads - before; reads != 0 {
		t.Errorf("a copy of %d cold files has read %d", len(many), reads)
	}

	testkit.Must(t, os.Rename(r.volume, r.volume+".away"))
	testkit.Eventually(t, time.Minute, "the place is in doubt",
		func() bool { return r.status().Doubt != nil })
	var list bytes.Buffer
	holdItem{cid: listed.Links()[0].Cid}.appendTo(&list)
	steps := map[string]func() error{
		"Prepare":  func() error { return r.Prepare(ctx, linked.Cid()) },
		"a change": func() error { return r.link(ctx, "linked", linked) },
		"a list":   func() error { return r.system("").accept(ctx, 0, bytes.NewReader(list.Bytes())) },
	}
	for name, step := range steps {
		if err := step(); !errors.Is(err, packs.ErrCannotRead) {
			t.Errorf("%s with a block that nobody can read: got %v", name, err)
		}
	}
	r.expect(ctx, "large")

	member := r.another()
	testkit.Must(t, member.blocks.Put(ctx, leaf("linked")))
	testkit.Must(t, member.blocks.Put(ctx, leaf("listed")))
	for name, step := range steps {
		if err := step(); err != nil {
			t.Errorf("%s with a block that a member has: %v", name, err)
		}
	}
	for _, c := range []cid.Cid{leaf("linked").Cid(), leaf("listed").Cid()} {
		if _, err := r.blocks.Get(ctx, c); err != nil {
			t.Errorf("a copy has counted, but is not readable: %v", err)
		}
	}

	// Beyond the first MiB nothing is stored again, because that might fill the disk.
	first := leaf(string(testkit.RandomBytes(inlineLimit)))
	testkit.Must(t, r.blocks.Put(ctx, first))
	testkit.Must(t, member.blocks.Put(ctx, leaf("last")))
	list.Reset()
	holdItem{cid: first.Cid()}.appendTo(&list)
	holdItem{cid: leaf("last").Cid()}.appendTo(&list)
	if err := steps["a list"](); !errors.Is(err, packs.ErrCannotRead) {
		t.Errorf("a long list with a block in doubt: got %v", err)
	}
}
