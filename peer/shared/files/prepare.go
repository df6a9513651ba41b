package files

import (
	"context"

	"github.com/ipfs/go-cid"
)

// prepareBlocks is the minimum size, in blocks, of content that is replicated before its change. A
// commit batches the changes of many requests, and should not wait for a large one.
const prepareBlocks = 64

// Hold keeps the stored blocks of content that a change is going to link to, until release is
// called. Call it before any of them is read.
func (f *Files) Hold(ctx context.Context, root cid.Cid) (release func()) {
	return f.opts.Hold(ctx, root)
}

// Prepare copies a large DAG to a majority before it becomes part of the tree. The change does the
// same, and reports any failure, so a failure here only costs time.
func (f *Files) Prepare(ctx context.Context, root cid.Cid) {
	s, err := f.systemOf(ctx)
	if err != nil {
		return
	}
	s.mu.Lock()
	if s.ctx.Err() != nil {
		s.mu.Unlock()
		return
	}
	s.running.Add(1)
	s.mu.Unlock()
	defer s.running.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	if err := s.prepare(ctx, root); err != nil && ctx.Err() == nil {
		s.opts.Logger.Debug("could not spread content before the change that needs it", "root", root,
			"error", err)
	}
}

func (s *fileSystem) prepare(ctx context.Context, root cid.Cid) error {
	now, err := s.appliedTree()
	if err != nil {
		return err
	}
	added, err := s.newBlocks(ctx, now.Root, root)
	if err != nil || len(added) < prepareBlocks {
		return err
	}
	return s.replicate(ctx, now, root) // the blocks stay until a later tree is complete
}
