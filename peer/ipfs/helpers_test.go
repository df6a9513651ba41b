package ipfs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/test/testkit"
)

// onLoopback keeps the node of a test on loopback.
func onLoopback(conf *kuboconfig.Config) error {
	conf.Addresses.Swarm = []string{"/ip4/127.0.0.1/tcp/0"}
	return nil
}

// buildConfig returns an Options.BuildConfig that keeps the node on loopback, and makes further
// changes.
func buildConfig(changes ...func(*kuboconfig.Config) error) func(*kuboconfig.Config) (
	map[string]any, error) {
	return func(conf *kuboconfig.Config) (map[string]any, error) {
		err := onLoopback(conf)
		for _, f := range changes {
			err = errors.Join(err, f(conf))
		}
		tree, invalid := kuboconfig.ToMap(conf)
		return tree, errors.Join(err, invalid)
	}
}

// openNode opens a private node on dir. The end of the test closes it, unless closeNode did.
func openNode(t testing.TB, dir string,
	configure ...func(*kuboconfig.Config) error) *core.IpfsNode {
	t.Helper()
	node, err := Open(context.Background(), Options{Dir: dir, BuildConfig: buildConfig(configure...),
		CloseTimeout: 10 * time.Second})
	if err != nil {
		t.Fatalf("open node: %v", err)
	}
	t.Cleanup(func() { closeNode(t, node) })
	return node
}

func newNode(t testing.TB) *core.IpfsNode {
	t.Helper()
	return openNode(t, t.TempDir()+"/ipfs")
}

func newPins(t testing.TB, node *core.IpfsNode) *LocalPins {
	t.Helper()
	pins, err := NewLocalPins(node,
		reach.Networks([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}))
	testkit.Must(t, err)
	return pins
}

func closeNode(t testing.TB, node *core.IpfsNode) {
	t.Helper()
	if err := Close(node); err != nil {
		t.Errorf("close node: %v", err)
	}
}

func nodeSettings(t testing.TB, node *core.IpfsNode) *kuboconfig.Config {
	t.Helper()
	conf, err := node.Repo.Config()
	if err != nil {
		t.Fatalf("read configuration: %v", err)
	}
	return conf
}

// tree is a root with two leaves below it.
type tree struct{ root, left, right *merkledag.ProtoNode }

// makeTree makes a tree whose content depends on the name.
func makeTree(t testing.TB, name string) tree {
	t.Helper()
	root, left, right := testkit.Tree(t, name)
	return tree{root, left, right}
}

func (tr tree) nodes() []ipld.Node { return []ipld.Node{tr.root, tr.left, tr.right} }

// addTree makes a tree and stores it on the node.
func addTree(t testing.TB, node *core.IpfsNode, name string) tree {
	t.Helper()
	tr := makeTree(t, name)
	if err := node.DAG.AddMany(t.Context(), tr.nodes()); err != nil {
		t.Fatalf("store tree: %v", err)
	}
	return tr
}

func pinOf(n ipld.Node, mode clusterapi.PinMode) clusterapi.Pin {
	return clusterapi.PinWithOpts(clusterapi.NewCid(n.Cid()), clusterapi.PinOptions{Mode: mode})
}

// stored reports which blocks are in the node's own store.
func stored(t testing.TB, node *core.IpfsNode, cids ...cid.Cid) []bool {
	t.Helper()
	has := make([]bool, len(cids))
	for i, c := range cids {
		var err error
		if has[i], err = node.Blockstore.Has(t.Context(), c); err != nil {
			t.Fatalf("look for block: %v", err)
		}
	}
	return has
}

// rawBlocks makes n different blocks.
func rawBlocks(n int) []*merkledag.RawNode {
	out := make([]*merkledag.RawNode, n)
	for i := range out {
		out[i] = merkledag.NewRawNode(bytes.Repeat([]byte(fmt.Sprintf("block %d ", i)), 20))
	}
	return out
}

// within bounds a step that must not hang.
func within(t testing.TB, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
