package moves

import (
	"context"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/jobs"
	"github.com/underlay/underlay/consensus/space"
)

// This file connects moves to package jobs.

// Serve runs this peer's moves, oldest first, until ctx ends. It also connects to the source nodes
// of every member's moves.
func (m *Moves) Serve(ctx context.Context) error {
	runner := jobs.Runner{Name: "run adoptions and exports", State: m.o.State, Space: space.Move,
		Logger: m.o.Logger, Begin: m.begin, Cleanup: m.cleanUp}
	return runner.Serve(ctx, runner.OnChange("connect to the sources of adoptions", m.connect))
}

// begin starts an attempt at this peer's oldest unfinished move.
func (m *Moves) begin(ctx context.Context) (jobs.Attempt, error) {
	all, err := m.all(consensus.WithStale(ctx))
	if err != nil {
		return nil, err
	}
	for _, stored := range slices.Backward(all) {
		if stored.Value.Peer == m.o.ID.String() && !stored.Value.ended() {
			r := newRun(m, stored.Value)
			return r, r.Save(ctx)
		}
	}
	return nil, nil
}

// ProblemsFile implements jobs.Attempt.
func (r *run) ProblemsFile() string { return r.file(r.id, "problems") }

// Save implements jobs.Attempt.
func (r *run) Save(ctx context.Context) error {
	_, err := r.change(ctx, r.id, func(saved *move) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if saved.ended() || !saved.Started.Equal(r.record.Started) {
			return jobs.ErrStopped
		}
		*saved = r.record
		saved.Updated = time.Now().UTC()
		return nil
	})
	return err
}

// End implements jobs.Attempt.
func (r *run) End(ctx context.Context, failure error) error {
	if failure != nil {
		r.record.end(api.MoveFailed)
		r.record.Error = truncate(failure.Error(), 1000)
	} else {
		r.record.end(api.MoveDone)
	}
	return r.Save(ctx)
}
