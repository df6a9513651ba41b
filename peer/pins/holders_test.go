package pins

import (
	"context"
	"errors"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// The blocks of a pin with other holders stay here until these have them or the pin is removed.
func TestBlocksForOthersStayUntilTheyHaveThem(t *testing.T) {
	r := start(t)
	root, leaf := r.addTree("for others")
	pin := clusterapi.PinWithOpts(clusterapi.NewCid(root.Cid()),
		clusterapi.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1})
	pin.Allocations = append(pin.Allocations, testkit.PeerID(t))
	testkit.Must(t, r.o.Node.PinLocally(authz.AsOperator(t.Context()), pin))
	if _, err := r.o.Consensus.Commit(authz.AsOperator(t.Context()), consensus.CommitOptions{},
		pinset.PinOp(pin)); err != nil {
		t.Fatal(err)
	}
	stays := func(want bool) {
		t.Helper()
		testkit.Must(t, r.o.Reconciler.DropUnwanted(authz.AsOperator(t.Context())))
		ipfstest.Collect(t, r.node, r.o.Node)
		if has, err := r.node.Blockstore.Has(t.Context(), leaf.Cid()); err != nil || has != want {
			t.Errorf("the leaf is here: %t, %v; want %t", has, err, want)
		}
	}
	if err := r.awaitHolders(pin, pin, 0, r.o.ID)(authz.AsOperator(t.Context())); !errors.Is(err,
		holdings.ErrTooFewHolders) {
		t.Errorf("await: %v", err)
	}
	stays(true)
	testkit.Must(t, r.ForNode().Unpin(authz.AsOperator(t.Context()), root.Cid()))
	stays(false)
}

func TestAwaitHolders(t *testing.T) {
	r := start(t)
	root, _ := r.addTree("here")
	stranger := testkit.PeerID(t)
	pin := clusterapi.PinWithOpts(clusterapi.NewCid(root.Cid()),
		clusterapi.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1})
	pin.Allocations = append(pin.Allocations, stranger)

	err := r.awaitHolders(pin, pin, 0, r.o.ID)(authz.AsOperator(t.Context()))
	if !errors.Is(err, holdings.ErrTooFewHolders) ||
		!strings.Contains(err.Error(), stranger.String()) ||
		!strings.Contains(err.Error(), "0 of 1") {
		t.Errorf("a holder that is not there: %v", err)
	}
	ended, cancel := context.WithCancel(authz.AsOperator(t.Context()))
	cancel()
	if err := r.awaitHolders(pin, pin, 0, r.o.ID)(ended); !errors.Is(err, holdings.ErrTooFewHolders) ||
		!errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled wait: %v", err)
	}
	pin.Allocations = append(pin.Allocations, r.o.ID)
	pin.ReplicationFactorMin, pin.ReplicationFactorMax = 2, 2
	if err := r.awaitHolders(pin, pin, 0, r.o.ID)(authz.AsOperator(t.Context())); !errors.Is(err,
		holdings.ErrTooFewHolders) ||
		!strings.Contains(err.Error(), "1 of 2") {
		t.Errorf("a pin that only this peer holds: %v", err)
	}
}
