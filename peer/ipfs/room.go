package ipfs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core/corerepo"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// emptySearch records a search that found almost no unreferenced blocks. The search is repeated
// when the store or the pins have changed, and otherwise at growing intervals, because it reads
// every pinned directory. Blocks of unfinished uploads or pins are found only by a later search.
type emptySearch struct {
	at      time.Time
	kept    int64
	pins    uint64 // the number of removed pins at the search
	all     bool   // recent blocks were eligible too
	repeats int    // the number of empty searches in a row before this one
}

const (
	minSearchPause = 10 * time.Second
	maxSearchPause = time.Hour
	// keepFor is the minimum lifetime of unreferenced blocks, unless there is no room at all. A client
	// may add content first and pin it afterwards.
	keepFor = time.Hour
)

// ages has two generations with the times at which they began, at least keepFor apart.
type ages struct {
	old, young uint32
	since      time.Time // when young began
}

// note is called with a generation that begins now. It returns one that began keepFor ago or
// earlier.
func (a *ages) note(now time.Time, generation uint32) uint32 {
	if now.Sub(a.since) >= keepFor {
		a.old = a.young
		a.young = generation
		a.since = now
	}
	return a.old
}

// makeRoom removes unreferenced blocks when pins and files have nearly filled the space. Cached
// blocks count as free, because the store evicts them automatically.
func (k *Keeper) makeRoom(ctx context.Context, dropUnwanted func(context.Context) error) error {
	k.growth.note(time.Now(), k.store.Stats().Kept)
	lack, err := k.store.Shortage()
	if err != nil {
		return err
	}
	if k.store.Relief.Wanted() { // one write may need more than the room that counts as enough
		lack.Least = max(lack.Least, 1)
		lack.Most = max(lack.Most, 1)
	}
	short := lack.Least
	if short <= 0 {
		return nil
	}
	now := emptySearch{at: time.Now(), kept: k.store.Stats().Kept,
		pins: k.pins.pinner.table.removed.Load(),
		all:  lack.Full || k.store.Relief.Wanted()}
	last := k.emptySearch
	unchanged := now.pins == last.pins && now.kept < last.kept+short/2 && (last.all || !now.all)
	if !last.at.IsZero() && unchanged {
		if now.at.Sub(last.at) < syncs.Backoff(minSearchPause, maxSearchPause, last.repeats) {
			return nil
		}
		now.repeats = last.repeats + 1
	}
	if err := dropUnwanted(ctx); err != nil {
		return fmt.Errorf("compare the pins: %w", err)
	}
	began := time.Now()
	freed, err := k.free(ctx, lack.Most, now.all)
	if err != nil {
		return err
	}
	if freed > 0 {
		k.log.Info("removed unreferenced blocks", "freed", freed, "wanted", short, "took",
			time.Since(began))
	}
	k.emptySearch = now
	if freed >= short/2 {
		k.emptySearch = emptySearch{}
	}
	return nil
}

// free removes the oldest unreferenced blocks until the given bytes are free, and returns the
// number of freed bytes. Unless all is true, it keeps recent blocks. It never stalls uploads.
func (k *Keeper) free(ctx context.Context, bytes int64, all bool) (freed int64, err error) {
	err = k.withMarks(ctx, func(generation uint32) (err error) {
		old := k.ages.note(time.Now(), generation)
		if !all {
			generation = old
		}
		freed, err = k.store.Sweep(ctx, generation, bytes)
		return err
	})
	return freed, err
}

// markNeeded marks all blocks of pins and files as needed in this generation, and absent ones as
// missing. If it cannot read some directories, it marks the rest and returns an error.
func (k *Keeper) markNeeded(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx) // ends the streams of pins
	defer cancel()
	w := markWalk{Keeper: k}
	pinner := k.pins.collectionPinner()
	for s := range pinner.RecursiveKeys(ctx, false) {
		if s.Err != nil {
			return s.Err
		}
		if err := w.tree(ctx, s.Pin.Key); err != nil {
			return err
		}
	}
	// Otherwise a power cut could bring back a pin that was removed just before the stream began.
	if err := pinner.Flush(ctx); err != nil {
		return err
	}
	for s := range pinner.DirectKeys(context.WithValue(ctx, markingKey{}, true), false) {
		if s.Err != nil {
			return s.Err
		}
		if err := w.block(s.Pin.Key); err != nil {
			return err
		}
	}
	return errors.Join(k.markKubosRoot(), w.unread, ctx.Err())
}

// markKubosRoot marks the root of the node's own files, which is an empty directory.
func (k *Keeper) markKubosRoot() error {
	w := markWalk{Keeper: k}
	roots, err := corerepo.BestEffortRoots(k.node)
	for _, root := range roots {
		err = errors.Join(err, w.block(root))
	}
	return err
}

type markWalk struct {
	*Keeper
	seen   visits // blocks with links
	unread error  // the error of the first unreadable directory
}

func (w *markWalk) block(c cid.Cid) error {
	if c.Prefix().MhType == multihash.IDENTITY { // the CID contains the content
		return nil
	}
	ctx := blocks.ForReader(context.Background()) // a full store cannot keep a cached block
	_, err := w.store.GetSize(ctx, dshelp.MultihashToDsKey(c.Hash()))
	if errors.Is(err, datastore.ErrNotFound) {
		return w.store.MarkMissing(c.Type(), c.Hash())
	}
	return err
}

func (w *markWalk) tree(ctx context.Context, root cid.Cid) error {
	wanted := func(c cid.Cid) bool { return c.Type() == cid.Raw || w.seen.visit(c) }
	return dags.Walk(ctx, root, wanted, func(c cid.Cid) ([]cid.Cid, error) {
		if c.Type() == cid.Raw {
			return nil, w.block(c)
		}
		node, err := w.readNode(ctx, c)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err == nil:
			return dags.Links(node), nil
		case w.unread == nil:
			w.unread = fmt.Errorf("read block %s of pin %s: %w", c, root, err)
		}
		return nil, w.block(c)
	})
}

const fetchTimeout = 10 * time.Second

// readNode reads a block with links, locally or from another node.
func (k *Keeper) readNode(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	node, err := k.pins.local.Get(ctx, c)
	if !ipld.IsNotFound(err) {
		return node, err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	return k.node.DAG.Get(ctx, c)
}

// CheckPins finds missing blocks of pins and files after the index was built anew. Serve calls it.
func (k *Keeper) CheckPins(ctx context.Context, dropUnwanted func(context.Context) error) error {
	doubtful, err := k.store.Untrusted()
	if err != nil || !doubtful || !k.checking.due() {
		return err
	}
	err = dropUnwanted(ctx)
	if errors.Is(err, consensus.ErrNotMember) {
		return nil // a new peer waits for its cluster
	}
	if err == nil {
		err = k.markNeeded(ctx)
	}
	if err != nil {
		k.checking.failed()
		return fmt.Errorf("look for lost blocks of pins: %w", err)
	}
	return k.store.MarkTrusted()
}
