package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// beforeCollection does what a peer does before a collection, as if all lists were old.
func (r rig) beforeCollection(ctx context.Context) {
	r.t.Helper()
	for _, s := range r.openSystems() {
		s.held.mu.Lock()
		for _, e := range s.held.pending {
			if !e.stored.IsZero() {
				e.stored = time.Now().Add(-fenceAfter)
			}
		}
		s.held.mu.Unlock()
	}
	r.FenceFailed(ctx)
	testkit.Must(r.t, r.followAll(ctx))
}

// receive gives the peer a list with one block, as a writer on another peer does.
func (r rig) receive(ctx context.Context, content string) {
	r.t.Helper()
	s, err := r.systemOf(ctx)
	testkit.Must(r.t, err)
	now, err := s.appliedTree()
	testkit.Must(r.t, err)
	var list bytes.Buffer
	holdItem{leaf(content).Cid(), true, []byte(content)}.appendTo(&list)
	testkit.Must(r.t, s.accept(ctx, now.Revision, &list))
}

// failAt makes changes fail at a step, until the returned function is called.
func (r rig) failAt(at Step) (mend func()) {
	r.opts.OnStep = func(_ context.Context, step Step) error {
		if step == at {
			return errors.New("refused")
		}
		return nil
	}
	return func() { r.opts.OnStep = nil }
}

// largeFolder stores a folder that Prepare replicates, with one file of the given content.
func (r rig) largeFolder(ctx context.Context, content string) cid.Cid {
	folder := unixfs.EmptyDirNode()
	for i := range prepareBlocks {
		file := leaf(fmt.Sprint(content, i))
		if i == 0 {
			file = leaf(content)
		}
		testkit.Must(r.t, errors.Join(r.blocks.Put(ctx, file), folder.AddNodeLink(fmt.Sprint(i), file)))
	}
	testkit.Must(r.t, r.blocks.Put(ctx, folder))
	return folder.Cid()
}

// No later change has to come before the blocks of an abandoned one can be collected.
func TestAbandonedChangesAreCollected(t *testing.T) {
	r := newRig(t)
	failing := func(step Step) func(context.Context, string) {
		return func(ctx context.Context, content string) {
			defer r.failAt(step)()
			if r.put(ctx, "file", content) == nil {
				t.Fatalf("%s: the change has succeeded", content)
			}
		}
	}
	for name, abandon := range map[string]func(ctx context.Context, content string){
		"too few peers stored it": failing(Synced),
		"its commit failed":       failing(Held),
		"its writer was killed":   r.receive,
		"it was only prepared": func(ctx context.Context, content string) {
			r.Prepare(ctx, r.largeFolder(ctx, content))
		},
	} {
		ctx := authz.WithOwner(t.Context(), authz.Owner{Name: name, Confined: true, Tenant: true})
		for _, earlier := range []string{"", "earlier"} { // an empty tree has no record
			content := name + earlier
			if earlier != "" {
				testkit.Must(t, r.put(ctx, earlier, "kept beside "+name))
			}
			abandon(ctx, content)
			if !r.spares(content) {
				t.Errorf("%s: not protected, although it may still be committed", name)
			}
			r.beforeCollection(ctx)
			if r.spares(content) {
				t.Errorf("%s: still protected", name)
			}
			r.expect(ctx, earlier)
		}
		if !r.spares("kept beside " + name) {
			t.Errorf("%s: an acknowledged file is not protected", name)
		}
	}
}

// A writer that is only slow sends its blocks again after a fence, and its uploads continue.
func TestRunningChangesPassAFence(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	member := r.another()
	root, commit, err := r.Join(ctx)
	testkit.Must(t, err)
	lists := 0
	r.opts.OnStep = func(_ context.Context, step Step) error {
		if step == Held {
			member.receive(ctx, "slow")
			if lists++; lists == 1 {
				member.beforeCollection(ctx)
			}
		}
		return nil
	}
	testkit.Must(t, r.put(ctx, "slow", "slow"))
	if lists != 2 || !member.spares("slow") {
		t.Errorf("the member got %d lists, and protects the blocks: %t", lists, member.spares("slow"))
	}
	r.opts.OnStep = nil
	member.receive(ctx, "abandoned")
	member.beforeCollection(ctx)
	testkit.Must(t, mfs.PutNode(root, "/uploaded", leaf("uploaded")))
	if !r.spares("uploaded") {
		t.Error("the upload is not protected after a fence")
	}
	testkit.Must(t, commit(ctx))
	r.expect(ctx, "slow uploaded")
	before := r.revision()
	if r.beforeCollection(ctx); r.revision() != before {
		t.Error("a fence was committed without a failed change")
	}
}

// A collection may remove the blocks of a replaced writer, so it must not commit if its base
// returns.
func TestWriterStaysReplaced(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	other := r.another()
	late := r.stage(ctx, "late", "late")
	testkit.Must(t, other.put(ctx, "between", "between"))
	if r.spares("late") {
		t.Error("a replaced change is protected")
	}
	_, err := other.SetRoot(ctx, emptyTree().Root)
	testkit.Must(t, err)
	if err := late(ctx); !errors.Is(err, consensus.ErrConflict) {
		t.Errorf("got %v, want a conflict", err)
	}
}
