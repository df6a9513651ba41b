package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/shared/files/sparse"
)

// writer holds this peer's changes to the tree. It is discarded when another peer replaces its
// base. The mutex of its system guards its fields, unless noted.
type writer struct {
	base tree    // the last commit
	next cid.Cid // the root after the last operation
	// seq counts the changes of next. done is the seq of the last committed change.
	seq, done uint64
	// audit stores the audit entries of the changes that no commit has taken yet.
	audit     []pinset.Op
	commit    *commit // the commit in progress
	failed    error   // set once it can no longer commit
	failedSeq uint64  // the seq of the failed commit

	root       *mfs.Root          // opened on next, or nil; set by the holder of opLock
	draft      *draft             // the DAG of root; nil if uploads may use root
	uploads    int                // uploads that add to root
	hasUploads bool               // root may have nodes of uploads, which hold no pin lock
	cancel     context.CancelFunc // cancels the context of root
	dagErr     error              // root's first failure to store or find a node

	inOperation atomic.Bool // see interruptibleDAG
}

// checkBase fails the writer for good if another tree has replaced its base. A fence leaves the
// root as it is, so it replaces nothing. The caller holds the mutex.
func (w *writer) checkBase(now tree) {
	if w.failed == nil && w.commit == nil && w.base.replacedBy(now) {
		w.failed = fmt.Errorf("another peer has changed the files: %w", consensus.ErrConflict)
	}
}

// isShared reports whether an upload may be using root. The caller holds the mutex.
func (w *writer) isShared() bool { return w.uploads > 0 && w.draft == nil }

// commit is a running call of publish.
type commit struct {
	next  cid.Cid
	ended chan struct{}
}

// closeRoot closes the writer's root. The caller holds opLock, or all operations have ended.
func (s *fileSystem) closeRoot(w *writer) {
	s.mu.Lock()
	root := w.root
	w.root, w.draft = nil, nil
	s.mu.Unlock()
	if root != nil {
		_ = root.Close() // finish has stored the nodes that a commit needs
		w.cancel()
	}
}

// Begin starts an operation. The caller may change root until it calls end, and no other operation
// runs meanwhile. It may take any time, but fails if it waits too long for one block. Once ctx
// has ended, root stores no more nodes.
//
// If absolute paths are given, the caller uses only them and the entries below them. The folders
// above them may then lack their other entries; see package sparse.
//
// After end the caller must call commit. It returns when all changes of the operation are
// acknowledged. On consensus.ErrConflict another peer has changed the tree, and the caller must
// repeat the operation. After any other error the outcome may be unknown.
func (f *Files) Begin(ctx context.Context, paths ...string) (
	root *mfs.Root, end func() (commit func(context.Context) error), err error) {
	s, err := f.systemOf(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := s.lockOp(ctx); err != nil {
		return nil, nil, err
	}
	w, err := s.currentWriter(ctx)
	if err == nil && w.root == nil { // otherwise the operation shares the root of uploads
		err = s.openDraft(ctx, w, paths)
	}
	if err != nil {
		s.unlockOp()
		return nil, nil, err
	}
	// The lock keeps collections from removing new blocks until the writer knows the new tree.
	lock := s.opts.Node.Blockstore.PinLock(ctx)
	w.inOperation.Store(true)
	stop := context.AfterFunc(ctx, w.cancel)
	before := w.next // only the holder of opLock changes it
	return w.root, func() func(context.Context) error {
		defer s.unlockOp()
		defer lock.Unlock(ctx)
		w.inOperation.Store(false)
		if !stop() { // the operation was interrupted
			return s.discard(w, ctx.Err())
		}
		return s.finish(ctx, w, before)
	}, nil
}

func (s *fileSystem) lockOp(ctx context.Context) error {
	select {
	case s.opLock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-s.ctx.Done():
		return ErrClosed
	}
}

func (s *fileSystem) unlockOp() { <-s.opLock }

// openDraft opens the writer's root for one operation. The caller holds opLock.
func (s *fileSystem) openDraft(ctx context.Context, w *writer, paths []string) error {
	conf, err := s.opts.Node.Repo.Config()
	if err != nil {
		return fmt.Errorf("read IPFS configuration: %w", err)
	}
	tree := s.openSparse(s.ctx, conf, w.next, paths)
	d := s.newDraft(tree)
	if err := s.openWriter(ctx, w, tree.Root, d); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w.draft = d
	return nil
}

// openWriter opens the writer's root on the folder top of a DAG. The caller holds opLock.
func (s *fileSystem) openWriter(ctx context.Context, w *writer, top cid.Cid,
	nodes ipld.DAGService) error {
	rootCtx, cancel := context.WithCancel(s.ctx)
	defer context.AfterFunc(ctx, cancel)()
	below := interruptibleDAG{nodes, rootCtx, &w.inOperation}
	dag := s.operationDAG(below, func(err error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		w.dagErr = cmp.Or(w.dagErr, err)
		if errors.Is(err, errBlockTimeout) {
			cancel() // the operation must not wait for each further block
		}
	})
	root, err := s.openRoot(rootCtx, top, nodes, publishNothing, dag)
	if err != nil {
		cancel()
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w.root, w.cancel, w.dagErr, w.hasUploads = root, cancel, nil, false
	return nil
}

// currentWriter returns the writer, or a new one if it is obsolete. The caller holds opLock.
func (s *fileSystem) currentWriter(ctx context.Context) (*writer, error) {
	now, err := s.appliedTree()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	w := s.writer
	if w != nil {
		w.checkBase(now) // an upload cannot be repeated, so it must not begin on an obsolete tree
	}
	if w != nil && w.failed == nil {
		s.mu.Unlock()
		return w, nil
	}
	s.writer = nil
	s.mu.Unlock()
	if w != nil {
		s.closeRoot(w)
	}
	base, err := s.tree(ctx)
	if err != nil {
		return nil, err
	}
	w = &writer{base: base, next: base.Root}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil, ErrClosed
	}
	s.writer = w
	return w, nil
}

// discard drops the changes of an operation, and returns a commit that fails with err.
func (s *fileSystem) discard(w *writer, err error) (commit func(context.Context) error) {
	s.closeRoot(w)
	return func(context.Context) error { return err }
}

// finish ends a complete operation. The caller holds opLock and the pin lock. The operation
// is audited if the root differs from the one before it.
func (s *fileSystem) finish(ctx context.Context, w *writer,
	before cid.Cid) (commit func(context.Context) error) {
	change, err := s.storeRoot(ctx, w)
	s.mu.Lock()
	err = cmp.Or(w.dagErr, err)
	s.mu.Unlock()
	if err != nil {
		return s.discard(w, fmt.Errorf("change the files: %w", err))
	}
	if err := s.checkGrowth(ctx, w.next, change.Size); err != nil {
		return s.discard(w, err)
	}
	s.latest.Store(change)
	return s.advance(ctx, w, before, change.To)
}

// storeRoot stores the changed directories of the writer's root. Unless an upload uses the root, it
// then forgets them, because closing the root would encode them all again. The caller holds opLock.
func (s *fileSystem) storeRoot(ctx context.Context, w *writer) (*sparse.Change, error) {
	s.mu.Lock()
	used, draft := w.isShared(), w.draft
	s.mu.Unlock()
	if !used {
		if err := w.root.FlushMemFree(ctx); err != nil {
			return nil, err
		}
	}
	top, err := w.root.GetDirectory().GetNode()
	if err != nil {
		return nil, err
	}
	if draft != nil {
		return draft.complete(s.ctx, top)
	}
	size, err := top.Size()
	return &sparse.Change{From: w.next, To: top.Cid(), Size: size}, err
}

// advance makes next the writer's root. The caller holds opLock and the pin lock.
func (s *fileSystem) advance(ctx context.Context, w *writer,
	before, next cid.Cid) (commit func(context.Context) error) {
	s.mu.Lock()
	if next != before {
		w.audit = append(w.audit, s.opts.Consensus.AuditOps(authz.AsFrequent(ctx))...)
	}
	w.next = next
	w.seq++
	seq, used := w.seq, w.isShared()
	s.mu.Unlock()
	if !used { // an open root gets larger and slower to store with every path visited
		s.closeRoot(w)
	}
	return func(ctx context.Context) error { return s.awaitCommit(ctx, w, seq) }
}

// awaitCommit returns when a change is committed, with all later ones so far. If no commit runs, it
// starts one.
func (s *fileSystem) awaitCommit(ctx context.Context, w *writer, seq uint64) error {
	defer request.NoteWait(ctx, "a commit of the files", time.Now())
	for {
		s.mu.Lock()
		switch {
		case w.done >= seq:
			s.mu.Unlock()
			return nil
		case w.failed != nil && seq > w.failedSeq:
			s.mu.Unlock()
			return fmt.Errorf("a change before this one has failed: %w", consensus.ErrConflict)
		case w.failed != nil:
			defer s.mu.Unlock()
			return w.failed
		case s.ctx.Err() != nil:
			s.mu.Unlock()
			return ErrClosed
		case w.commit == nil:
			s.startCommit(w)
		}
		c := w.commit
		s.mu.Unlock()
		select {
		case <-c.ended:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", consensus.ErrUnknownOutcome, ctx.Err())
		}
	}
}

// startCommit commits the writer's current tree. The caller holds the mutex.
func (s *fileSystem) startCommit(w *writer) {
	c := &commit{next: w.next, ended: make(chan struct{})}
	w.commit = c
	base, next, seq, audit := w.base, w.next, w.seq, w.audit
	w.audit = nil
	s.running.Go(func() {
		// One commit has the changes of many requests, which Begin has admitted.
		done, err := s.publish(authz.AsOperator(s.ctx), base, next, audit...)
		s.mu.Lock()
		defer s.mu.Unlock()
		if err != nil {
			w.failed, w.failedSeq = err, seq
		} else {
			w.base, w.done = done, seq
		}
		w.commit = nil
		close(c.ended)
	})
}
