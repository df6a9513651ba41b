package files

import (
	"context"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs"
)

// Protected names the content that collections must not remove: the local blocks of the committed
// trees, and of the next ones.
func (f *Files) Protected(_ context.Context, keep func(cid.Cid, ipfs.Extent) error) error {
	var roots, single []cid.Cid
	extent := ipfs.WholeTree
	if f.kuboRoot.Defined() {
		roots = append(roots, f.kuboRoot)
	}
	err := f.eachSystem(func(s *fileSystem, now tree) error {
		trees, blocks, err := s.inUse(now)
		if err != nil {
			return err
		}
		roots = append(roots, trees...)
		single = append(single, blocks...)
		if s.held.isPartial() {
			extent = ipfs.StoredPart
		}
		return nil
	})
	for i := 0; i < len(single) && err == nil; i++ {
		err = keep(single[i], ipfs.OneBlock)
	}
	for i := 0; i < len(roots) && err == nil; i++ {
		err = keep(roots[i], extent)
	}
	return err
}

// EachProtected calls keep for every block of that content.
func (f *Files) EachProtected(ctx context.Context, keep func(cid.Cid) error) error {
	var roots []cid.Cid
	err := f.Protected(ctx, func(c cid.Cid, extent ipfs.Extent) error {
		if extent == ipfs.OneBlock {
			return keep(c)
		}
		roots = append(roots, c)
		return nil
	})
	if err != nil {
		return err
	}
	return ipfs.EachStored(ctx, f.blocks.GCBlockstore, roots, keep)
}

// HeldRoots returns the root of each tree that this peer has completely, by the ID of its system.
// It leaves out empty trees, and reads only memory.
func (f *Files) HeldRoots() map[string]cid.Cid {
	roots := make(map[string]cid.Cid)
	empty := emptyTree().Root
	for _, s := range f.openSystems() {
		if root := s.held.current().Root; root != empty {
			roots[s.id] = root
		}
	}
	return roots
}

// inUse returns the roots of all trees in use, and single blocks received from other peers.
func (s *fileSystem) inUse(now tree) (roots, single []cid.Cid, err error) {
	root, single := s.held.protected()
	if !s.released.Load() {
		roots = append(roots, root, now.Root)
	}
	s.mu.Lock()
	w := s.writer
	if w != nil {
		w.checkBase(now) // the same root may return after a collection has removed the writer's blocks
	}
	if w == nil || w.failed != nil { // if its change may still be committed, replicate has listed it
		s.mu.Unlock()
		return roots, single, nil
	}
	roots = append(roots, w.base.Root, w.next)
	if w.commit != nil {
		roots = append(roots, w.commit.next)
	}
	open := w.root
	joined := w.hasUploads
	s.mu.Unlock()
	// An upload may have added nodes since. Other operations hold the pin lock, and may hold the
	// lock of a directory while they wait for this collection.
	if open != nil && joined {
		node, err := open.GetDirectory().GetNode()
		if err != nil {
			return nil, nil, fmt.Errorf("read the root directory of the files: %w", err)
		}
		roots = append(roots, node.Cid())
	}
	return roots, single, nil
}
