package files

import (
	"context"
	"errors"
	"testing"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// However a peer has learned of a file, it protects it no longer once another peer has removed it.
func TestRemovedFilesAreNotProtected(t *testing.T) {
	r := newRig(t)
	other := r.another()
	remove := func(ctx context.Context, name string) {
		testkit.Must(t, other.Sync(ctx))
		testkit.Must(t, other.fetchAll(ctx))
		root, end, err := other.Begin(ctx)
		testkit.Must(t, err)
		testkit.Must(t, errors.Join(root.GetDirectory().Unlink(name), end()(ctx)))
		testkit.Must(t, r.Sync(ctx))
		testkit.Must(t, r.fetchAll(ctx))
	}
	written := func(ctx context.Context, name string) {
		testkit.Must(t, r.put(ctx, name, name))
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
			testkit.Must(t, err)
			testkit.Must(t, errors.Join(mfs.PutNode(root, "/"+name, leaf(name)), commit(ctx)))
			remove(ctx, name)
		}},
		"received after the removal": {"cy", func(ctx context.Context, name string) {
			testkit.Must(t, other.put(ctx, name, name))
			remove(ctx, name)
			own, err := r.systemOf(ctx)
			testkit.Must(t, err)
			own.held.protectList(0, []cid.Cid{leaf(name).Cid()})()
		}},
	} {
		ctx := authz.WithOwner(t.Context(),
			authz.Owner{Name: test.tenant, Confined: test.tenant != "", Tenant: test.tenant != ""})
		test.run(ctx, name)
		if r.spares(name) {
			t.Errorf("a removed file that was %s is still protected", name)
		}
	}
}

// A failed change is protected only once members have been told of it, since it may be committed
// then. No later change has to come first.
func TestFailedChangesAreNotProtected(t *testing.T) {
	r, refused := newRig(t), errors.New("refused")
	upload := func(ctx context.Context, name, content string) error {
		root, commit, err := r.Join(ctx)
		testkit.Must(t, err)
		testkit.Must(t, mfs.PutNode(root, "/"+name, leaf(content)))
		return commit(ctx)
	}
	for name, test := range map[string]struct {
		change    func(ctx context.Context, name, content string) error
		failsAt   Step
		protected bool
	}{
		"a write":          {r.put, Changed, false},
		"an upload":        {upload, Changed, false},
		"a write in doubt": {r.put, Held, true},
	} {
		ctx := authz.WithOwner(t.Context(), authz.Owner{Name: name, Confined: true, Tenant: true})
		r.opts.OnStep = nil
		testkit.Must(t, r.put(ctx, "earlier", "before "+name))
		r.opts.OnStep = func(_ context.Context, step Step) error {
			if step == test.failsAt {
				return refused
			}
			return nil
		}
		if err := test.change(ctx, "file", name); !errors.Is(err, refused) {
			t.Fatalf("%s: got %v, want %v", name, err, refused)
		}
		if got := r.spares(name); got != test.protected {
			t.Errorf("%s is protected: %t, want %t", name, got, test.protected)
		}
		if !r.spares("before " + name) {
			t.Errorf("the file before %s is not protected", name)
		}
	}
}
