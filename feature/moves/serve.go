package moves

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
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
	for _, r := range slices.Backward(all) {
		if r.Value.Peer == m.o.ID.String() && !r.Value.ended() {
			if err := m.supervise(ctx, newRun(m, r.Value)); err != nil && !errors.Is(err, errStopped) {
				return err
			}
			return m.tidy(ctx)
		}
	}
	return err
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
	if r.now.end(wire.MoveDone); err != nil {
		r.now.State, r.now.Error = wire.MoveFailed, cut(err.Error(), 1000)
	}
	return r.save(ctx)
}

// save commits the progress. The error is errStopped if the record no longer belongs to this run.
func (r *run) save(ctx context.Context) error {
	_, err := r.change(ctx, r.id, func(saved *move) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if saved.ended() || !saved.Started.Equal(r.now.Started) {
			return errStopped
		}
		*saved = r.now
		saved.Updated = time.Now().UTC()
		return nil
	})
	return err
}

// connect connects this peer's node to the source nodes of running moves.
func (m *Moves) connect(ctx context.Context) error {
	all, err := m.all(consensus.WithStale(ctx))
	ctx, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	var dialing sync.WaitGroup
	for _, r := range all {
		for _, addr := range r.Value.Nodes {
			if node, err := peer.AddrInfoFromString(addr); err == nil {
				dialing.Go(func() { _ = m.o.Node.PeerHost.Connect(ctx, *node) }) // each save retries
			}
		}
	}
	dialing.Wait()
	return err
}

// retry repeats f while the cluster or a server is unavailable, for at most r.patience.
func (r *run) retry(ctx context.Context, f func() error) error {
	var first time.Time
	for failures := 0; ; failures++ {
		err := f()
		if first.IsZero() {
			first = time.Now()
		}
		wait := syncs.Backoff(250*time.Millisecond, 30*time.Second, failures)
		if !transient(err) || time.Since(first) > r.patience || !syncs.Sleep(ctx, wait) {
			return err
		}
	}
}

func transient(err error) bool {
	if status := httperr.Status(err); status != 0 {
		return status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests
	}
	return slices.ContainsFunc([]error{consensus.ErrNoLeader, consensus.ErrUnknownOutcome,
		consensus.ErrOverloaded, consensus.ErrConflict}, func(e error) bool { return errors.Is(err, e) })
}
