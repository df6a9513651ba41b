package files

import (
	"context"
	"sync"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// view is a snapshot of the tree that several readers share.
type view struct {
	cid  cid.Cid
	root *mfs.Root
	end  context.CancelFunc

	mu      sync.Mutex
	readers int
	retired bool
}

// ReadPlace returns the peer to read from. It has everything that was acknowledged before the call,
// unless ctx is stale. It is the peer with changes that are not flushed, as long as that leads, and
// otherwise this peer.
func (f *Files) ReadPlace(ctx context.Context) (peer.ID, error) {
	s := f.of(ctx)
	now, err := s.tree(ctx)
	if err != nil {
		return "", err
	}
	if p := now.unflushed; p != "" && p == s.opts.Consensus.Status().Leader && p != s.opts.ID &&
		s.opts.Connected(p) {
		return p, nil
	}
	return s.opts.ID, nil
}

// Read returns the tree that this peer has applied, with its own changes that are not flushed. The
// caller must not change it, and calls release at the end. After the end of ctx it fetches no more
// blocks.
//
// Readers share a tree in memory. Readers of all entries of directories share a second one, because
// they would slow down the others.
func (f *Files) Read(ctx context.Context,
	whole bool) (root *mfs.Root, release func(), err error) {
	s := f.of(ctx)
	c, err := s.root()
	if err != nil {
		return nil, nil, err
	}
	v, err := s.viewOf(ctx, c, whole)
	if err != nil {
		return nil, nil, err
	}
	// A cancelled reader may still wait for a block and lock the directory. So later readers get a
	// new view.
	gone := context.AfterFunc(ctx, func() {
		s.forget(v)
		v.release()
	})
	return v.root, func() {
		if gone() {
			v.release()
		}
	}, nil
}

// Root returns the root of the shared tree for readers on this peer.
func (f *Files) Root() (cid.Cid, error) { return f.system("").root() }

func (s *system) root() (cid.Cid, error) {
	now, err := s.applied()
	if err != nil {
		return cid.Undef, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.writer; now.unflushed == s.opts.ID && w != nil && w.failed == nil &&
		w.base.unflushed == s.opts.ID {
		return w.live, nil
	}
	return now.root, nil
}

// viewOf returns a view and counts one more reader.
func (s *system) viewOf(ctx context.Context, c cid.Cid, all bool) (*view, error) {
	s.viewing.Lock()
	defer s.viewing.Unlock()
	if s.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if v := s.views[all]; v != nil && v.cid == c {
		v.acquire()
		return v, nil
	}
	rootCtx, cancel := context.WithCancel(s.ctx)
	defer context.AfterFunc(ctx, cancel)()
	root, err := s.openRoot(rootCtx, c, nil, func(error) {})
	if err != nil {
		cancel()
		return nil, err
	}
	v := &view{cid: c, root: root, end: cancel, readers: 1}
	if old := s.views[all]; old != nil {
		old.retire()
	}
	s.views[all] = v
	return v, nil
}

// forget makes later readers open a new view.
func (s *system) forget(v *view) {
	s.viewing.Lock()
	for all, current := range s.views {
		if current == v {
			delete(s.views, all)
		}
	}
	s.viewing.Unlock()
	v.retire()
}

func (v *view) acquire() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.readers++
}

func (v *view) release() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.readers--
	v.closeIfUnused()
}

// retire closes the view after its last reader.
func (v *view) retire() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.retired {
		v.retired = true
		v.closeIfUnused()
	}
}

func (v *view) closeIfUnused() {
	if v.retired && v.readers == 0 {
		v.end()
	}
}
