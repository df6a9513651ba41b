package pins

import (
	"context"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// The log's first entry is removed, so a request that visits it waits.
func TestAppendVisitsOnlyItsOwnBlocks(t *testing.T) {
	for name, row := range map[string]struct {
		length int
		remove func(context.Context, *running, cid.Cid) error
	}{
		"a short log": {length: 5},
		"a long log":  {length: 400},
		"the local pin goes": {5, func(ctx context.Context, r *running, c cid.Cid) error {
			return r.o.Node.Unpin(ctx, c)
		}},
		"the pinset loses it": {5, func(ctx context.Context, r *running, c cid.Cid) error {
			return r.ForNode().Unpin(ctx, c)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r, log := start(t), testkit.Log(t, name, row.length)
			ipfstest.Check(t, r.node, r.o.Node)
			ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 20*time.Second)
			defer cancel()
			pin := func(c cid.Cid) error {
				_, err := r.ForNode().PinAndCommit(ctx, c, clusterapi.PinModeRecursive, "", false)
				return err
			}
			head, payload := log[len(log)-1].Cid(), merkledag.NewRawNode([]byte("payload"))
			entry := testkit.LogEntry(t, "new", head, payload.Cid())
			testkit.Must(t, r.node.DAG.AddMany(ctx, append(log, entry)))
			testkit.Must(t, pin(head))
			testkit.Must(t, r.node.Blockstore.DeleteBlock(ctx, log[0].Cid()))
			pinned := make(chan error, 1)
			go func() { pinned <- pin(entry.Cid()) }()
			if row.remove != nil {
				r.supply(payload, func() error { return row.remove(ctx, r, head) })
				r.supply(log[0], func() error { return nil })
			} else {
				r.supply(payload, func() error { return nil })
			}
			testkit.Must(t, <-pinned)
			stored, err := r.o.Consensus.Local().Entry(ctx, clusterapi.NewCid(entry.Cid()))
			testkit.Must(t, err)
			if long := row.length > 5; (stored.Previous.Cid == head) != long || stored.Family != "" ||
				stored.Bytes == 0 {
				t.Errorf("the layout is %+v", stored.Layout)
			}
		})
	}
}
