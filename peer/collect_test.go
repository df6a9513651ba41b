package peer

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/test/testkit"
)

// A peer serves requests before its first scan of the pins has ended. A collection waits for it.
func TestCollectionWaitsForTheFirstScan(t *testing.T) {
	t.Parallel()
	p, err := Open(t.Context(), testOptions(t.TempDir(), "127.0.0.1:0"))
	testkit.Must(t, err)
	ignore := func(cid.Cid) error { return nil }
	collected := make(chan error, 1)
	go func() { collected <- p.Collect(t.Context(), ignore) }()

	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err = p.Collect(ctx, ignore)
	if status := httperr.Status(err); status != http.StatusServiceUnavailable || ctx.Err() == nil {
		t.Errorf("without a scan: status %d, %v; want 503 after the timeout", status, err)
	}
	servePeer(t, p)
	if err := <-collected; err != nil {
		t.Errorf("the collection that began before the scan: %v", err)
	}
}

// A collection runs while the content of an object or a website is stored, and keeps its blocks.
func TestCollectionWhileContentIsStored(t *testing.T) {
	t.Parallel()
	r := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	r.awaitReady()
	for name, run := range map[string]func(pins.Store) error{
		"keep": func(store pins.Store) error {
			return r.API().StoreAndClaim(authz.AsOperator(t.Context()), consensus.CommitOptions{},
				"bucket a",
				store,
				func(context.Context, authz.Owner) ([]records.Use, []pinset.Op, error) {
					return nil, nil, nil
				})
		},
		"stage": func(store pins.Store) error {
			_, err := r.API().Stage(authz.AsOperator(t.Context()), store)
			return err
		},
	} {
		err := run(func(ctx context.Context, _ pins.Write, _ ipld.DAGService) ([]clusterapi.Cid, error) {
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
			return []clusterapi.Cid{clusterapi.NewCid(root.Cid())}, <-collected
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// An erasure fails while a running request keeps garbage, and leaves none of its bytes afterwards.
func TestErase(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := startPeer(t, testOptions(dir, "127.0.0.1:0"))
	r.awaitReady()
	eventually(t, "the upgrade is finished",
		func() bool { return capability.Finished(t.Context(), r.consensus, capability.Release09) })
	request := r.Node().Blockstore.PinLock(t.Context())
	_, leaf := r.addTree("content that was taken down")
	for _, running := range []bool{true, false} {
		all, err := r.Erase(t.Context(), false)
		if err != nil || len(all) != 1 || (all[0].Error != "") != running {
			t.Fatalf("with a running request: %t; got %+v, %v", running, all, err)
		}
		names, _ := filepath.Glob(filepath.Join(dir, "ipfs", "packs", "*.car"))
		stored := slices.ContainsFunc(names, func(name string) bool {
			data, _ := os.ReadFile(name)
			return bytes.Contains(data, leaf.RawData())
		})
		if stored != running {
			t.Errorf("with a running request: %t; the bytes are stored: %t", running, stored)
		}
		request.Unlock(t.Context())
	}
}
