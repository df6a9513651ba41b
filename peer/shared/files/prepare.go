package files

import (
	"context"
	"errors"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// prepareBlocks is the minimum size, in blocks, of content that is replicated before its change. A
// commit batches the changes of many requests, and should not wait for a large one.
const prepareBlocks = 64

// Hold keeps the stored blocks of content that a change is going to link to, until release is
// called. Call it before any of them is read.
func (f *Files) Hold(ctx context.Context, root cid.Cid) (release func()) {
	return f.opts.Hold(ctx, root)
}

// Prepare does the slow work for a DAG before it becomes part of the tree: it confirms the cold
// blocks, and copies a large DAG to a majority. The change repeats that, and reports any failure.
//
// Prepare fails only if this peer or a majority cannot hold the DAG, as while their places fail.
// The caller should then make no change, because the other changes of its commit would fail too.
func (f *Files) Prepare(ctx context.Context, root cid.Cid) error {
	s, err := f.systemOf(ctx)
	if err != nil {
		return nil
	}
	s.mu.Lock()
	if s.ctx.Err() != nil {
		s.mu.Unlock()
		return nil
	}
	s.running.Add(1)
	s.mu.Unlock()
	defer s.running.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	err = s.prepare(ctx, root)
	if errors.Is(err, packs.ErrCannotRead) || errors.Is(err, ErrTooFewCopies) {
		return err
	}
	if err != nil && ctx.Err() == nil {
		s.opts.Logger.Debug("could not spread content before the change that needs it", "root", root,
			"error", err)
	}
	return nil
}

func (s *fileSystem) prepare(ctx context.Context, root cid.Cid) error {
	now, err := s.appliedTree()
	if err != nil {
		return err
	}
	added, err := s.newBlocks(ctx, now.Root, root)
	if err != nil {
		return err
	}
	if len(added) < prepareBlocks {
		return s.confirmCold(ctx, added)
	}
	return s.replicate(ctx, now, root) // the blocks stay until a later tree is complete
}
