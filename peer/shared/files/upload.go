package files

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
)

// errReplaced reports that the tree was replaced during an upload into it.
var errReplaced = httperr.With(http.StatusServiceUnavailable, errors.New(
	"the leader changed during the upload, or another change failed, so its content is not in the "+
		"files; try again"))

// Join lets a long upload add nodes to root concurrently with other changes. Each node is added
// atomically. At the end the caller calls commit, which returns when all of them are acknowledged.
func (f *Files) Join(ctx context.Context) (
	root *mfs.Root, commit func(context.Context) error, err error) {
	s, err := f.systemOf(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := checkMayGrow(ctx); err != nil {
		return nil, nil, err
	}
	if err := s.lockOp(ctx); err != nil {
		return nil, nil, err
	}
	defer s.unlockOp()
	w, err := s.currentWriter(ctx)
	if err == nil && w.root == nil {
		err = s.openWriter(ctx, w, w.next, s.opts.Node.DAG)
	}
	if err != nil {
		return nil, nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w.uploads++
	root, w.hasUploads = w.root, true
	before := w.next
	return root, func(ctx context.Context) error { return s.commitUpload(ctx, w, root, before) }, nil
}

func (s *fileSystem) commitUpload(ctx context.Context, w *writer, root *mfs.Root,
	before cid.Cid) error {
	if node, err := root.GetDirectory().GetNode(); err == nil {
		_ = s.Prepare(ctx, node.Cid()) // the nodes are in the root already
	}
	err := s.lockOp(ctx)
	s.mu.Lock()
	w.uploads--
	same := s.writer == w && w.root == root && w.failed == nil
	s.mu.Unlock()
	if err != nil {
		return err
	}
	if !same {
		s.unlockOp()
		return s.whyReplaced(w)
	}
	lock := s.opts.Node.Blockstore.PinLock(ctx)
	await := s.finish(ctx, w, before)
	lock.Unlock(ctx)
	s.unlockOp()
	err = await(ctx)
	if errors.Is(err, consensus.ErrConflict) { // only the client can repeat an upload
		return s.whyReplaced(w)
	}
	return err
}

// whyReplaced returns the error of an upload whose writer has ended. It names a cause that may
// recur.
func (s *fileSystem) whyReplaced(w *writer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if errors.Is(w.failed, ErrTooFewCopies) {
		return fmt.Errorf("the upload is not in the files, because a change beside it has failed: %w",
			w.failed)
	}
	return errReplaced
}
