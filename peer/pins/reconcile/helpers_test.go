package reconcile

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

const (
	self  = peer.ID("this peer")
	other = peer.ID("another peer")
)

const (
	// testTimeout bounds waits. On the real clock it is long enough for a loaded machine.
	testTimeout = 20 * time.Second
	// bulkTimeout bounds waits for the work on thousands of pins.
	bulkTimeout = 2 * time.Minute
)

// feed is a pinset in a map. A read before it is ready fails the test.
type feed struct {
	consensus.PinReader // nil: the methods that the reconciler does not use

	t     testing.TB
	ready chan struct{}

	mu      sync.Mutex
	pins    map[cid.Cid]clusterapi.Pin
	written map[cid.Cid]uint64  // the revisions
	earlier map[cid.Cid]cid.Cid // the previous versions
	broken  error               // fails every read of one pin
	changes pinset.Changes
	taken   pinset.Changes // the last result of Next
	applied uint64
	news    chan struct{} // closed by the next change

	// These may be nil. Set them before the reconciler runs.
	afterGet func()
	onReady  func() // is called when the reconciler asks whether the feed is ready
}

func newFeed(t testing.TB) *feed {
	return &feed{t: t, ready: make(chan struct{}), pins: make(map[cid.Cid]clusterapi.Pin),
		written: make(map[cid.Cid]uint64), earlier: make(map[cid.Cid]cid.Cid),
		news: make(chan struct{})}
}

func (f *feed) change(edit func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	edit()
	f.applied++
	close(f.news)
	f.news = make(chan struct{})
}

func (f *feed) set(pins ...clusterapi.Pin) {
	f.change(func() {
		for _, pin := range pins {
			f.pins[pin.Cid.Cid], f.written[pin.Cid.Cid] = pin, f.applied+1
			f.changes.CIDs = append(f.changes.CIDs, pin.Cid)
		}
	})
}

func (f *feed) remove(pin clusterapi.Pin) {
	f.change(func() {
		delete(f.pins, pin.Cid.Cid)
		f.changes.CIDs = append(f.changes.CIDs, pin.Cid)
	})
}

// replace replaces the pinset without events, as a restored snapshot does.
func (f *feed) replace(pins ...clusterapi.Pin) {
	f.change(func() {
		clear(f.pins)
		for _, pin := range pins {
			f.pins[pin.Cid.Cid] = pin
		}
		f.changes = pinset.Changes{All: true}
	})
}

func (f *feed) index() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.applied
}

func (f *feed) Ready(context.Context) <-chan struct{} {
	if f.onReady != nil {
		f.onReady()
	}
	return f.ready
}

func (f *feed) Local() consensus.PinReader {
	select {
	case <-f.ready:
	default:
		f.t.Error("the state was read before the peer had caught up")
	}
	return f
}

// until waits for cond, which is called with the lock held.
func (f *feed) until(ctx context.Context, cond func() bool) error {
	for {
		f.mu.Lock()
		ok, news := cond(), f.news
		f.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-news:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (f *feed) Next(ctx context.Context) (changes pinset.Changes, err error) {
	err = f.until(ctx, func() bool {
		changes, f.changes = f.changes, pinset.Changes{}
		f.taken = changes
		return changes.All || len(changes.CIDs) > 0
	})
	return changes, err
}

func (f *feed) UnhandledChanges() pinset.Changes {
	f.mu.Lock()
	defer f.mu.Unlock()
	return pinset.Changes{All: f.changes.All || f.taken.All,
		CIDs: slices.Concat(f.taken.CIDs, f.changes.CIDs)}
}

func (f *feed) WaitApplied(ctx context.Context, index uint64) error {
	return f.until(ctx, func() bool { return f.applied >= index })
}

func (f *feed) Get(_ context.Context, c clusterapi.Cid) (clusterapi.Pin, error) {
	if f.afterGet != nil {
		defer f.afterGet()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.broken != nil {
		return clusterapi.Pin{}, f.broken
	}
	if pin, ok := f.pins[c.Cid]; ok {
		return pin, nil
	}
	return clusterapi.Pin{}, fmt.Errorf("get pin: %w", state.ErrNotFound)
}

func (f *feed) Entry(_ context.Context, c clusterapi.Cid) (pinset.Entry, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return pinset.Entry{Cid: c, Pin: f.pins[c.Cid], Revision: f.written[c.Cid],
		Layout: pinset.Layout{Previous: clusterapi.NewCid(f.earlier[c.Cid])}}, f.broken
}

func (f *feed) Has(_ context.Context, c clusterapi.Cid) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, ok := f.pins[c.Cid]
	return ok, nil
}

// Scan yields the pins sorted by CID. A CID is the cursor.
func (f *feed) Scan(_ context.Context, q pinset.Query,
	yield func(clusterapi.Pin) error) (next string, err error) {
	f.mu.Lock()
	pins := slices.SortedFunc(maps.Values(f.pins), func(a, b clusterapi.Pin) int {
		return strings.Compare(a.Cid.String(), b.Cid.String())
	})
	f.mu.Unlock()
	taken := 0
	for _, pin := range pins {
		switch {
		case pin.Cid.String() <= q.After:
			continue
		case taken == q.Limit:
			return next, nil
		}
		if err := yield(pin); err != nil {
			return next, err
		}
		taken, next = taken+1, pin.Cid.String()
	}
	return "", nil
}

// rig is a reconciler with its feed and its node.
type rig struct {
	*Reconciler
	feed   *feed
	node   testNode
	t      testing.TB
	settle func() // on the virtual clock, waits until all other goroutines are blocked
	// confirm replies for the other holders. Set it before the reconciler runs.
	confirm func(clusterapi.Pin) bool
}

// newRig makes a reconciler on a node in memory. It does not run yet. Call newRig in a bubble of
// synctest.
func newRig(t testing.TB) *rig { return newRigOn(t, newMemoryNode(), synctest.Wait) }

func newRigOn(t testing.TB, node testNode, settle func()) *rig {
	r := &rig{feed: newFeed(t), node: node, t: t, settle: settle,
		confirm: func(clusterapi.Pin) bool { return true }}
	r.Reconciler = New(Options{
		ID: self, Name: "one", Node: node, Pins: node, Feed: r.feed, Workers: 2,
		Logger:    slog.New(slog.DiscardHandler),
		Confirmed: func(_ context.Context, pin clusterapi.Pin, _ uint64) bool { return r.confirm(pin) },
	})
	return r
}

// runVirtual runs a subtest on the virtual clock.
func runVirtual(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// startRig makes a reconciler that has done its first scan, and runs until the test ends.
func startRig(t testing.TB) *rig {
	t.Helper()
	g := newRig(t)
	close(g.feed.ready)
	g.serve()
	g.settle()
	return g
}

func (r *rig) serve() {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.Serve(ctx) }()
	r.t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			r.t.Errorf("serve: %v", err)
		}
	})
}

// eventually polls until ok holds.
func (r *rig) eventually(what string, ok func() bool) {
	r.t.Helper()
	r.within(testTimeout, what, ok)
}

// within polls until ok returns true, and fails the test after the limit.
func (r *rig) within(limit time.Duration, what string, ok func() bool) {
	r.t.Helper()
	testkit.Eventually(r.t, limit, what, func() bool {
		r.settle()
		return ok()
	})
}

func (r *rig) local(pin clusterapi.Pin) clusterapi.IPFSPinStatus {
	r.t.Helper()
	status, err := r.pins.Status(r.t.Context(), pin.Cid.Cid)
	if err != nil {
		r.t.Fatalf("look up local pin: %v", err)
	}
	return status
}

func (r *rig) awaitLocal(pin clusterapi.Pin, want clusterapi.IPFSPinStatus) {
	r.t.Helper()
	r.eventually(fmt.Sprintf("local pin of %s is %v", pin.Name, want),
		func() bool { return r.local(pin) == want })
}

func (r *rig) status(pin clusterapi.Pin) clusterapi.PinInfo {
	return r.StatusLocal(r.t.Context(), pin.Cid)
}

// pinLocally pins on the node without the reconciler.
func (r *rig) pinLocally(pin clusterapi.Pin) {
	r.t.Helper()
	if err := r.pins.PinLocally(r.t.Context(), pin); err != nil {
		r.t.Fatalf("pin locally: %v", err)
	}
}

// tree is a root with two leaves.
type tree struct{ root, left, right *merkledag.ProtoNode }

func (tr tree) blocks() []ipld.Node { return []ipld.Node{tr.root, tr.left, tr.right} }

func makeTree(t testing.TB, name string) tree {
	t.Helper()
	root, left, right := testkit.Tree(t, name)
	return tree{root, left, right}
}

// pin is a pin of the tree on every peer.
func (tr tree) pin(mode clusterapi.PinMode) clusterapi.Pin {
	return clusterapi.PinWithOpts(clusterapi.NewCid(tr.root.Cid()), clusterapi.PinOptions{
		Name: string(tr.root.Data()), Mode: mode, ReplicationFactorMin: -1, ReplicationFactorMax: -1,
	})
}

// pinOn is a pin of the tree on one peer.
func (tr tree) pinOn(id peer.ID) clusterapi.Pin {
	pin := tr.pin(clusterapi.PinModeRecursive)
	pin.ReplicationFactorMin, pin.ReplicationFactorMax, pin.Allocations = 1, 1, []peer.ID{id}
	return pin
}

func (r *rig) add(nodes ...ipld.Node) { r.node.store(nodes...) }

// addMember connects the node of another member, which has some blocks. store gives it further
// ones.
func (r *rig) addMember(blocks []ipld.Node) (store func(...ipld.Node)) {
	return r.node.connect(asMember, blocks)
}

func (r *rig) hasBlock(block ipld.Node) bool {
	here, err := r.node.HasBlock(r.t.Context(), block.Cid())
	if err != nil {
		r.t.Errorf("look for the block %s: %v", block.Cid(), err)
	}
	return here
}

// supply stores blocks that a fetch is waiting for. The exchange misses blocks that arrive before
// the fetch has asked it, so supply waits for the request for the last block.
func (r *rig) supply(nodes ...ipld.Node) {
	r.t.Helper()
	r.eventually("the exchange wants the block", func() bool {
		return r.isSearched(nodes[len(nodes)-1].Cid())
	})
	r.add(nodes...)
}

func (r *rig) isSearched(c cid.Cid) bool { return r.node.isSearched(c) }

// addTree stores a tree on the node.
func (r *rig) addTree(name string) tree {
	r.t.Helper()
	tr := makeTree(r.t, name)
	r.add(tr.blocks()...)
	return tr
}
