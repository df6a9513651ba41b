package ipfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// This file looks up the blocks of pins after a loss. That needs neither a leader nor other nodes.

// checkCopies leaves no copy unchecked, unless the place is in doubt, and then unlocks the cache.
// See MaintenanceHooks for checkFiles.
func (m *packMaintainer) checkCopies(ctx context.Context,
	checkFiles func(context.Context) error) error {
	losses := m.store.Losses()
	if err := m.pins.checkAll(ctx, losses); err != nil {
		return fmt.Errorf("look up the blocks of the local pins: %w", err)
	}
	err := checkFiles(ctx)
	if err != nil && !errors.Is(err, syscall.ENOSPC) { // a full disk needs its evictions
		return err
	}
	// Lookups fail while the packs are unreachable. The end of that time counts as a loss.
	if ctx.Err() == nil && m.store.Reachable() == nil && m.store.Losses().Unlisted == losses.Unlisted {
		checked, partial := m.pins.proofs.summary()
		m.store.MarkChecked(losses, checked == losses && partial == 0 && err == nil)
	}
	return err
}

// checkWhenDue is checkCopies for its loop. It reports the end of a doubt, and the return of lost
// blocks.
func (m *packMaintainer) checkWhenDue(ctx context.Context, u MaintenanceHooks) error {
	if status := m.store.Tier().Status(); status.Returns != m.returns {
		m.returns = status.Returns
		u.AfterReturn()
	}
	doubt := m.pins.Doubt()
	if doubt != nil && m.doubt.unread {
		loops.Of(ctx).Skip() // the walk would only get as far again
		return nil
	}
	err := m.checkCopies(ctx, u.CheckFiles)
	if doubt == nil && m.doubt.seen {
		u.AfterDoubt()
	}
	m.doubt = doubtState{seen: doubt != nil, unread: errors.Is(err, packs.ErrCannotRead)}
	return err
}

// doubtState is the result of the last call of checkWhenDue.
type doubtState struct {
	seen   bool // the place was in doubt
	unread bool // a block with links was only in the place, which did not send it
}

// errRepaired ends a check of all pins, because all lost blocks are stored again.
var errRepaired = errors.New("no block is missing any more")

// checkAll looks up the blocks of all pins, unless it has done so after the same losses. While the
// place is in doubt it proves no pin, and only looks for unlisted losses. The end of the doubt then
// needs no walk.
func (p *LocalPins) checkAll(ctx context.Context, losses packs.Losses) error {
	checked, _ := p.proofs.summary()
	walked := p.proofs.hasWalked(losses)
	if checked == losses || walked && p.Doubt() != nil {
		return nil
	}
	repaired := func() bool { return walked && p.store.Intact() }
	if err := p.findPartial(ctx, repaired, func(cid.Cid) {}); err != nil {
		return err
	}
	if err := p.SyncBlocks(ctx); err != nil { // the repaired and the formerly cached blocks
		return err
	}
	if p.Doubt() != nil {
		p.proofs.setWalked(losses)
	} else {
		p.proofs.setAll(losses)
	}
	return nil
}

// OnDamage sets the function that fetches the partial copies again. It must not block. Call
// OnDamage before any other use.
func (p *LocalPins) OnDamage(refetch func()) { p.refetch = refetch }

// FindDamaged calls found for each local pin with a missing block. Has returns false for it until
// it is pinned again. It stays in the table, so that collections keep its other blocks.
func (p *LocalPins) FindDamaged(ctx context.Context, found func(cid.Cid)) error {
	return p.findPartial(ctx, func() bool { return false }, found)
}

// findPartial is FindDamaged, but skips the remaining pins once repaired returns true.
func (p *LocalPins) findPartial(ctx context.Context, repaired func() bool,
	found func(cid.Cid)) error {
	check := storedCheck{LocalPins: p, index: newIndexView(p.store), whole: p.newVisits()}
	defer check.whole.Close()
	err := p.Each(ctx, func(root cid.Cid, mode clusterapi.IPFSPinStatus) error {
		if repaired() {
			return errRepaired
		}
		err := check.run(ctx, root, mode == clusterapi.IPFSPinStatusDirect)
		if err == nil || ctx.Err() != nil || failsAllLookups(err) {
			return cmp.Or(ctx.Err(), err)
		}
		// An unreadable block counts as missing. The fetch of its pin reports the error.
		defer p.Lock(root)()
		now, err := p.Status(ctx, root)
		if err == nil && now != clusterapi.IPFSPinStatusUnpinned {
			p.proofs.setPartial(root)
			found(root)
		}
		return err
	})
	if _, partial := p.proofs.summary(); partial > 0 {
		p.refetch()
	}
	if errors.Is(err, errRepaired) {
		return nil
	}
	return err
}

// failsAllLookups reports whether an error says nothing about the block. Other errors may last, and
// must not keep the other pins unchecked.
func failsAllLookups(err error) bool {
	return errors.Is(err, packs.ErrUnreachable) || errors.Is(err, syscall.EMFILE) ||
		errors.Is(err, syscall.ENFILE)
}

// IsStoredLeaf reports whether a block of dag-pb has no links, and needs no check because this
// process has stored it. The fetch of a pin follows the same rule; see packs.Store.Stored.
func (p *LocalPins) IsStoredLeaf(c cid.Cid) bool {
	if !p.store.IsLeaf(c) {
		return false
	}
	_, err := p.store.Stored(c.Hash())
	return err == nil
}

// HasTree reports whether all blocks at and below a root are stored, be it in a place that is in
// Doubt. It is for content without a local pin, and remembers nothing. An error says nothing about
// the blocks.
func (p *LocalPins) HasTree(ctx context.Context, root cid.Cid) (bool, error) {
	check := storedCheck{LocalPins: p, index: newIndexView(p.store)}
	err := check.run(ctx, root, false)
	if ctx.Err() != nil || failsAllLookups(err) {
		return false, cmp.Or(ctx.Err(), err)
	}
	return err == nil && p.SyncBlocks(ctx) == nil, nil
}

// storedCheck looks up the blocks below some roots.
type storedCheck struct {
	*LocalPins
	// index is nil for the check of one pin. Many of those run at once, and each snapshot takes
	// memory.
	index *indexView
	whole *dags.Visits // the roots of complete subtrees, which it skips; may be nil

	// A cold block in doubt counts as stored, and doubted gets its error. With endsAtDoubt, run
	// returns that error instead, unless it has missed a block before.
	endsAtDoubt bool
	doubted     error
}

// run returns nil if all blocks of a pin are stored. It takes them out of the cache, and so goes on
// after a missing one.
func (p *storedCheck) run(ctx context.Context, root cid.Cid, direct bool) error {
	ctx = blocks.CacheOnly(ctx) // so that a lookup does not mark the block as used
	seen := p.newVisits()
	defer seen.Close()
	var missed error
	unknown := func(c cid.Cid) bool {
		if p.index != nil && p.index.isKeptLeaf(c) { // the visits may be on the disk
			return false
		}
		known, err := seen.Has(c)
		if !known && err == nil && p.whole != nil {
			known, err = p.whole.Has(c)
		}
		missed = cmp.Or(missed, err)
		return !known
	}
	err := dags.Walk(ctx, root, unknown, func(c cid.Cid) ([]cid.Cid, error) {
		links, err := p.storedLinks(ctx, c, direct)
		if p.endsAtDoubt && p.doubted != nil && missed == nil {
			return nil, p.doubted
		}
		if missed = cmp.Or(missed, err); len(links) == 0 {
			return nil, nil
		}
		_, err = seen.Add(c)
		return links, err
	})
	if err = cmp.Or(err, missed); err != nil || p.whole == nil {
		return err
	}
	return p.whole.AddAll(seen)
}

// storedLinks keeps a stored block, and returns its links unless direct is set. It reads no known
// leaf.
func (p *storedCheck) storedLinks(ctx context.Context, c cid.Cid, direct bool) ([]cid.Cid, error) {
	leaf, err := p.keep(ctx, c)
	if errors.Is(err, packs.ErrCannotRead) {
		p.doubted, err = err, nil
	}
	if errors.Is(err, packs.ErrNotFound) { // it may be inline, adopted, or in another format
		_, err = p.node.Blockstore.GetSize(ctx, c)
	}
	if err != nil || direct || c.Type() == cid.Raw || leaf && c.Type() == cid.DagProtobuf {
		return nil, err
	}
	node, err := p.local.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	return dags.Links(node), p.store.NoteLeaf(c.Hash(), node.RawData())
}

func (p *storedCheck) keep(ctx context.Context, c cid.Cid) (leaf bool, err error) {
	if p.index == nil {
		return p.store.Keep(c.Hash())
	}
	return p.index.keep(ctx, c)
}
