package mirrors

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// refreshesPerAccount is the number of an account's mirrors that refresh at the same time.
const refreshesPerAccount = 4

// task returns the leader task that runs the refreshes. It sleeps while there are no mirrors.
func (m *Mirrors) task() leadertask.Task {
	return leadertask.Task{Name: "refresh mirrors", Every: 100 * time.Millisecond, Paced: true,
		Spaces: []string{space.Mirror}, Do: func(ctx context.Context) (bool, error) {
			s := scheduler{Mirrors: m, running: make(map[string]worker)}
			return s.serve(ctx)
		}}
}

// scheduler owns the goroutines of the running refreshes.
type scheduler struct {
	*Mirrors
	running map[string]worker // by the generation of the mirror
	workers sync.WaitGroup
}

type worker struct {
	account string
	ctx     context.Context // ends with the worker
	cancel  context.CancelFunc
}

// serve runs until this member no longer leads, or no mirror is left.
func (s *scheduler) serve(ctx context.Context) (more bool, _ error) {
	defer s.workers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var seen uint64
	loop := loops.Of(ctx)
	for ctx.Err() == nil && s.peer.Leadership().Leads() {
		// The health report names unreadable records.
		all, err := s.table.Readable(consensus.WithStale(ctx), func(records.UnreadableRecord) {})
		if err != nil || len(all) == 0 {
			return false, err
		}
		s.startDue(ctx, all)
		waiting, stop := context.WithTimeout(ctx, syncs.UntilTick(time.Second))
		loop.End()
		changed, _ := s.state.NextValues(waiting, space.Mirror, seen) // the next read reports a failure
		loop.Begin()
		stop()
		seen = max(seen, changed)
	}
	return true, nil
}

// startDue cancels the refreshes of changed mirrors, and starts the due ones, oldest first.
func (s *scheduler) startDue(ctx context.Context, all []records.Record[mirror]) {
	current, busy := make(map[string]bool), make(map[string]int)
	for _, r := range all {
		current[r.Value.Generation] = true
	}
	for generation, w := range s.running {
		if w.ctx.Err() != nil || !current[generation] {
			w.cancel()
			delete(s.running, generation)
		} else {
			busy[w.account]++
		}
	}
	slices.SortFunc(all, func(a, b records.Record[mirror]) int {
		return a.Value.Due.Compare(b.Value.Due)
	})
	for _, stored := range all {
		r := stored.Value
		_, runs := s.running[r.Generation]
		if runs || r.Due.After(s.now()) || busy[r.Account] >= refreshesPerAccount && !r.Removing {
			continue
		}
		busy[r.Account]++
		ctx, cancel := context.WithCancel(ctx)
		s.running[r.Generation] = worker{r.Account, ctx, cancel}
		s.workers.Go(func() {
			defer cancel()
			s.work(ctx, r)
		})
	}
}

func (s *scheduler) work(ctx context.Context, m mirror) {
	run := s.refresh
	if m.Removing {
		run = s.finishRemoval
	}
	if err := run(ctx, &m); err != nil && ctx.Err() == nil && !errors.Is(err, errSuperseded) {
		s.o.Logger.Warn("cannot update a mirror; retrying", "mirror", m.Name, "error", err)
		syncs.Sleep(ctx, minEvery)
	}
}
