package pins

import (
	"context"
	"errors"
	"fmt"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

// claimBy returns a claim on every peer.
func claimBy(owner, account string, mode clusterapi.PinMode) pinset.Claim {
	return pinset.Claim{Owner: owner, Account: account, Pin: clusterapi.PinWithOpts(
		clusterapi.CidUndef,
		clusterapi.PinOptions{Mode: mode, ReplicationFactorMin: -1, ReplicationFactorMax: -1})}
}

// entryOp returns the operation that stores a pin with a recorded size.
func entryOp(c clusterapi.Cid, bytes uint64, claims ...pinset.Claim) pinset.Op {
	e := pinset.Entry{Cid: c}
	e.Bytes = bytes
	for _, claim := range claims {
		claim.Pin.Cid = c
		e = e.With(claim)
	}
	return e.Op()
}

// Each account counts a pin once, with any kind of claim and without a quota. A size that neither
// the pinset nor a holder knows is not zero.
func TestUsage(t *testing.T) {
	const direct, recursive = clusterapi.PinModeDirect, clusterapi.PinModeRecursive
	r, ctx := start(t), authz.AsOperator(t.Context())
	root, _ := r.addTree("shared")
	rootBytes := uint64(len(root.RawData()))
	absent := func(name string) clusterapi.Cid {
		root, _, _ := testkit.Tree(t, name)
		return clusterapi.NewCid(root.Cid())
	}
	held := map[clusterapi.Cid]uint64{absent("fetched"): 20, absent("now direct"): 3}
	ops := []pinset.Op{
		entryOp(clusterapi.NewCid(root.Cid()), 1000, claimBy("ann", "", recursive),
			claimBy(authz.ForRequest+"1", "ann", recursive), claimBy("dot", "", direct),
			claimBy(authz.ForBucket+"b", "bob", recursive), claimBy("", "", recursive),
			claimBy(authz.ForName+"n", authz.ByCluster, recursive)),
		entryOp(absent("fetched"), 0, claimBy("ann", "", recursive)),
		entryOp(absent("now direct"), 5000, claimBy("dot", "", direct)),
	}
	for i := range sizeBatch + 1 {
		ops = append(ops, entryOp(absent(fmt.Sprint("lost ", i)), 0, claimBy("bob", "", recursive)))
	}
	testkit.Must(t, records.Commit(ctx, r.o.Consensus, ops...))

	operator := api.AccountUsage{ID: authz.ByCluster, Pins: 1, Bytes: 1000}
	bob := api.AccountUsage{ID: "bob", Pins: sizeBatch + 2, Bytes: 1000, Unmeasured: sizeBatch + 1}
	for name, c := range map[string]struct {
		failure error
		want    []api.AccountUsage
	}{
		"the holder replies": {nil, []api.AccountUsage{operator, bob,
			{ID: "ann", Pins: 2, Bytes: 1020}, {ID: "dot", Pins: 2, Bytes: rootBytes + 3}}},
		"the holder fails": {errors.New("no reply"), []api.AccountUsage{operator, bob,
			{ID: "ann", Pins: 2, Bytes: 1000, Unmeasured: 1},
			{ID: "dot", Pins: 2, Bytes: rootBytes, Unmeasured: 1}}},
	} {
		got, err := r.Usage(ctx,
			func(_ context.Context, _ peer.ID, cids []clusterapi.Cid) (sizes []uint64, _ error) {
				for _, asked := range cids {
					sizes = append(sizes, held[asked])
				}
				return sizes, c.failure
			})
		if err != nil || len(got) != len(c.want) {
			t.Fatalf("%s: %v, %v; want %d accounts", name, got, err, len(c.want))
		}
		for _, want := range c.want {
			if usage := got[want.ID]; usage == nil || *usage != want {
				t.Errorf("%s: %+v, want %+v", name, usage, want)
			}
		}
	}
}
