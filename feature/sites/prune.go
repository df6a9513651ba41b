package sites

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/shared/keys"
)

// deleteBatch bounds the values that one log entry deletes.
const deleteBatch = 500

// LeaderTasks returns the leader task that prunes old versions and history.
func (s *Sites) LeaderTasks() []leadertask.Task {
	return []leadertask.Task{{Name: "end old versions of names", Every: time.Minute, Do: s.prune}}
}

// prune removes old versions, old history, and plain names without a key.
func (s *Sites) prune(ctx context.Context) (more bool, err error) {
	all, err := s.all(ctx)
	if err != nil {
		return false, err
	}
	var failures []error // one name must not hold up the others
	for _, n := range all {
		failures = append(failures, s.pruneName(ctx, n))
	}
	failures = append(failures, s.trimHistory(ctx))
	return false, errors.Join(failures...)
}

// pruneName drops a name's expired versions, and updates or deletes its stored record.
func (s *Sites) pruneName(ctx context.Context, n name) error {
	if n.stored.Revision == 0 {
		return nil
	}
	if !n.exists() {
		_, err := s.o.State.Commit(ctx, consensus.CommitOptions{},
			s.published.Delete(n.stored)) // a changed record stays
		return err
	}
	kept := n.Site
	trim(&kept, s.now())
	expired := len(kept.Versions) < len(n.Versions)
	unrecorded := n.Current() != n.stored.Value.Current() // from a member of a release before 0.3
	if !expired && !unrecorded {
		return nil
	}
	noEdit := func(context.Context, *keys.Site) error { return nil }
	_, err := s.commit(authz.WithActor(ctx, authz.ByCluster),
		change{target: n, account: n.Account, edit: noEdit, maintenance: true})
	return err
}

// trimHistory removes all but the latest entries of the history.
func (s *Sites) trimHistory(ctx context.Context) error {
	entries, err := s.o.State.Values(consensus.WithStale(ctx), s.history.Prefix)
	if err != nil {
		return err
	}
	var deletes []pinset.Op
	for _, v := range entries[min(len(entries), maxHistory):] {
		deletes = append(deletes, pinset.DelValueOp(v.Key))
	}
	for some := range slices.Chunk(deletes, deleteBatch) {
		if _, err := s.o.State.Commit(ctx, consensus.CommitOptions{}, some...); err != nil {
			return err
		}
	}
	return nil
}
