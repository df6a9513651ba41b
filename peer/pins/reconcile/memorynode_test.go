package reconcile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

const (
	// A memoryNode needs latency for each local pin, and for each request to other nodes. That is
	// longer than the interval of polls, so a test sees the states in between.
	latency = 10 * time.Millisecond
	// watchInterval is the interval at which a fetch calls its watch function.
	watchInterval = 400 * time.Millisecond
)

// memoryNode is a node for the virtual clock. It loses no blocks, and relies on no base.
// TestNodeContract checks that it behaves like the real one.
type memoryNode struct {
	locks   ipfs.LocalPins // the real locks, which need no node
	changed syncs.Broadcast

	mu       sync.Mutex
	blocks   blockMap
	members  []blockMap
	outside  []blockMap
	damaged  map[cid.Cid]bool
	table    map[cid.Cid]clusterapi.IPFSPinStatus
	holds    map[cid.Cid]int
	searches map[cid.Cid]int // the fetches that wait for each block
}

type blockMap map[cid.Cid]ipld.Node

func newMemoryNode() *memoryNode {
	return &memoryNode{blocks: make(blockMap), damaged: make(map[cid.Cid]bool),
		table: make(map[cid.Cid]clusterapi.IPFSPinStatus), holds: make(map[cid.Cid]int),
		searches: make(map[cid.Cid]int)}
}

func (n *memoryNode) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *memoryNode) storeIn(target blockMap, blocks []ipld.Node) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, block := range blocks {
		target[block.Cid()] = block
	}
	n.changed.Wake()
}

func (n *memoryNode) store(blocks ...ipld.Node) { n.storeIn(n.blocks, blocks) }

func (n *memoryNode) connect(role nodeRole, blocks []ipld.Node) (store func(...ipld.Node)) {
	remote := make(blockMap)
	n.storeIn(remote, blocks)
	n.locked(func() {
		if role == asMember {
			n.members = append(n.members, remote)
		} else {
			n.outside = append(n.outside, remote)
		}
	})
	n.changed.Wake()
	return func(blocks ...ipld.Node) { n.storeIn(remote, blocks) }
}

func (n *memoryNode) isSearched(c cid.Cid) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.searches[c] > 0
}

func (n *memoryNode) damage(block ipld.Node) (mend func()) {
	n.locked(func() { n.damaged[block.Cid()] = true })
	return func() { n.locked(func() { delete(n.damaged, block.Cid()) }) }
}

func (n *memoryNode) collect() {
	n.mu.Lock()
	defer n.mu.Unlock()
	kept := make(map[cid.Cid]bool)
	keep := func(block ipld.Node) { kept[block.Cid()] = true }
	for c, status := range n.table {
		n.walk([]cid.Cid{c}, status == clusterapi.IPFSPinStatusRecursive, keep)
	}
	for c, count := range n.holds {
		if count > 0 {
			n.walk([]cid.Cid{c}, true, keep)
		}
	}
	maps.DeleteFunc(n.blocks, func(c cid.Cid, _ ipld.Node) bool { return !kept[c] })
}

// walk visits the stored blocks of some DAGs, and returns the missing ones. The caller holds mu.
func (n *memoryNode) walk(next []cid.Cid, recursive bool,
	visit func(ipld.Node)) (missing []cid.Cid) {
	for ; len(next) > 0; next = next[1:] {
		block := n.blocks[next[0]]
		if block == nil {
			missing = append(missing, next[0])
			continue
		}
		visit(block)
		if recursive {
			for _, link := range block.Links() {
				next = append(next, link.Cid)
			}
		}
	}
	return missing
}

func (n *memoryNode) ID() peer.ID                   { return "the node of this peer" }
func (n *memoryNode) Addrs() []clusterapi.Multiaddr { return nil }
func (n *memoryNode) AllChecked() bool              { return true }
func (n *memoryNode) Lock(c cid.Cid) func()         { return n.locks.Lock(c) }
func (n *memoryNode) HasLockedCids() bool           { return n.locks.HasLockedCids() }

func (n *memoryNode) LockAll(cids []clusterapi.Cid, bases ...clusterapi.Cid) func() {
	return n.locks.LockAll(cids, bases...)
}

func (n *memoryNode) Hold(c cid.Cid) (release func()) {
	n.locked(func() { n.holds[c]++ })
	return sync.OnceFunc(func() { n.locked(func() { n.holds[c]-- }) })
}

func (n *memoryNode) HasBlock(_ context.Context, c cid.Cid) (bool, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.blocks[c] != nil, nil
}

func (n *memoryNode) Status(_ context.Context, c cid.Cid) (clusterapi.IPFSPinStatus, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if status, pinned := n.table[c]; pinned {
		return status, nil
	}
	return clusterapi.IPFSPinStatusUnpinned, nil
}

func localStatus(pin clusterapi.Pin) clusterapi.IPFSPinStatus {
	if pin.MaxDepth == 0 {
		return clusterapi.IPFSPinStatusDirect
	}
	return clusterapi.IPFSPinStatusRecursive
}

func (n *memoryNode) Has(ctx context.Context, pin clusterapi.Pin) (bool, error) {
	status, err := n.Status(ctx, pin.Cid.Cid)
	return status == localStatus(pin), err
}

func (n *memoryNode) Prove(ctx context.Context, pin clusterapi.Pin) (bool, error) {
	return n.Has(ctx, pin)
}

func (n *memoryNode) State(ctx context.Context, pin clusterapi.Pin) (ipfs.CopyState, error) {
	if held, err := n.Has(ctx, pin); !held {
		return ipfs.NoCopy, err
	}
	return ipfs.ProvenCopy, nil
}

func (n *memoryNode) Each(_ context.Context,
	f func(cid.Cid, clusterapi.IPFSPinStatus) error) error {
	var table map[cid.Cid]clusterapi.IPFSPinStatus
	n.locked(func() { table = maps.Clone(n.table) })
	for c, status := range table {
		if err := f(c, status); err != nil {
			return err
		}
	}
	return nil
}

func (*memoryNode) Distrust(cid.Cid) bool { return false }

func (n *memoryNode) IsSingleStoredBlock(_ context.Context, pin clusterapi.Pin) (bool, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	root := n.blocks[pin.Cid.Cid]
	return root != nil && (pin.MaxDepth == 0 || len(root.Links()) == 0), nil
}

// PinLocally always looks up the blocks, which the real node does only after a loss.
func (n *memoryNode) PinLocally(ctx context.Context, pin clusterapi.Pin) error {
	if !syncs.Sleep(ctx, latency) {
		return ctx.Err()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	missing := n.walk([]cid.Cid{pin.Cid.Cid}, pin.MaxDepth != 0, func(ipld.Node) {})
	if len(missing) > 0 {
		return fmt.Errorf("pin %s: block %s is missing", pin.Cid, missing[0])
	}
	n.table[pin.Cid.Cid] = localStatus(pin)
	return nil
}

func (n *memoryNode) PinOnto(ctx context.Context, pin clusterapi.Pin, _ ...clusterapi.Cid) error {
	return n.PinLocally(ctx, pin)
}

func (n *memoryNode) Unpin(_ context.Context, c cid.Cid) error {
	n.locked(func() { delete(n.table, c) })
	return nil
}

func (n *memoryNode) Base(context.Context, clusterapi.Pin, clusterapi.Cid) (clusterapi.Cid, error) {
	return clusterapi.CidUndef, nil
}

func (n *memoryNode) Below(ctx context.Context, _ ...cid.Cid) context.Context { return ctx }

func (n *memoryNode) ReachableMembers() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.members)
}

func (n *memoryNode) FetchRoots(ctx context.Context, roots []cid.Cid) {
	if syncs.Sleep(ctx, latency) {
		n.download(roots, true)
	}
}

// download copies blocks from the other nodes, and reports whether any of them is here now.
func (n *memoryNode) download(cids []cid.Cid, membersOnly bool) (found bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	sources := n.members
	if !membersOnly {
		sources = slices.Concat(sources, n.outside)
	}
	for _, c := range cids {
		for _, source := range sources {
			if block := source[c]; block != nil && n.blocks[c] == nil {
				n.blocks[c] = block
				n.changed.Wake()
			}
		}
		found = found || n.blocks[c] != nil
	}
	return found
}

// FetchOnto needs the options Progress and Watch, which the reconciler always sets.
func (n *memoryNode) FetchOnto(ctx context.Context, pin clusterapi.Pin, o ipfs.FetchOptions) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		for seen, since := 0, time.Now(); syncs.Sleep(ctx, watchInterval); {
			if now := o.Progress.Value(); now != seen {
				seen, since = now, time.Now()
			}
			if err := o.Watch(time.Since(since)); err != nil {
				cancel(err)
			}
		}
	})
	if err := n.fetch(ctx, pin, o); err != nil {
		return fmt.Errorf("fetch %s: %w", pin.Cid, err)
	}
	return nil
}

func (n *memoryNode) fetch(ctx context.Context, pin clusterapi.Pin, o ipfs.FetchOptions) error {
	asked, missing := n.ReachableMembers(), []cid.Cid{pin.Cid.Cid}
	for {
		var err error
		n.locked(func() {
			missing = n.walk(missing, pin.MaxDepth != 0, func(block ipld.Node) {
				if n.damaged[block.Cid()] {
					err = fmt.Errorf("block %s is damaged", block.Cid())
				} else if pin.MaxDepth != 0 {
					o.Progress.Update(uint64(len(block.RawData())))
				}
			})
		})
		if err != nil || len(missing) == 0 {
			return err
		}
		if o.OnMissing != nil && missing[0] != pin.Cid.Cid {
			o.OnMissing()
			o.OnMissing = nil
		}
		switch {
		case !syncs.Sleep(ctx, latency):
			return context.Cause(ctx)
		case !o.MembersOnly:
			if err := n.search(ctx, missing); err != nil {
				return err
			}
		case !n.download(missing, true):
			return &ipfs.MissingError{Cid: missing[0], Asked: asked}
		}
	}
}

// search waits until one of the blocks is here.
func (n *memoryNode) search(ctx context.Context, cids []cid.Cid) error {
	count := func(more int) {
		n.locked(func() {
			for _, c := range cids {
				n.searches[c] += more
			}
		})
	}
	count(1)
	defer count(-1)
	for changed := n.changed.Next(); !n.download(cids, false); changed = n.changed.Next() {
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
