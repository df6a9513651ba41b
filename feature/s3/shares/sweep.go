package shares

import (
	"context"
	"errors"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// sweepBatch is the number of records that the leader reads and removes together.
const sweepBatch = 250

// LeaderTask returns the leader's removal of the links that have ended.
func (s *Store) LeaderTask() leadertask.Task {
	return leadertask.Task{Name: "remove ended share links", Every: time.Minute,
		Spaces: []string{space.Share}, Do: s.sweep}
}

// sweep removes the ended links. It keeps those that it cannot check, and reports them.
func (s *Store) sweep(ctx context.Context) (more bool, err error) {
	var failure error
	for from := s.links.Prefix; ; {
		page, err := s.state.ValuesBetween(ctx, from, s.links.Prefix+"\xff", sweepBatch)
		if err != nil || len(page) == 0 {
			return more, errors.Join(failure, err)
		}
		var ops []pinset.Op
		for _, stored := range page {
			switch err := s.check(ctx, stored); {
			case err == nil:
				more = true
			case errors.Is(err, errEnded):
				ops = append(ops, pinset.DelValueOp(stored.Key).IfRevision(stored.Revision))
			default:
				failure = err
			}
		}
		if len(ops) > 0 {
			if _, err := s.state.Commit(ctx, consensus.CommitOptions{}, ops...); err != nil {
				return more, err
			}
		}
		from = page[len(page)-1].Key + "\x00"
	}
}

// check returns errEnded if a stored link has ended.
func (s *Store) check(ctx context.Context, stored pinset.Value) error {
	read, err := s.links.Read([]pinset.Value{stored})
	if err != nil {
		return err
	}
	_, _, err = s.target(ctx, read[0].Value)
	return err
}
