package rpc

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/repo"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/proxytest"
)

// syncCounter counts the syncs of blocks.
type syncCounter struct {
	repo.Datastore
	syncs atomic.Int32
}

func (c *syncCounter) Sync(ctx context.Context, prefix datastore.Key) error {
	if prefix == blockstore.BlockPrefix {
		c.syncs.Add(1)
	}
	return c.Datastore.Sync(ctx, prefix)
}

type countedRepo struct {
	repo.Repo
	counter *syncCounter
}

func (r countedRepo) Datastore() repo.Datastore { return r.counter }

// Kubo's adder syncs the blocks only if no pin will.
func TestAddLeavesTheSyncToItsPin(t *testing.T) {
	r := newRPCRig(t)
	counter := &syncCounter{Datastore: r.node.Repo.Datastore()}
	node := ipfs.CopyNode(r.node)
	node.Repo = countedRepo{node.Repo, counter}
	k, err := newKubo(r.options)
	if err != nil {
		t.Fatal(err)
	}
	r.Server = proxytest.Serve(t, proxytest.Listen(t), k.onRepo(r.options.Repo, node), time.Second)
	for _, row := range []struct {
		options []string
		syncs   int32
	}{{nil, 0}, {[]string{"pin", "true"}, 0}, {[]string{"pin", "false"}, 1}} {
		reply := r.add("content", row.options...)
		if syncs := counter.syncs.Swap(0); syncs != row.syncs || reply.StatusCode != http.StatusOK {
			t.Errorf("add %v: %d syncs, want %d: %s", row.options, syncs, row.syncs, reply.Text)
		}
	}
}
