package peer

import (
	"path/filepath"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/test/testkit"
)

// summaryOf returns the status of a pin on its holders, as r reports it.
func summaryOf(t *testing.T, r *runningPeer, c clusterapi.Cid) pinstatus.Summary {
	t.Helper()
	pins, err := r.API().Summaries(authz.AsOperator(t.Context()), []clusterapi.Cid{c})
	testkit.Must(t, err)
	return pins[0]
}

// Every peer reports the status of a pin on all its holders, and the holders that do not respond.
func TestSummaries(t *testing.T) {
	dir, addrs := t.TempDir(), freePorts(t, 2)
	a := startPeer(t, testOptions(filepath.Join(dir, "a"), addrs[0], addrs...))
	b := startPeer(t, testOptions(filepath.Join(dir, "b"), addrs[1], addrs...))
	a.awaitReady()
	b.awaitReady()
	root, _ := a.addTree("held by both")
	a.pinned(root.Cid(), clusterapi.PinModeRecursive, "", false)
	held := clusterapi.NewCid(root.Cid())
	nowhere, _ := tree(t, "to be had nowhere")
	lost := clusterapi.NewCid(nowhere.Cid())
	one, _ := b.addTree("held by one")
	single := clusterapi.NewCid(one.Cid())
	for c, o := range map[clusterapi.Cid]clusterapi.PinOptions{
		lost:   {ReplicationFactorMin: -1, ReplicationFactorMax: -1},
		single: {ReplicationFactorMin: 1, ReplicationFactorMax: 1, UserAllocations: []peer.ID{b.ID()}},
	} {
		if _, err := a.API().Pin(authz.AsOperator(t.Context()), c, o); err != nil {
			t.Fatal(err)
		}
	}
	absent, _ := tree(t, "asked for by nobody")
	for _, r := range []*runningPeer{a, b} {
		eventually(t, "both hold it", func() bool {
			p := summaryOf(t, r, held)
			return p.Safe() && p.Held() == 2 && p.AckCopies == 2 && p.Away == 0
		})
		eventually(t, "both look for the blocks", func() bool {
			p := summaryOf(t, r, lost)
			return p.Pinned && !p.Safe() && len(p.Holders) == 2 &&
				p.Holders[0].Status == clusterapi.TrackerStatusPinning &&
				p.Holders[1].Status == clusterapi.TrackerStatusPinning
		})
		eventually(t, "one holds it", func() bool {
			p := summaryOf(t, r, single)
			return p.Safe() && len(p.Holders) == 1 && p.Holders[0].ID == b.ID().String()
		})
		if p := summaryOf(t, r, clusterapi.NewCid(absent.Cid())); p.Pinned || p.Safe() {
			t.Errorf("an unpinned CID has %+v", p)
		}
		for _, other := range []*runningPeer{a, b} {
			// Once they have exchanged hellos.
			eventually(t, r.opts.Name+" knows the node of "+other.opts.Name, func() bool {
				nodes, err := r.API().Nodes(authz.AsOperator(t.Context()))
				testkit.Must(t, err)
				addrs := nodes[other.ID()]
				return len(addrs) > 0 && strings.HasSuffix(addrs[0].String(),
					"/p2p/"+other.Node().Identity.String())
			})
		}
	}
	b.stop()
	if p := summaryOf(t, a, held); p.Safe() || p.Away != 1 || p.Held() != 1 {
		t.Errorf("while one is away, a pin of both has %+v", p)
	}
	if p := summaryOf(t, a, single); p.Safe() || p.Away != 1 || len(p.Holders) != 0 {
		t.Errorf("while its holder is away, a pin has %+v", p)
	}
}

// The leader records the IDs of the nodes once self is published, so they outlive their machines.
func TestLeaderRecordsNodeIDs(t *testing.T) {
	ctx, p := authz.AsOperator(t.Context()), startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	p.awaitReady()
	root, _ := p.addTree("published")
	_, self, err := p.Keys(ctx, false)
	if err == nil {
		err = p.Node().Namesys.Publish(ctx, self, path.FromCid(root.Cid()))
	}
	testkit.Must(t, err)
	key := space.Node + "/" + ipns.NameFromPeer(p.Node().Identity).String()
	eventually(t, "the ID of the node is recorded", func() bool {
		_, err := p.Replicated().Value(ctx, key)
		return err == nil
	})
}
