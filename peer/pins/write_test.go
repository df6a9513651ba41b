package pins

import (
	"context"
	"errors"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	block "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/prefetch"
	"github.com/underlay/underlay/peer/pins/spill"
	"github.com/underlay/underlay/test/testkit"
)

// useOf returns the decision that adds one use of a CID.
func useOf(c clusterapi.Cid) Decide {
	return func(context.Context) ([]records.Use, []pinset.Op, error) {
		return []records.Use{{Cid: c}}, nil, nil
	}
}

// A write sees the blocks that are stored with its context, and every kind of commit gets the
// write. The offer of a small root needs both.
func TestWriteReachesTheStoreAndTheCommit(t *testing.T) {
	r := start(t)
	var offered []clusterapi.Cid
	r.o.Prefetcher = prefetch.New(prefetch.Options{Offer: func(b block.Block, _ []peer.ID) {
		offered = append(offered, clusterapi.NewCid(b.Cid()))
	}})
	errOf := func(_ any, err error) error { return err }
	for name, commit := range map[string]func(context.Context, Write, clusterapi.Cid) error{
		"a command of kubo": func(ctx context.Context, _ Write, c clusterapi.Cid) error {
			return errOf(r.ForNode().PinAndCommit(ctx, c.Cid, clusterapi.PinModeRecursive, "", allStored))
		},
		"an upload": func(ctx context.Context, w Write, c clusterapi.Cid) error {
			return errOf(r.PinUploaded(ctx, w, c, clusterapi.PinOptions{}, nil))
		},
		"a use": func(ctx context.Context, w Write, c clusterapi.Cid) error {
			return errOf(r.commitUses(ctx, w, authz.ForName+"site", []NewContent{{Cid: c}}, useOf(c)))
		},
		"an adoption": func(ctx context.Context, w Write, c clusterapi.Cid) error {
			return errOf(r.Adopt(ctx, w, []clusterapi.Pin{clusterapi.PinCid(c)}, false))
		},
	} {
		ctx, w := r.BeginWrite(authz.AsOperator(t.Context()),
			WriteOptions{Protect: true, Announce: true})
		leaf := merkledag.NewRawNode([]byte(name))
		c := clusterapi.NewCid(leaf.Cid())
		err := errors.Join(r.node.DAG.Add(blocks.WithoutOverflow(ctx), leaf), commit(ctx, w, c))
		w.End()
		if err != nil || !slices.Contains(offered, c) {
			t.Errorf("%s has not offered its root: %v", name, err)
		}
	}
}

func TestOnlyASpillingWriteHasAnOverflow(t *testing.T) {
	r := start(t)
	for _, spills := range []bool{false, true} {
		ctx, w := r.BeginWrite(t.Context(), WriteOptions{Spill: spills})
		if has := blocks.WriteOf(ctx).Overflow() != nil; has != spills {
			t.Errorf("a write with Spill=%t has an overflow: %t", spills, has)
		}
		if blocks.WriteOf(blocks.WithoutOverflow(ctx)).Overflow() != nil {
			t.Errorf("a write with Spill=%t keeps an overflow that was removed", spills)
		}
		w.End()
	}
}

// A peer cannot measure content that is on its spill target. A quota counts the spill target's
// exact size, but no estimate.
func TestQuotaCountsTheSizeFromASpillTarget(t *testing.T) {
	r := start(t)
	for name, commit := range map[string]func(context.Context, Write, clusterapi.Cid) error{
		"a pin": func(ctx context.Context, w Write, c clusterapi.Cid) error {
			_, err := r.commitClaim(ctx, w, c, r.withOptions(ctx, c, clusterapi.PinOptions{}))
			return err
		},
		"an update": func(ctx context.Context, w Write, c clusterapi.Cid) error {
			_, err := r.commitUpdate(ctx, w, nil, pinset.Entry{Cid: c}, clusterapi.PinCid(c))
			return err
		},
		"a use": func(ctx context.Context, w Write, c clusterapi.Cid) error {
			_, err := r.commitUses(ctx, w, authz.ForName+"site", nil, useOf(c))
			return err
		},
	} {
		ctx := authz.WithOwner(t.Context(), authz.Owner{Name: name, MaxBytes: 1000})
		root, _ := r.addTree(name)
		c := clusterapi.NewCid(root.Cid())
		for _, row := range []struct {
			size spill.Size
			want error
		}{
			{spill.Size{Bytes: 1001}, consensus.ErrOverBytes},
			{spill.Size{Bytes: 1001, Estimated: true}, nil},
		} {
			spilled := gatheredPins{c: {pin: clusterapi.PinCid(c), spillTarget: testkit.PeerID(t),
				size: row.size}}
			if err := commit(ctx, Write{gathered: spilled}, c); !errors.Is(err, row.want) {
				t.Errorf("%s of %+v: got %v, want %v", name, row.size, err, row.want)
			}
		}
	}
}
