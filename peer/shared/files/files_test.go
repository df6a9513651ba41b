package files

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
	"github.com/underlay/underlay/test/testkit/lone"
)

// These tests use a real node and a real consensus with one voter. Package peer tests majorities
// and the loss of a leader.

// rig is the files of one peer.
type rig struct {
	*Files
	t *testing.T
}

func newRig(t *testing.T) rig {
	t.Helper()
	t.Parallel()
	return newSerialRig(t)
}

// newSerialRig is newRig for a test that runs alone.
func newSerialRig(t *testing.T) rig {
	t.Helper()
	host, state := lone.OpenHost(t, t.TempDir())
	<-state.Ready(t.Context())
	return open(t, Options{ID: host.ID(), Node: ipfstest.New(t), Consensus: state,
		Stores: state.RaftConfig.Peers, Alive: func(peer.ID) bool { return true },
		Hold: func(context.Context, cid.Cid) func() { return func() {} },
		Sync: func(context.Context) error { return nil }, Logger: slog.New(slog.DiscardHandler)})
}

func open(t *testing.T, o Options) rig {
	t.Helper()
	pins, err := ipfs.NewLocalPins(o.Node, reach.Networks(nil))
	testkit.Must(t, err)
	o.Losses, o.HasTree, o.Doubt = pins.Losses, pins.HasTree, pins.Doubt
	o.IsStoredLeaf = pins.IsStoredLeaf
	f, err := Open(o)
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, f.Close()) })
	return rig{f, t}
}

// another returns a second peer with its own node, which exchanges blocks with the first.
func (r rig) another() rig {
	o := r.opts
	o.Node = ipfstest.New(r.t)
	return r.anotherWith(o)
}

// anotherWith is another with the given node and options.
func (r rig) anotherWith(o Options) rig {
	other := open(r.t, o)
	r.blocks.members.Admit(o.Node.Identity, "")
	other.blocks.members.Admit(r.opts.Node.Identity, "")
	testkit.Must(r.t, ipfs.Join(authz.AsOperator(r.t.Context()), o.Node,
		peer.AddrInfo{ID: r.opts.Node.Identity, Addrs: r.opts.Node.PeerHost.Addrs()}))
	return other
}

func leaf(content string) *merkledag.RawNode { return merkledag.NewRawNode([]byte(content)) }

// stage runs an operation that adds a file, and returns its commit.
func (r rig) stage(ctx context.Context, name, content string) func(context.Context) error {
	r.t.Helper()
	root, end, err := r.Begin(ctx)
	testkit.Must(r.t, err)
	testkit.Must(r.t, mfs.PutNode(root, "/"+name, leaf(content)))
	return end()
}

func (r rig) put(ctx context.Context, name, content string) error {
	r.t.Helper()
	return r.stage(ctx, name, content)(ctx)
}

// expect checks the names in the root directory.
func (r rig) expect(ctx context.Context, want string) {
	r.t.Helper()
	testkit.Must(r.t, r.Sync(ctx))
	root, release, err := r.Read(ctx, true)
	testkit.Must(r.t, err)
	defer release()
	names, err := root.GetDirectory().ListNames(ctx)
	testkit.Must(r.t, err)
	if slices.Sort(names); strings.Join(names, " ") != want {
		r.t.Errorf("the root has %q, want %q", names, want)
	}
}

func (r rig) spares(content string) (spared bool) {
	r.t.Helper()
	testkit.Must(r.t, r.EachProtected(authz.AsOperator(r.t.Context()), func(c cid.Cid) error {
		spared = spared || c == leaf(content).Cid()
		return nil
	}))
	return spared
}

func (r rig) revision() uint64 {
	now, err := r.system("").appliedTree()
	testkit.Must(r.t, err)
	return now.Revision
}

// A change is protected from collections at once, and visible only after its commit. Waiting
// changes share one commit.
func TestChangeIsVisibleAfterItsCommit(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	first, second := r.stage(ctx, "a", "one"), r.stage(ctx, "b", "two")
	r.expect(ctx, "")
	if !r.spares("one") {
		t.Error("a collection may remove the blocks of an uncommitted change")
	}
	testkit.Must(t, first(ctx))
	r.expect(ctx, "a b")
	before := r.revision()
	testkit.Must(t, second(ctx))
	_, end, err := r.Begin(ctx) // changes nothing
	testkit.Must(t, err)
	testkit.Must(t, end()(ctx))
	if got := r.revision(); got != before {
		t.Errorf("revision %d, want %d", got, before)
	}
}

func TestConflictDiscardsTheChange(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	late := r.stage(ctx, "late", "one")
	testkit.Must(t, r.another().put(ctx, "early", "two"))
	if err := late(ctx); !errors.Is(err, consensus.ErrConflict) {
		t.Fatalf("commit on a replaced tree: %v, want a conflict", err)
	}
	testkit.Must(t, r.put(ctx, "retried", "one"))
	r.expect(ctx, "early retried")
}

// Neither a cancelled operation nor one whose blocks are not synced appears with a later change.
func TestFailedChangeLeavesNothing(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	cancelled, cancel := context.WithCancel(ctx)
	defer cancel()
	root, end, err := r.Begin(cancelled)
	testkit.Must(t, err)
	testkit.Must(t, mfs.PutNode(root, "/cancelled", leaf("one")))
	cancel()
	if err := end()(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled operation: %v", err)
	}
	works, broken := r.opts.Sync, errors.New("broken disk")
	r.opts.Sync = func(context.Context) error { return broken }
	if err := r.put(ctx, "unsynced", "two"); !errors.Is(err, broken) {
		t.Errorf("change on a broken disk: %v", err)
	}
	r.opts.Sync = works
	testkit.Must(t, r.put(ctx, "good", "three"))
	r.expect(ctx, "good")
}

// A follower fetches the tree, and spares it across a restart until it has the next one.
func TestFollowerHoldsTheTree(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	follower := r.another()
	testkit.Must(t, r.put(ctx, "a", "one"))
	testkit.Must(t, follower.fetchAll(ctx))
	testkit.Must(t, follower.CatchUp(ctx))
	root, end, err := r.Begin(ctx)
	testkit.Must(t, err)
	testkit.Must(t, errors.Join(root.GetDirectory().Unlink("a"), end()(ctx)))

	testkit.Must(t, follower.Close())
	follower = open(t, follower.opts)
	if !follower.spares("one") {
		t.Error("the held tree is not spared after a restart")
	}
	testkit.Must(t, follower.fetchAll(ctx))
	if follower.spares("one") {
		t.Error("a removed file is still spared")
	}
}

func TestUploadJoinsOtherChanges(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	root, commit, err := r.Join(ctx)
	testkit.Must(t, err)
	testkit.Must(t, r.put(ctx, "between", "one"))
	testkit.Must(t, mfs.PutNode(root, "/uploaded", leaf("two")))
	if !r.spares("two") {
		t.Error("a collection may remove the blocks of a running upload")
	}
	testkit.Must(t, commit(ctx))
	r.expect(ctx, "between uploaded")
}

// An upload cannot be repeated, so it fails if another peer has replaced the tree below it.
func TestUploadIntoAReplacedTreeFails(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	root, commit, err := r.Join(ctx)
	testkit.Must(t, err)
	testkit.Must(t, mfs.PutNode(root, "/uploaded", leaf("one")))
	testkit.Must(t, r.another().put(ctx, "other", "two"))
	testkit.Must(t, r.put(ctx, "own", "three"))
	if err := commit(ctx); !errors.Is(err, errReplaced) {
		t.Errorf("got %v, want %v", err, errReplaced)
	}
	r.expect(ctx, "other own")
}

// The client must repeat an upload whose commit has a conflict, so it gets the same error.
func TestUploadWithAConflictAsksForARetry(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	root, commit, err := r.Join(ctx)
	testkit.Must(t, err)
	testkit.Must(t, mfs.PutNode(root, "/uploaded", leaf("one")))
	testkit.Must(t, r.another().put(ctx, "other", "two"))
	if err := commit(ctx); !errors.Is(err, errReplaced) {
		t.Errorf("got %v, want %v", err, errReplaced)
	}
	r.expect(ctx, "other")
}

func TestUploadAboveTheQuotaIsDiscarded(t *testing.T) {
	r := newRig(t)
	tenant := authz.WithOwner(t.Context(),
		authz.Owner{Name: "ann", Confined: true, Tenant: true, MaxBytes: 1000})
	root, commit, err := r.Join(tenant)
	testkit.Must(t, err)
	testkit.Must(t, mfs.PutNode(root, "/large", leaf(strings.Repeat("x", 1000))))
	if err := commit(tenant); !errors.Is(err, consensus.ErrOverBytes) {
		t.Errorf("got %v, want %v", err, consensus.ErrOverBytes)
	}
	testkit.Must(t, r.put(tenant, "small", "fits"))
	r.expect(tenant, "small")
}

// CatchUp wakes the follower, and returns once the follower has fetched the tree.
func TestCatchUpWaitsForTheFollower(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	follower := r.another()
	testkit.Must(t, r.put(ctx, "a", "one"))
	caughtUp := make(chan error, 1)
	go func() { caughtUp <- follower.CatchUp(ctx) }()
	select {
	case <-follower.wake:
	case err := <-caughtUp:
		t.Fatalf("CatchUp has returned %v before the tree was fetched", err)
	}
	testkit.Must(t, follower.fetchAll(ctx))
	testkit.Must(t, <-caughtUp)
	if has, err := follower.blocks.Has(ctx, leaf("one").Cid()); !has {
		t.Errorf("the follower is missing a block, %v", err)
	}
}

func TestTenantsAndQuotas(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	tenant := authz.WithOwner(ctx, authz.Owner{Name: "ann", Confined: true, Tenant: true,
		MaxBytes: 1000})
	testkit.Must(t, r.put(ctx, "a", "shared"))
	testkit.Must(t, r.put(tenant, "a", "own"))
	if err := r.put(tenant, "large", strings.Repeat("x", 1000)); err == nil {
		t.Error("a tenant exceeds its quota")
	}
	testkit.Must(t, r.put(tenant, "b", "fits"))
	limited := authz.WithOwner(ctx, authz.Owner{Name: "bob", MaxBytes: 1000})
	if err := r.put(limited, "c", "small"); !strings.Contains(fmt.Sprint(err), "over quota") {
		t.Errorf("an account with a quota enlarges the shared files: %v", err)
	}
	testkit.Must(t, r.put(tenant, "c", "removed above the quota"))
	lowered := authz.WithOwner(ctx, authz.Owner{Name: "ann", Confined: true, Tenant: true,
		MaxBytes: 1})
	root, end, err := r.Begin(lowered)
	testkit.Must(t, err)
	testkit.Must(t, errors.Join(root.GetDirectory().Unlink("c"), end()(lowered)))
	r.expect(ctx, "a")
	r.expect(tenant, "a b")

	if n, err := r.HandOver(ctx, "ann", authz.Owner{}); n != 2 || err != nil {
		t.Errorf("handed over %d entries, %v, want 2", n, err)
	}
	r.expect(ctx, "a a-2 b")
	r.expect(tenant, "")
}

// A peer confirms a list only if it has stored every block.
func TestAcceptStoresOrRefuses(t *testing.T) {
	r := newRig(t)
	remote := leaf("remote")
	testkit.Must(t, r.another().blocks.Put(authz.AsOperator(t.Context()), remote))
	for content, c := range map[string]struct {
		item holdItem
		ok   bool
	}{
		"inline":  {holdItem{leaf("inline").Cid(), true, []byte("inline")}, true},
		"remote":  {holdItem{cid: remote.Cid()}, true},
		"damaged": {holdItem{leaf("damaged").Cid(), true, []byte("other")}, false},
		"nowhere": {holdItem{cid: leaf("nowhere").Cid()}, false},
	} {
		var list bytes.Buffer
		c.item.appendTo(&list)
		w := httptest.NewRecorder()
		r.ServeHTTP(w, httptest.NewRequest(http.MethodPost, HoldPath+"?base=0", &list))
		has, _ := r.blocks.Has(authz.AsOperator(t.Context()), c.item.cid)
		if (w.Code == http.StatusNoContent) != c.ok || has != c.ok || c.ok && !r.spares(content) {
			t.Errorf("%s block: status %d, stored %t: %s", content, w.Code, has, w.Body)
		}
	}
}

// Earlier releases marked the root while a peer had unflushed changes.
func TestRootOfAnEarlierRelease(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	testkit.Must(t, r.put(ctx, "a", "one"))
	root, err := r.Root()
	testkit.Must(t, err)
	_, err = r.opts.Consensus.Commit(ctx, consensus.CommitOptions{}, pinset.SetValueOp(treeKeys,
		[]byte(`{"root":{"/":"`+root.String()+`"},"unflushed":"`+r.opts.ID.String()+`"}`)))
	testkit.Must(t, err)
	testkit.Must(t, r.put(ctx, "b", "two"))
	r.expect(ctx, "a b")
}
