package peer

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// The directory knows the blocks and public addresses of living members, but no private object.
func TestDirectory(t *testing.T) {
	const public = "/ip4/45.0.0.1/udp/9/utp" // no node has this transport, so none dials it
	dir, addrs := t.TempDir(), freePorts(t, 2)
	start := func(i int) *runningPeer {
		o := testOptions(filepath.Join(dir, fmt.Sprint(i)), addrs[i], addrs...)
		onLoopback := o.ConfigureIPFS
		o.ConfigureIPFS = func(conf *kuboconfig.Config) error {
			conf.Addresses.AppendAnnounce = []string{public}
			return onLoopback(conf)
		}
		return startPeer(t, o)
	}
	a, b := start(0), start(1)
	a.awaitReady()
	b.awaitReady()
	d, ctx := a.Directory(), authz.AsOperator(t.Context())
	holds := func(c cid.Cid, want ...peer.ID) bool {
		got, err := d.Holders(ctx, c)
		return err == nil && slices.Equal(got, want)
	}
	_, leaf := b.addTree("elsewhere")
	eventually(t, "the other member has the leaf", func() bool {
		return holds(leaf.Cid(), b.node.Identity)
	})

	object := merkledag.NewRawNode([]byte("ciphertext"))
	testkit.Must(t, a.Node().DAG.Add(ctx, object))
	if _, err := a.API().Pin(ctx, clusterapi.NewCid(object.Cid()),
		clusterapi.PinOptions{Name: authz.PrivatePin + "s3://vault"}); err != nil {
		t.Fatal(err)
	}
	if err := a.consensus.Barrier(ctx); err != nil { // the directory reads the applied state
		t.Fatal(err)
	}
	hash := object.Cid().Hash()
	for _, c := range []cid.Cid{object.Cid(), cid.NewCidV0(hash), cid.NewCidV1(cid.DagCBOR, hash)} {
		if !holds(c) {
			t.Errorf("the private object has holders as %s", c)
		}
	}

	if got := d.Addrs(ctx, b.node.Identity); got != nil {
		t.Errorf("a private cluster shows the addresses %v", got)
	}
	d = Directory{&Peer{opts: Options{Public: true}, node: a.node, consensus: a.consensus,
		members: a.members}} // the nodes stay outside the public network
	for node, want := range map[peer.ID]string{a.node.Identity: public, b.node.Identity: public,
		testkit.PeerID(t): ""} {
		if got := fmt.Sprint(d.Addrs(ctx, node)); got != "["+want+"]" {
			t.Errorf("got the addresses %s, want [%s]", got, want)
		}
	}
	b.stop()
	eventually(t, "a dead member has no addresses and no blocks", func() bool {
		return d.Addrs(ctx, b.node.Identity) == nil && holds(leaf.Cid())
	})
}
