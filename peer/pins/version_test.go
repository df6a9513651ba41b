package pins

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/spill"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// publish commits a version of a name.
func (r *running) publish(version ipld.Node, previous clusterapi.Cid) error {
	ctx, cancel := context.WithTimeout(authz.AsOperator(r.t.Context()), 20*time.Second)
	defer cancel()
	c := clusterapi.NewCid(version.Cid())
	_, err := r.CommitUses(ctx, consensus.CommitOptions{}, authz.ForName+"site",
		[]NewContent{{c, previous}},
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
	testkit.Must(r.t, meanwhile())
	testkit.Must(r.t, r.node.DAG.Add(r.t.Context(), block))
}

// The shared block is removed, so a request that visits it waits.
func TestRequestVisitsOnlyTheNewBlocksOfAVersion(t *testing.T) {
	for name, remove := range map[string]func(*running, clusterapi.Cid) error{
		"the earlier one stays": nil,
		"its local pin goes": func(r *running, c clusterapi.Cid) error {
			return r.o.Node.Unpin(t.Context(), c.Cid)
		},
		"the pinset loses it": func(r *running, c clusterapi.Cid) error {
			_, err := r.CommitUses(authz.AsOperator(t.Context()), consensus.CommitOptions{},
				authz.ForName+"site", nil,
				func(context.Context) ([]records.Use, []pinset.Op, error) {
					return []records.Use{{Cid: c, Release: true}}, nil, nil
				})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t)
			ipfstest.Check(t, r.node, r.o.Node)
			first, shared := r.addTree("first")
			testkit.Must(t, r.publish(first, clusterapi.CidUndef))
			second, added := testkit.NextVersion(t, first)
			testkit.Must(t, r.node.DAG.Add(t.Context(), second))
			testkit.Must(t, r.node.Blockstore.DeleteBlock(t.Context(), shared.Cid()))
			published := make(chan error, 1)
			go func() { published <- r.publish(second, clusterapi.NewCid(first.Cid())) }()
			if remove != nil {
				r.supply(added, func() error { return remove(r, clusterapi.NewCid(first.Cid())) })
				added = shared
			}
			r.supply(added, func() error { return nil })
			testkit.Must(t, <-published)
			entry, err := r.o.Consensus.Local().Entry(t.Context(), clusterapi.NewCid(second.Cid()))
			if err != nil || entry.Previous.Cid != first.Cid() {
				t.Errorf("the holders learn of the earlier version %v, %v", entry.Previous, err)
			}
		})
	}
}

func TestSpillTargetMeasuresExactlyOnlyForAQuota(t *testing.T) {
	r := start(t)
	ipfstest.Check(t, r.node, r.o.Node)
	first, shared := r.addTree("first")
	second, added := testkit.NextVersion(t, first)
	err := errors.Join(r.publish(first, clusterapi.CidUndef),
		r.node.DAG.AddMany(t.Context(), []ipld.Node{second, added}))
	testkit.Must(t, err)
	bytes := uint64(len(second.RawData()) + len(shared.RawData()) + len(added.RawData()))
	for name, row := range map[string]struct {
		previous  clusterapi.Cid
		quota     uint64
		estimated bool
	}{
		"a version":            {clusterapi.NewCid(first.Cid()), 0, true},
		"a version with quota": {clusterapi.NewCid(first.Cid()), 1 << 20, false},
		"other content":        {clusterapi.CidUndef, 0, false},
	} {
		ctx := authz.WithOwner(t.Context(), authz.Owner{Name: "ann", MaxBytes: row.quota})
		space := r.NewSpillSpace()
		size, err := space.Hold(ctx,
			clusterapi.PinWithOpts(clusterapi.NewCid(second.Cid()),
				clusterapi.PinOptions{PinUpdate: row.previous}), 0)
		if want := (spill.Size{Bytes: bytes, Estimated: row.estimated}); size != want || err != nil {
			t.Errorf("%s: %+v, %v; want %+v", name, size, err, want)
		}
		space.End(ctx, true)
	}
}

// Without these reasons the spill target would wait a minute for the missing block.
func TestSpillTargetGivesUpEarly(t *testing.T) {
	r := start(t)
	root, leaf := r.addTree("incomplete")
	testkit.Must(t, r.node.Blockstore.DeleteBlock(t.Context(), leaf.Cid()))
	for name, row := range map[string]struct {
		quota       uint64
		idleTimeout time.Duration
		want        error
	}{
		"over the quota":           {1, 0, consensus.ErrOverBytes},
		"the source can fetch too": {0, time.Millisecond, ipfs.ErrNoProgress},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		ctx = authz.WithOwner(ctx, authz.Owner{Name: "ann", MaxBytes: row.quota})
		space := r.NewSpillSpace()
		_, err := space.Hold(ctx, clusterapi.PinCid(clusterapi.NewCid(root.Cid())), row.idleTimeout)
		if !errors.Is(err, row.want) {
			t.Errorf("%s: %v, want %v", name, err, row.want)
		}
		space.End(ctx, true)
		cancel()
	}
}
