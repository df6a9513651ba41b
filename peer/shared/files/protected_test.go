package files

import (
	"context"
	"errors"
	"testing"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
)

// However a peer has learned of a file, it protects it no longer once another peer has removed it.
func TestRemovedFilesAreNotProtected(t *testing.T) {
	r := newRig(t)
	other := r.another()
	remove := func(ctx context.Context, name string) {
		must(t, other.Sync(ctx))
		must(t, other.fetchAll(ctx))
		root, end, err := other.Begin(ctx)
		must(t, err)
		must(t, errors.Join(root.GetDirectory().Unlink(name), end()(ctx)))
		must(t, r.Sync(ctx))
		must(t, r.fetchAll(ctx))
	}
	written := func(ctx context.Context, name string) {
		must(t, r.put(ctx, name, name))
		remove(ctx, name)
	}
	for name, test := range map[string]struct {
		tenant string
		run    func(ctx context.Context, name string)
	}{
		"written as the leader": {"", written},
		"written for a tenant":  {"ann", written},
		"uploaded as the leader": {"bob", func(ctx context.Context, name string) {
			root, commit, err := r.Join(ctx)
			must(t, err)
			must(t, errors.Join(mfs.PutNode(root, "/"+name, leaf(name)), commit(ctx)))
			remove(ctx, name)
		}},
		"received after the removal": {"cy", func(ctx context.Context, name string) {
			must(t, other.put(ctx, name, name))
			remove(ctx, name)
			own, err := r.of(ctx)
			must(t, err)
			must(t, own.storeHeld(ctx, 0, []cid.Cid{leaf(name).Cid()}, nil))
		}},
	} {
		ctx := consensus.WithOwner(t.Context(),
			consensus.Owner{Name: test.tenant, Confined: test.tenant != "", Apart: test.tenant != ""})
		test.run(ctx, name)
		if r.spares(name) {
			t.Errorf("a removed file that was %s is still protected", name)
		}
	}
}
