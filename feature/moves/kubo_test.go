package moves

import (
	"io"
	"os"
	"testing"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/pinning/pinner/dspinner"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/repo/fsrepo"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// kuboRepo returns a repository with a pin, a file and a setting, and the CID of the pin's last
// block. A peer must have been started, because that loads kubo's datastores.
func kuboRepo(t *testing.T, name string) (dir, leaf string) {
	ctx := t.Context()
	identity, err := kuboconfig.CreateIdentity(io.Discard,
		[]options.KeyGenerateOption{options.Key.Type(options.Ed25519Key)})
	testkit.Must(t, err)
	conf, err := kuboconfig.InitWithIdentity(identity)
	testkit.Must(t, err)
	conf.Ipns.RecordLifetime = "72h"
	conf.Gateway.NoFetch, conf.Datastore.GCPeriod = true, "5m"
	dir = t.TempDir()
	testkit.Must(t, fsrepo.Init(dir, conf))
	repo, err := fsrepo.Open(dir)
	testkit.Must(t, err)

	dag := dags.LocalDAG(blockstore.NewBlockstore(repo.Datastore()))
	root, left, right := testkit.Tree(t, name)
	folder, top := unixfs.EmptyDirNode(), unixfs.EmptyDirNode()
	testkit.Must(t, top.AddNodeLink(name, folder))
	testkit.Must(t, dag.AddMany(ctx, []ipld.Node{root, left, right, folder, top}))
	testkit.Must(t, repo.Datastore().Put(ctx, node.FilesRootDatastoreKey, top.Cid().Bytes()))
	pinner, err := dspinner.New(ctx, repo.Datastore(), dag)
	testkit.Must(t, err)
	testkit.Must(t, pinner.Pin(ctx, root, true, name))
	testkit.Must(t, pinner.Close())
	testkit.Must(t, repo.Close())
	return dir, right.Cid().String()
}

func adoptRepository(t *testing.T, r *rig) {
	partial, served := kuboRepo(t, "left behind")
	contains(t, r.finish(t, api.MoveRequest{From: partial, Release: true}).Error, "adopt it first")
	r.expect(t, api.MoveRequest{From: partial, BlocksOnly: true}, counts{})
	refused := r.finish(t, api.MoveRequest{From: partial, Release: true})
	contains(t, refused.Error, "nothing was released", "--lost")
	contains(t, refused.Problems, "not in the cluster", "/left behind")
	if !r.hasBlock(t, served) || refused.Bytes > 0 {
		t.Errorf("a refused release has changed the store: %+v", refused)
	}
	released := r.expect(t, api.MoveRequest{From: partial, Release: true, Lost: true}, counts{})
	contains(t, released.Notes, "lacks 2 items", "keep it if you need")

	dir, leaf := kuboRepo(t, "adopted")
	testkit.WriteTree(t, dir, map[string]string{"denylists/a/b.deny": "/ipfs/" + leaf + "\n"})
	for _, q := range []api.MoveRequest{{From: dir}, {From: dir, BlocksOnly: true}} {
		contains(t, r.finish(t, q).Error, "gateway.denylist_dir")
	}
	testkit.Must(t, os.Remove(dir+"/denylists/a/b.deny"))
	want := counts{pins: 1, keys: 1, files: 1, settings: 1}
	r.expect(t, api.MoveRequest{From: dir, DryRun: true}, want)
	if r.hasBlock(t, leaf) {
		t.Error("a dry run serves the repository")
	}
	contains(t, r.expect(t, api.MoveRequest{From: dir}, want).Notes, "settings: Gateway.NoFetch",
		"alternatives: Datastore.GCPeriod")
	want.known = 4
	if again := r.expect(t, api.MoveRequest{From: dir}, want); len(again.Warnings) > 0 {
		t.Errorf("the key has kept its name, but the adoption warns: %q", again.Warnings)
	}
	contains(t, r.expect(t, api.MoveRequest{From: dir, Release: true}, counts{}).Notes, "may delete")
	testkit.Must(t, os.RemoveAll(dir))
	if !r.hasBlock(t, leaf) {
		t.Error("the release has not copied the blocks")
	}

	second, _ := kuboRepo(t, "second")
	for _, dry := range []bool{true, false} {
		contains(t, r.finish(t, api.MoveRequest{From: second, DryRun: dry}).Warnings,
			"key self gets ANOTHER IPNS NAME", "/ipns/k51", "publish with the key self-")
	}
}

// Kubo's Bloom filter knows only the blocks of the start and later writes.
func TestAdoptionWithABloomFilter(t *testing.T) {
	r := newIdleRigOn(t, peertest.Start(t, func(o *peer.Options) {
		withSecret(o)
		local := o.ConfigureIPFS
		o.ConfigureIPFS = func(conf *kuboconfig.Config) error {
			conf.Datastore.BloomFilterSize = 1 << 10
			return local(conf)
		}
	}))
	r.serve(t)
	dir, leaf := kuboRepo(t, "filtered")
	r.expect(t, api.MoveRequest{From: dir, BlocksOnly: true}, counts{})
	if !r.hasBlock(t, leaf) {
		t.Error("the node does not find an adopted block")
	}
}
