package pins

import (
	"context"
	"log/slog"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
	"github.com/underlay/underlay/test/testkit/lone"
)

// running is the pinset of a cluster of one peer, with its node.
type running struct {
	*Pinset
	node *core.IpfsNode
	t    *testing.T
}

func start(t *testing.T) *running {
	t.Helper()
	h, c := lone.OpenHost(t, t.TempDir())
	<-c.Ready(t.Context())
	node, log := ipfstest.New(t), slog.New(slog.DiscardHandler)
	local, err := ipfs.NewLocalPins(node, reach.Rule{})
	testkit.Must(t, err)
	alive := func(id peer.ID) bool { return id == h.ID() }
	var status *holdings.Holdings
	follows := reconcile.New(reconcile.Options{ID: h.ID(), Node: reconcile.KuboNode(node),
		Pins: local, Feed: c, Workers: 1, Logger: log,
		Confirmed: func(ctx context.Context, pin clusterapi.Pin, index uint64) bool {
			return status.Confirmed(ctx, pin, index)
		}})
	status = holdings.Open(holdings.Options{Host: h, Pinset: c, Local: follows, Logger: log,
		Alive:        alive,
		StallTimeout: func() time.Duration { return 100 * time.Millisecond }})
	t.Cleanup(func() {
		if err := status.Close(); err != nil {
			t.Error(err)
		}
	})
	return &running{node: node, t: t, Pinset: New(Options{
		ID: h.ID(), Consensus: c, Node: local, DAG: node.DAG, Reconciler: follows, Holdings: status,
		Cluster: func(context.Context) (placement.Cluster, error) { return placement.Cluster{}, nil },
		Alive:   alive, ReserveSpace: func([]peer.ID, uint64) {},
		Policy:      replication.New(c, replication.Copies{Min: -1, Max: -1}),
		AckReplicas: func() int { return 2 }, Now: time.Now, Logger: log,
	})}
}

// addTree stores a root with a leaf on the node.
func (r *running) addTree(name string) (root, leaf *merkledag.ProtoNode) {
	r.t.Helper()
	root, leaf, other := testkit.Tree(r.t, name)
	for _, n := range []*merkledag.ProtoNode{root, leaf, other} {
		testkit.Must(r.t, r.node.DAG.Add(r.t.Context(), n))
	}
	return root, leaf
}

// pinsOn returns n pins with one holder.
func pinsOn(t *testing.T, n int, holder peer.ID) []clusterapi.Pin {
	t.Helper()
	pins := make([]clusterapi.Pin, n)
	for i := range pins {
		root, _, _ := testkit.Tree(t, string(rune('a'+i)))
		pins[i] = clusterapi.PinWithOpts(clusterapi.NewCid(root.Cid()),
			clusterapi.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1})
		pins[i].Allocations = []peer.ID{holder}
	}
	return pins
}

func nothingStays(context.Context, pinset.Claim, uint64, bool) bool { return false }

// restorePins restores a single batch, which replaces the current claims.
func (r *running) restorePins(ctx context.Context, pins []backup.Pin,
	remove []clusterapi.Cid) error {
	return r.BeginRestore(nil).Commit(ctx, pins, remove, nothingStays)
}
