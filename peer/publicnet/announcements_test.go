package publicnet

import (
	"context"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

func TestVisitNamesTheFailedStep(t *testing.T) {
	node, gone := ipfstest.New(t), ipfstest.New(t)
	block, _, _ := testkit.Tree(t, "visited")
	if err := node.DAG.Add(t.Context(), block); err != nil {
		t.Fatal(err)
	}
	expect := func(step string, addrs ...ma.Multiaddr) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		got := visit(ctx, peer.AddrInfo{ID: node.Identity, Addrs: addrs}, block.Cid())
		if got.Step != step || got.OK != (step == wire.StepBlock) {
			t.Errorf("at %s: got %+v, want the step %s", addrs, got, step)
		}
	}
	other := gone.PeerHost.Addrs()[0]
	expect(wire.StepBlock, node.PeerHost.Addrs()...)
	expect(wire.StepAddress)
	expect(wire.StepAddress, other)
	expect(wire.StepRelay, ma.StringCast(other.String()+"/p2p/"+gone.Identity.String()+"/p2p-circuit"))
	if err := gone.PeerHost.Network().Close(); err != nil {
		t.Fatal(err)
	}
	expect(wire.StepPort, other)
}

// A new pin is not overdue, and neither is one that other members announce.
func TestOverdueAfterTwoReviews(t *testing.T) {
	node := ipfstest.New(t)
	pins, err := ipfs.NewLocalPins(node, reach.Rule{})
	if err != nil {
		t.Fatal(err)
	}
	_, mine, others := testkit.Tree(t, "late")
	for _, c := range []cid.Cid{mine.Cid(), others.Cid()} {
		if err := pins.PinLocally(t.Context(), api.PinCid(api.NewCid(c))); err != nil {
			t.Fatal(err)
		}
	}
	f, late := &Monitor{o: MonitorOptions{Node: node, Pins: pins, Mine: mine.Cid().Equals}},
		cid.NewSet()
	for want := range int64(2) {
		if late, err = f.review(t.Context(), late); err != nil || f.Overdue() != want {
			t.Errorf("got %d overdue pins, want %d: %v", f.Overdue(), want, err)
		}
	}
}
