package ipns

import (
	"context"
	"testing"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
)

func TestNodeIDsAreAliasesOfSelf(t *testing.T) {
	ctx, s := authz.AsOperator(t.Context()), newState(t)
	n := newNames(t, s)
	ownKey, imported := newKey(t)
	_, node := newKey(t)
	_, stranger := newKey(t)
	members := []peer.ID{node.Peer(), imported.Peer()}
	n.o.Nodes = func(context.Context) []peer.ID { return members }
	ring, err := s.keys.Open(ctx)
	if err == nil {
		err = ring.Put("imported", ownKey)
	}
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]bool{node.String(): true, node.Peer().String(): true,
		imported.String(): false, stranger.String(): false, "other": false} {
		if got := n.MeansSelf(ctx, key); got != want {
			t.Errorf("MeansSelf(%s) = %t", key, got)
		}
	}
	tenant := authz.WithOwner(ctx, authz.Owner{Name: "tenant", Tenant: true})
	if n.MeansSelf(tenant, node.String()) {
		t.Error("a node's ID means the self of a tenant")
	}

	system, value, own := n.Node().Namesys, newPath(t, "self"), newPath(t, "own")
	if err := system.Publish(ctx, ring.Self, value); err != nil {
		t.Fatal(err)
	}
	if err := system.Publish(ctx, ownKey, own); err != nil {
		t.Fatal(err)
	}
	below, _ := path.Join(value, "a")
	wantResolved(t, n, pathOf(t, node, "a"), below)
	wantResolved(t, n, imported.AsPath(), own)
	// The gateway checks each step against the denylist, so self must be a step.
	self, _ := n.publishedSelf(ctx)
	step, _ := system.Resolve(ctx, node.AsPath(), namesys.ResolveWithDepth(1))
	if step.Path == nil || step.Path.String() != self.AsPath().String() {
		t.Errorf("the first step leads to %v, want %s", step.Path, self)
	}

	if _, err := n.RecordNodesTask().Do(ctx); err != nil {
		t.Fatal(err)
	}
	members = nil
	wantResolved(t, n, node.AsPath(), value)
	if n.isNode(ctx, stranger) {
		t.Error("a stranger's name is an alias")
	}
}
