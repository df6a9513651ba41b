package pins

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

// publish commits a version of a name.
func (r *running) publish(version ipld.Node, previous api.Cid) error {
	ctx, cancel := context.WithTimeout(consensus.AsOperator(r.t.Context()), 20*time.Second)
	defer cancel()
	c := api.NewCid(version.Cid())
	_, err := r.CommitUses(ctx, consensus.ForName+"site", []Gain{{c, previous}},
		func(context.Context) ([]records.Use, []pinset.Op, error) {
			return []records.Use{{Cid: c, Previous: previous}}, nil, nil
		})
	return err
}

// supply stores a block once a fetch waits for it, after a call of meanwhile.
func (r *running) supply(block ipld.Node, meanwhile func() error) {
	r.t.Helper()
	testkit.Eventually(r.t, 20*time.Second, "a fetch wants the block", func() bool {
		return slices.Contains(r.node.Bitswap.GetWantlist(), block.Cid())
	})
	if err := meanwhile(); err != nil {
		r.t.Fatal(err)
	}
	if err := r.node.DAG.Add(r.t.Context(), block); err != nil {
		r.t.Fatal(err)
	}
}

// The shared block is removed, so a request that visits it waits.
func TestRequestVisitsOnlyTheNewBlocksOfAVersion(t *testing.T) {
	for name, goes := range map[string]bool{"the earlier one stays": false, "it goes": true} {
		t.Run(name, func(t *testing.T) {
			r := start(t)
			r.o.Locker = r.node.Blockstore
			first, shared := r.addTree("first")
			if err := r.publish(first, api.CidUndef); err != nil {
				t.Fatal(err)
			}
			second, added := testkit.NextVersion(t, first)
			if err := r.node.DAG.Add(t.Context(), second); err != nil {
				t.Fatal(err)
			}
			if err := r.node.Blockstore.DeleteBlock(t.Context(), shared.Cid()); err != nil {
				t.Fatal(err)
			}
			published := make(chan error, 1)
			go func() { published <- r.publish(second, api.NewCid(first.Cid())) }()
			if goes {
				r.supply(added, func() error { return r.o.Node.Unpin(t.Context(), first.Cid()) })
				added = shared
			}
			r.supply(added, func() error { return nil })
			if err := <-published; err != nil {
				t.Fatal(err)
			}
			entry, err := r.o.Consensus.Local().Entry(t.Context(), api.NewCid(second.Cid()))
			if err != nil || entry.Previous.Cid != first.Cid() {
				t.Errorf("the holders learn of the earlier version %v, %v", entry.Previous, err)
			}
		})
	}
}
