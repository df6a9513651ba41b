package files

import (
	"context"
	"sync/atomic"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// view is a snapshot of the tree that several readers share.
type view struct {
	cid    cid.Cid
	root   *mfs.Root
	cancel context.CancelFunc

	// users counts the readers, plus one while the system offers the view to new readers.
	users atomic.Int32
}

// Sync waits until this peer has applied every acknowledged change, unless ctx is stale.
func (f *Files) Sync(ctx context.Context) error {
	s, err := f.systemOf(ctx)
	if err != nil {
		return err
	}
	_, err = s.tree(ctx)
	return err
}

// Read returns the tree that this peer has applied. The caller must not change it, and calls
// release at the end. It fetches no more blocks once ctx has ended.
//
// Readers share a tree in memory. Those that read whole directories (whole is true) share a second
// one, because they would slow down the others.
func (f *Files) Read(ctx context.Context, whole bool) (root *mfs.Root, release func(), err error) {
	s, err := f.systemOf(ctx)
	if err != nil {
		return nil, nil, err
	}
	now, err := s.appliedTree()
	if err != nil {
		return nil, nil, err
	}
	v, err := s.viewOf(ctx, now.Root, whole)
	if err != nil {
		return nil, nil, err
	}
	// A cancelled reader may still wait for a block and lock the directory, so later readers get a
	// new view.
	gone := context.AfterFunc(ctx, func() {
		s.forget(v, whole)
		v.release()
	})
	return v.root, func() {
		if gone() {
			v.release()
		}
	}, nil
}

// Root returns the root of the shared tree for readers on this peer.
func (f *Files) Root() (cid.Cid, error) {
	now, err := f.system("").appliedTree()
	return now.Root, err
}

// viewOf returns the view of c and increments its reader count.
func (s *fileSystem) viewOf(ctx context.Context, c cid.Cid, whole bool) (*view, error) {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	if s.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if v := s.views[whole]; v != nil && v.cid == c {
		v.users.Add(1)
		return v, nil
	}
	rootCtx, cancel := context.WithCancel(blocks.ForReader(s.ctx))
	defer context.AfterFunc(ctx, cancel)()
	root, err := s.openRoot(rootCtx, c, nil, detachedDAG{s.opts.Node.DAG, func(error) {}})
	if err != nil {
		cancel()
		return nil, err
	}
	v := &view{cid: c, root: root, cancel: cancel}
	v.users.Store(2)
	if old := s.views[whole]; old != nil {
		old.release()
	}
	s.views[whole] = v
	return v, nil
}

// forget makes later readers open a new view.
func (s *fileSystem) forget(v *view, whole bool) {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	if s.views[whole] == v {
		delete(s.views, whole)
		v.release()
	}
}

// release closes the view after its last user.
func (v *view) release() {
	if v.users.Add(-1) == 0 {
		v.cancel()
	}
}
