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

// heldKey, followed by a system's ID, is the key under which a node records the tree it has. It
// differs from kubo's own key, because kubo does not start if the root stored there is missing, and
// overwrites that key at shutdown.
const heldKey = "/local/underlay-files"

// heldTree records the tree that this peer has completely, as far as any member has its blocks. It
// also records the blocks that other peers have sent for later trees.
type heldTree struct {
	store datastore.Datastore
	key   datastore.Key

	saveMu sync.Mutex // held while tree or gaps change

	mu      sync.Mutex
	tree    tree
	gaps    []cid.Cid // up to maxGaps; they may include blocks of earlier trees
	version int       // counts the trees that have added gaps
	pending []*pendingList
	partial partialTree
	changed syncs.Broadcast // when tree or partial changes
}

// heldRecord is the stored form of a held tree.
type heldRecord struct {
	tree
	Gaps bool `json:"gaps,omitempty"`
}

// partialTree lists the local blocks of a later tree that does not fit on this peer.
type partialTree struct {
	revision uint64
	cids     []cid.Cid
}

// pendingList lists the blocks of a tree that may replace the tree at revision base. The list never
// times out. Only a later revision releases it, see fence.go.
type pendingList struct {
	base   uint64
	cids   []cid.Cid
	stored time.Time // when this peer ended its work on the list; zero until then
}

func newHeldTree(store datastore.Datastore, id string) *heldTree {
	return &heldTree{store: store, key: datastore.NewKey(heldKey + id), tree: emptyTree()}
}

// loadHeld returns the trees that this peer has, by the IDs of their systems.
func loadHeld(ctx context.Context, store datastore.Datastore) (map[string]heldRecord, error) {
	trees := map[string]heldRecord{"": {tree: emptyTree()}}
	for entry, err := range datastore.QueryIter(ctx, store, query.Query{Prefix: "/local"}) {
		if id, ours := strings.CutPrefix(entry.Key, heldKey); err == nil && ours {
			var stored heldRecord
			err = json.Unmarshal(entry.Value, &stored)
			trees[id] = stored
		}
		if err != nil {
			return nil, fmt.Errorf("read which files are held: %w", err)
		}
	}
	return trees, nil
}

// load takes over a stored tree. Its root stands for its gaps, until a walk has found them again.
func (h *heldTree) load(r heldRecord) {
	h.tree = r.tree
	if r.Gaps {
		h.gaps = []cid.Cid{r.Root}
	}
}

// current returns the latest complete tree.
func (h *heldTree) current() tree {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tree
}

// protectList protects blocks from collections until done is called. They stay protected after
// that, until this peer has a later tree than base.
func (h *heldTree) protectList(base uint64, cids []cid.Cid) (done func()) {
	e := &pendingList{base: base, cids: cids}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pending = append(h.pending, e)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		e.stored = time.Now()
		h.dropLocked(max(h.tree.Revision, h.partial.revision))
	}
}

// drop ends the protection of the lists for earlier revisions.
func (h *heldTree) drop(revision uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropLocked(revision)
}

// dropLocked is drop for the holder of the mutex. The blocks of those lists are either in the tree
// at that revision, or no longer needed.
func (h *heldTree) dropLocked(revision uint64) {
	h.pending = slices.DeleteFunc(h.pending,
		func(e *pendingList) bool { return e.base < revision && !e.stored.IsZero() })
}

// lastListTime returns when the latest list for a revision was stored, or zero if there is none.
func (h *heldTree) lastListTime(revision uint64) (latest time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.pending {
		if e.base == revision && e.stored.After(latest) {
			latest = e.stored
		}
	}
	return latest
}

// set records a complete tree, whose blocks are on the disk. After that the previous one may be
// collected. added lists the tree's new gaps.
func (h *heldTree) set(ctx context.Context, t tree, added ...cid.Cid) error {
	h.saveMu.Lock()
	defer h.saveMu.Unlock()
	_, gaps, _ := h.withGaps()
	gaps = joinGaps(added, gaps)
	if t.Root == emptyTree().Root { // its block may not be stored
		gaps = nil
	}
	if err := h.save(ctx, t, gaps); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tree, h.gaps = t, gaps
	if len(added) > 0 {
		h.version++
	}
	h.partial = partialTree{}
	h.dropLocked(t.Revision)
	h.changed.Wake()
	return nil
}

// save stores a tree, unless the record would stay the same. The caller holds h.saving.
func (h *heldTree) save(ctx context.Context, t tree, gaps []cid.Cid) error {
	if t.Root == h.current().Root && len(gaps) > 0 == h.hasGaps() {
		return nil
	}
	raw, err := json.Marshal(heldRecord{t, len(gaps) > 0})
	if err == nil {
		err = h.store.Put(ctx, h.key, raw)
	}
	if err == nil {
		err = h.store.Sync(ctx, h.key)
	}
	if err != nil {
		return fmt.Errorf("remember which files are held: %w", err)
	}
	return nil
}

func joinGaps(first, second []cid.Cid) []cid.Cid {
	all := slices.Concat(first, second)
	return all[:min(len(all), maxGaps)]
}

// withGaps returns the tree, its gaps, and the version for replaceGaps.
func (h *heldTree) withGaps() (t tree, gaps []cid.Cid, version int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tree, h.gaps, h.version
}

func (h *heldTree) hasGaps() bool {
	_, gaps, _ := h.withGaps()
	return len(gaps) > 0
}

// replaceGaps records the gaps that a walk has found. It keeps the known ones too, if a later tree
// has added some since the version.
func (h *heldTree) replaceGaps(ctx context.Context, gaps []cid.Cid, version int) error {
	h.saveMu.Lock()
	defer h.saveMu.Unlock()
	t, known, latest := h.withGaps()
	if latest != version {
		gaps = joinGaps(known, gaps)
	}
	if err := h.save(ctx, t, gaps); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.gaps = gaps
	return nil
}

// addRootGap records that the tree has unknown gaps. Its root stands for them, as in load.
func (h *heldTree) addRootGap(ctx context.Context) error {
	h.saveMu.Lock()
	defer h.saveMu.Unlock()
	t, known, _ := h.withGaps()
	gaps := joinGaps([]cid.Cid{t.Root}, known)
	if err := h.save(ctx, t, gaps); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.gaps = gaps
	h.version++
	return nil
}

// setPartial protects the local blocks of a later tree, until a tree is complete.
func (h *heldTree) setPartial(p partialTree) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.partial = p
	h.dropLocked(p.revision)
	h.changed.Wake()
}

// covers reports whether every local block of the tree at that revision is protected.
func (h *heldTree) covers(revision uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return max(h.tree.Revision, h.partial.revision) >= revision
}

// protected returns the blocks to protect: the root with everything below it, and single blocks.
func (h *heldTree) protected() (root cid.Cid, single []cid.Cid) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.pending {
		single = append(single, e.cids...)
	}
	return h.tree.Root, append(single, h.partial.cids...)
}

// isPartial reports whether this peer is missing blocks because it has no free space for them.
func (h *heldTree) isPartial() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.partial.revision > 0
}
