package peer

import (
	"context"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins"
)

// A collection runs while the content of an object or a website is stored, and keeps its blocks.
func TestCollectionWhileContentIsStored(t *testing.T) {
	t.Parallel()
	r := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	r.awaitReady()
	eventually(t, "the peer may collect", func() bool {
		done, err := r.API().RepoGCLocal(consensus.AsOperator(t.Context()))
		return err == nil && len(done.Keys) == 0
	})
	for name, run := range map[string]func(pins.Store) error{
		"keep": func(store pins.Store) error {
			return r.API().Keep(consensus.AsOperator(t.Context()), "bucket a", store,
				func(context.Context) ([]records.Use, []pinset.Op, error) { return nil, nil, nil })
		},
		"stage": func(store pins.Store) error {
			_, err := r.API().Stage(consensus.AsOperator(t.Context()), store)
			return err
		},
	} {
		err := run(func(ctx context.Context, _ pins.Write, _ ipld.DAGService) ([]api.Cid, error) {
			root, leaf := r.addTree(name)
			collected := make(chan error, 1)
			go func() {
				_, err := r.API().RepoGCLocal(ctx)
				collected <- err
			}()
			eventually(t, name+": the collection ends", func() bool { return len(collected) > 0 })
			if has, err := r.Node().Blockstore.Has(ctx, leaf.Cid()); !has {
				t.Fatalf("%s: the collection has removed a new block: %v", name, err)
			}
			return []api.Cid{api.NewCid(root.Cid())}, <-collected
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
