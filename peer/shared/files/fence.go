package files

import (
	"context"
	"errors"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/syncs"
)

// A peer that has stored the blocks of a change cannot tell a failed writer from a slow one. It
// therefore commits a fence: the same root under a new revision. No change for the earlier revision
// can be committed after that, so all peers drop its lists. A writer that still runs sends its list
// again (publish.go).

const (
	// fenceAfter is how long a stored list waits for its commit, which then needs no fence.
	fenceAfter = time.Second
	fencePoll  = 20 * time.Millisecond
)

// FenceFailed lets collections remove the blocks of failed changes. Call it before CatchUp. If it
// cannot commit, those blocks stay until a later call.
func (f *Files) FenceFailed(ctx context.Context) {
	fencing, cancel := context.WithCancel(authz.AsOperator(f.ctx)) // not the caller's change
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	err := f.eachSystem(func(s *fileSystem, now tree) error { return s.fence(fencing, now) })
	if err != nil && fencing.Err() == nil {
		f.opts.Logger.Debug("cannot release the blocks of a failed change of the files", "error", err)
	}
}

// fence commits base's root again, if this peer has a pending list for its revision.
func (s *fileSystem) fence(ctx context.Context, base tree) error {
	stored := s.held.lastListTime(base.Revision)
	now, err := base, error(nil)
	for err == nil && now == base && time.Since(stored) < fenceAfter && syncs.Sleep(ctx, fencePoll) {
		now, err = s.appliedTree()
	}
	if err == nil && now == base && !stored.IsZero() {
		now, err = s.commitRoot(ctx, base, base.Root)
	}
	if errors.Is(err, consensus.ErrConflict) { // another revision serves as well
		now, err = s.appliedTree()
	}
	if err == nil && s.released.Load() { // it follows no tree
		s.held.drop(now.Revision)
	}
	return err
}

// afterFences returns base with the latest applied revision, if that has the same root.
func (s *fileSystem) afterFences(base tree) tree {
	now, err := s.appliedTree()
	if err != nil || now.Root != base.Root || now.Revision < base.Revision {
		return base // the commit decides
	}
	return now
}
