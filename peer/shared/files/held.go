package files

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/underlay/underlay/internal/syncs"
)

// expectLimit is how long blocks are protected for a change that may still be committed. It exceeds
// the time that a peer spends trying to commit.
const expectLimit = 2 * time.Minute

// heldKey, followed by a system's ID, is the key under which a node records the tree it has. It
// differs from kubo's own key, because kubo does not start if the root stored there is missing, and
// overwrites that key at shutdown.
const heldKey = "/local/underlay-files"

// held records the tree that this peer has completely, as far as any member has its blocks. It also
// records the blocks that other peers have sent for later trees.
type held struct {
	store datastore.Datastore
	key   datastore.Key

	mu       sync.Mutex
	tree     tree
	expected []expectation
	partial  partial
	changed  syncs.Broadcast // when tree or partial changes
}

// partial lists the local blocks of a later tree that does not fit on this peer.
type partial struct {
	revision uint64
	cids     []cid.Cid
}

// expectation lists the blocks of a tree that may replace the tree at revision base.
type expectation struct {
	base  uint64
	cids  []cid.Cid
	since time.Time
}

func newHeld(store datastore.Datastore, id string) *held {
	return &held{store: store, key: datastore.NewKey(heldKey + id), tree: emptyTree()}
}

// loadHeld returns the trees that this peer has, by the IDs of their systems.
func loadHeld(ctx context.Context, store datastore.Datastore) (map[string]tree, error) {
	trees := map[string]tree{"": emptyTree()}
	for entry, err := range datastore.QueryIter(ctx, store, query.Query{Prefix: "/local"}) {
		if id, ours := strings.CutPrefix(entry.Key, heldKey); err == nil && ours {
			var stored tree
			err = json.Unmarshal(entry.Value, &stored)
			trees[id] = stored
		}
		if err != nil {
			return nil, fmt.Errorf("read which files are held: %w", err)
		}
	}
	return trees, nil
}

// now returns the latest complete tree.
func (h *held) now() tree {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tree
}

// expect protects blocks from collections, unless this peer has a later tree than base already.
func (h *held) expect(base uint64, cids []cid.Cid) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if base >= h.tree.Revision {
		h.expected = append(h.expected, expectation{base, cids, time.Now()})
	}
}

// set records a complete tree, whose blocks are on the disk. After that the previous one may be
// collected.
func (h *held) set(ctx context.Context, t tree) error {
	before := h.now()
	if t.Root != before.Root {
		raw, err := json.Marshal(t)
		if err == nil {
			err = h.store.Put(ctx, h.key, raw)
		}
		if err == nil {
			err = h.store.Sync(ctx, h.key)
		}
		if err != nil {
			return fmt.Errorf("remember which files are held: %w", err)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tree = t
	h.partial = partial{}
	old := time.Now().Add(-expectLimit)
	// Blocks expected for an earlier revision are either in this tree or no longer needed.
	h.expected = slices.DeleteFunc(h.expected,
		func(e expectation) bool { return e.base < t.Revision || !e.since.After(old) })
	h.changed.Wake()
	return nil
}

// setPartial protects the local blocks of a later tree, until a tree is complete.
func (h *held) setPartial(p partial) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.partial = p
	h.changed.Wake()
}

// covers reports whether every local block of the tree at that revision is protected.
func (h *held) covers(revision uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return max(h.tree.Revision, h.partial.revision) >= revision
}

// all returns the blocks to protect: the root with everything below it, and single blocks.
func (h *held) all() (root cid.Cid, single []cid.Cid) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.expected {
		single = append(single, e.cids...)
	}
	return h.tree.Root, append(single, h.partial.cids...)
}

// isPartial reports whether this peer lacks blocks because it has no room for them.
func (h *held) isPartial() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.partial.revision > 0
}
