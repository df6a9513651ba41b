package files

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/importconf"
)

// maxIdleViews bounds the views that wait for a reader of single paths. Only one waits for a reader
// of whole directories, because it may be large.
const maxIdleViews = 8

// sparseReads is the number of reads of a tree that get sparse views. Together they cost about as
// much as loading a large folder, which would be wasted if the tree changes again soon.
const sparseReads = 4

// view is a snapshot of the tree, with the directories that its readers have visited. It has one
// reader at a time, because mfs locks a directory while it waits for a block.
type view struct {
	key    viewKey
	root   *mfs.Root
	cancel context.CancelFunc
}

// viewKey identifies a tree, and the settings by which mfs encodes its directories again.
type viewKey struct {
	cid      cid.Cid
	imports  kuboconfig.Import // may differ after any change of the configuration
	settings importconf.Settings
}

// Sync waits until this peer has applied every acknowledged change, unless ctx is stale.
func (f *Files) Sync(ctx context.Context) error {
	if _, err := f.systemOf(ctx); err != nil {
		return err
	}
	if err := f.trees.State.Barrier(ctx); err != nil {
		return fmt.Errorf("read the root of the files: %w", err)
	}
	return nil
}

// Read returns the tree that this peer has applied. The caller must not change it, and calls
// release at the end. It fetches no more blocks once ctx has ended.
//
// A later reader finds the visited directories in memory. Readers of whole directories (whole is
// true) have views of their own. paths are as for Begin.
func (f *Files) Read(ctx context.Context, whole bool,
	paths ...string) (root *mfs.Root, release func(), err error) {
	s, err := f.systemOf(ctx)
	if err != nil {
		return nil, nil, err
	}
	now, err := s.treeForReaders()
	if err != nil {
		return nil, nil, err
	}
	if len(paths) > 0 && s.countRead(now.Root) > sparseReads {
		paths = nil
	}
	v, err := s.viewOf(ctx, now.Root, whole, paths)
	if err != nil {
		return nil, nil, err
	}
	stop := context.AfterFunc(ctx, v.cancel)
	return v.root, func() {
		if stop() && len(paths) == 0 {
			s.keep(v, whole)
		} else if len(paths) > 0 {
			v.cancel()
		}
	}, nil
}

// countRead counts a read of some paths in a tree, and returns the count since the tree changed.
func (s *fileSystem) countRead(root cid.Cid) int {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	if s.readRoot != root {
		s.readRoot, s.reads = root, 0
	}
	s.reads++
	return s.reads
}

// Fetch stores the blocks that lead to a path, and calls Prepare for its content. It delays no
// change. Like an operation, it fails if it waits too long for a block. It leaves a path that does
// not exist to the operation.
func (f *Files) Fetch(ctx context.Context, path string) error {
	node, err := f.lookUp(ctx, path)
	if err != nil || node == nil {
		return err
	}
	return f.Prepare(ctx, node.Cid())
}

// lookUp returns the node at a path, or nil if there is none.
func (f *Files) lookUp(ctx context.Context, path string) (ipld.Node, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, f.timeout, errBlockTimeout)
	defer cancel()
	root, release, err := f.Read(ctx, false, path)
	if err == nil {
		defer release()
		if entry, missed := mfs.Lookup(root, path); missed == nil {
			return entry.GetNode()
		}
	}
	return nil, cmp.Or(context.Cause(ctx), err)
}

// Root returns the root of the shared tree for readers on this peer.
func (f *Files) Root() (cid.Cid, error) {
	now, err := f.system("").appliedTree()
	return now.Root, err
}

// viewOf returns an idle view of c, or a new one. With paths it is new, and serves only them.
func (s *fileSystem) viewOf(ctx context.Context, c cid.Cid, whole bool,
	paths []string) (*view, error) {
	if s.ctx.Err() != nil {
		return nil, ErrClosed
	}
	conf, err := s.opts.Node.Repo.Config()
	if err != nil {
		return nil, fmt.Errorf("read IPFS configuration: %w", err)
	}
	key := viewKey{c, conf.Import, importconf.Of(conf)}
	if len(paths) == 0 {
		if v := s.takeIdle(key, whole); v != nil {
			return v, nil
		}
	}
	rootCtx, cancel := context.WithCancel(blocks.ForReader(s.ctx))
	defer context.AfterFunc(ctx, cancel)()
	tree := s.openSparse(rootCtx, conf, c, paths)
	nodes := tree.DAG(s.opts.Node.DAG)
	root, err := s.openRoot(rootCtx, tree.Root, nodes, nil, detachedDAG{nodes, func(error) {}})
	if err != nil {
		cancel()
		return nil, cmp.Or(ctx.Err(), err)
	}
	return &view{key: key, root: root, cancel: cancel}, nil
}

// takeIdle returns the latest idle view with a key, or nil. It closes the views with other keys.
func (s *fileSystem) takeIdle(key viewKey, whole bool) *view {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	idle := slices.DeleteFunc(s.idleViews[whole], func(v *view) bool {
		if v.key != key {
			v.cancel()
		}
		return v.key != key
	})
	s.idleViews[whole] = idle
	if len(idle) == 0 {
		return nil
	}
	v := idle[len(idle)-1]
	s.idleViews[whole] = slices.Delete(idle, len(idle)-1, len(idle))
	return v
}

// keep offers a view to later readers, in place of the oldest one if there are enough.
func (s *fileSystem) keep(v *view, whole bool) {
	s.viewMu.Lock()
	defer s.viewMu.Unlock()
	idle := append(s.idleViews[whole], v)
	if len(idle) > maxIdleViews || whole && len(idle) > 1 {
		idle[0].cancel()
		idle = slices.Delete(idle, 0, 1)
	}
	s.idleViews[whole] = idle
}
