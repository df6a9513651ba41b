package pins

import (
	"net/http"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/testkit"
)

// The APIs take the status of a refusal from its error.
func TestRefusedPinsAreTheClientsFault(t *testing.T) {
	r, ctx := start(t), authz.AsOperator(t.Context())
	some := pinsOn(t, 2, testkit.PeerID(t))
	data, shard := some[0], some[1]
	shard.Type, shard.MaxDepth = clusterapi.ShardType, 1
	if _, err := r.o.Consensus.Commit(ctx, consensus.CommitOptions{}, pinset.PinOp(data),
		pinset.PinOp(shard)); err != nil {
		t.Fatal(err)
	}
	pin := func(c clusterapi.Cid, o clusterapi.PinOptions) error {
		o.ReplicationFactorMin, o.ReplicationFactorMax = -1, -1
		_, err := r.Pin(ctx, c, o)
		return err
	}
	_, unpin := r.Unpin(ctx, shard.Cid)
	for name, err := range map[string]error{
		"recursive to direct": pin(data.Cid, clusterapi.PinOptions{Mode: clusterapi.PinModeDirect}),
		"pin a shard":         pin(shard.Cid, clusterapi.PinOptions{}),
		"update from a shard": pin(data.Cid, clusterapi.PinOptions{PinUpdate: shard.Cid}),
		"unpin a shard":       unpin,
	} {
		if status := fault.Status(err); status != http.StatusBadRequest {
			t.Errorf("%s: status %d of %v, want 400", name, status, err)
		}
	}
}
