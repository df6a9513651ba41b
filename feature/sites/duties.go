package sites

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/shared/keys"
)

// batch bounds the values that one run of a duty deletes.
const batch = 500

// Duties returns the leader's work for names.
func (s *Sites) Duties() []duty.Duty {
	return []duty.Duty{{Name: "end old versions of names", Every: time.Minute, Do: s.tidy}}
}

// tidy removes old versions, old history, and plain names without a key.
func (s *Sites) tidy(ctx context.Context) (more bool, err error) {
	all, err := s.all(ctx)
	if err != nil {
		return false, err
	}
	var ops []pinset.Op
	var failed error
	for _, n := range all {
		left := n.Site
		switch trim(&left, s.now()); {
		case !n.exists() && n.stored.Revision != 0:
			ops = append(ops, s.published.Delete(n.stored))
		case len(left.Versions) < len(n.Versions),
			n.stored.Revision != 0 && n.Current() != n.stored.Value.Current():
			_, err := s.commit(consensus.WithMaintenance(ctx), change{of: n, account: n.Account,
				edit: func(context.Context, *keys.Site) error { return nil }})
			failed = errors.Join(failed, err)
		}
	}
	history, err := s.o.State.Values(consensus.WithStale(ctx), s.history.Prefix)
	for _, v := range history[min(len(history), keptChanges):] {
		ops = append(ops, pinset.DelValueOp(v.Key))
	}
	for some := range slices.Chunk(ops, batch) {
		_, err := s.o.State.Commit(ctx, some...)
		failed = errors.Join(failed, err)
	}
	return false, errors.Join(failed, err)
}
