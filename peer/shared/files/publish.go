package files

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// maxFencedRetries bounds how often a commit is retried because of a fence.
const maxFencedRetries = 5

// publish commits next as the cluster's tree in place of base, and returns it. First it copies the
// new blocks to the disks of a majority. audit stores the audit entries of the changes.
func (s *fileSystem) publish(ctx context.Context, base tree, next cid.Cid,
	audit ...pinset.Op) (tree, error) {
	if err := s.onStep(ctx, Changed); err != nil {
		return tree{}, err
	}
	if next == base.Root && len(audit) == 0 {
		return base, s.confirm(ctx, base)
	}
	for fences := 0; ; fences++ { // members may have dropped the blocks after a fence
		base = s.afterFences(base)
		done, err := s.replicateAndCommit(ctx, base, next, audit)
		if !errors.Is(err, consensus.ErrConflict) || fences == maxFencedRetries ||
			s.afterFences(base) == base {
			return done, err
		}
	}
}

// replicateAndCommit is one attempt of publish.
func (s *fileSystem) replicateAndCommit(ctx context.Context, base tree, next cid.Cid,
	audit []pinset.Op) (tree, error) {
	if err := s.replicate(ctx, base, next); err != nil {
		return tree{}, err
	}
	if err := s.onStep(ctx, Held); err != nil {
		return tree{}, err
	}
	done, err := s.commitRoot(ctx, base, next, audit...)
	if err != nil {
		return tree{}, err
	}
	return done, s.onStep(ctx, Committed)
}

// commitRoot commits a root, if base is still the latest revision.
func (s *fileSystem) commitRoot(ctx context.Context, base tree, root cid.Cid,
	audit ...pinset.Op) (tree, error) {
	op := s.trees.Put(s.id, treeRecord{root}).IfRevision(base.Revision)
	done, err := s.opts.Consensus.Commit(ctx, consensus.CommitOptions{Atomic: true},
		append([]pinset.Op{op}, audit...)...)
	if err == nil {
		err = done.Err()
	}
	if err != nil {
		return tree{}, fmt.Errorf("commit the root of the files: %w", err)
	}
	return tree{root, done.Index}, nil
}

// confirm checks that base is still the cluster's tree, so that an operation without a change
// never returns stale data.
func (s *fileSystem) confirm(ctx context.Context, base tree) error {
	now, err := s.tree(ctx)
	if err == nil && now.Root != base.Root {
		err = fmt.Errorf("the files have changed: %w", consensus.ErrConflict)
	}
	return err
}

// onStep calls the test hook.
func (s *fileSystem) onStep(ctx context.Context, step Step) error {
	if s.opts.OnStep == nil {
		return nil
	}
	return s.opts.OnStep(ctx, step)
}
