package moves

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	saveEvery    = time.Second // how often a move saves its progress
	connectLimit = 10 * time.Second
)

var errStopped = errors.New("the move was stopped")

// Serve runs the moves of this peer, oldest first, and connects to the nodes of all members' moves,
// until ctx ends.
func (m *Moves) Serve(ctx context.Context) error {
	select {
	case <-m.o.State.Ready(ctx):
	case <-ctx.Done():
		return nil
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return records.Follow(ctx, m.o.State, space.Move, m.o.Logger, m.runNext) })
	g.Go(func() error { return records.Follow(ctx, m.o.State, space.Move, m.o.Logger, m.connect) })
	return g.Wait()
}

// runNext runs one move. Finishing it changes its record, which triggers the next call.
func (m *Moves) runNext(ctx context.Context) error {
	all, err := m.all(consensus.WithStale(ctx))
	if err != nil {
		return err
	}
	for _, r := range slices.Backward(all) {
		if r.Value.Peer != m.o.ID.String() || r.Value.ended() {
			continue
		}
		err := m.supervise(ctx, newRun(m, r.Value))
		if err != nil && !errors.Is(err, errStopped) {
			return err
		}
		return m.tidy(ctx)
	}
	return nil
}

// supervise runs a move and saves its progress.
func (m *Moves) supervise(ctx context.Context, r *run) error {
	if err := r.save(ctx); err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	var saving sync.WaitGroup
	saving.Go(func() {
		for syncs.Sleep(running, saveEvery) {
			if errors.Is(r.save(running), errStopped) { // other errors only delay the progress
				stop()
			}
		}
	})
	err := r.do(running)
	stop()
	saving.Wait()
	if ctx.Err() != nil {
		return ctx.Err() // it resumes at the next start
	}
	if err != nil {
		r.record.end(wire.MoveFailed)
		r.record.Error = cut(err.Error(), 1000)
	} else {
		r.record.end(wire.MoveDone)
	}
	return r.save(ctx)
}

// save commits the progress. The error is errStopped if the record no longer belongs to this run.
func (r *run) save(ctx context.Context) error {
	_, err := r.change(ctx, r.id, func(saved *move) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if saved.ended() || !saved.Started.Equal(r.record.Started) {
			return errStopped
		}
		*saved = r.record
		saved.Updated = time.Now().UTC()
		return nil
	})
	return err
}
