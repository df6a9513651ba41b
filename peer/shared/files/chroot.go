package files

import (
	"context"
	"fmt"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// SetRoot replaces the whole tree with a directory, and returns the previous root. It needs no
// block of the previous tree. Its errors are those of a commit, see Begin.
func (f *Files) SetRoot(ctx context.Context, next cid.Cid) (old cid.Cid, err error) {
	s, err := f.systemOf(ctx)
	if err != nil {
		return cid.Undef, err
	}
	defer f.Hold(ctx, next)()
	node, err := findRoot(ctx, s.opts.Node.DAG, next)
	if err != nil {
		return cid.Undef, fmt.Errorf("read the new root %s of the files: %w", next, err)
	}
	if !dags.IsDirectory(node) {
		return cid.Undef, fmt.Errorf("the new root %s of the files is not a directory", next)
	}
	if err := f.Prepare(ctx, next); err != nil {
		return cid.Undef, err
	}
	old, commit, err := s.replaceRoot(ctx, node)
	if err != nil {
		return cid.Undef, err
	}
	return old, commit(ctx)
}

// replaceRoot is the operation of SetRoot. Uploads into the previous tree fail.
func (s *fileSystem) replaceRoot(ctx context.Context, node ipld.Node) (
	old cid.Cid, commit func(context.Context) error, err error) {
	if err := s.lockOp(ctx); err != nil {
		return cid.Undef, nil, err
	}
	defer s.unlockOp()
	w, err := s.currentWriter(ctx)
	if err != nil {
		return cid.Undef, nil, err
	}
	old = w.next
	charged := old
	if authz.OwnerOf(ctx).MaxBytes > 0 {
		if _, err := findRoot(ctx, s.opts.Node.DAG, old); err != nil { // a lost tree has no size
			charged = emptyTree().Root
		}
	}
	size, err := node.Size()
	if err == nil {
		err = s.checkGrowth(ctx, charged, size)
	}
	if err != nil {
		return cid.Undef, nil, err
	}
	lock := s.blocks.PinLock(ctx)
	defer lock.Unlock(ctx)
	if err := s.blocks.Put(forStoring(ctx, node), node); err != nil {
		return cid.Undef, nil, fmt.Errorf("store the new root of the files: %w", err)
	}
	s.closeRoot(w)
	return old, s.advance(ctx, w, old, node.Cid()), nil
}
