package ipfs

import (
	"context"
	"fmt"
	"time"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// This file has the scheduled collections of a store with cold packs. They count the store's hourly
// rounds, so that a jump of the clock hastens nothing. They only sweep the index: the store itself
// rewrites and deletes objects.

const (
	// weekRounds is the number of rounds between two collections.
	weekRounds = 7 * 24
	// revivedRounds is the number of rounds after which revived garbage is removed. A whole round
	// passes meanwhile, which is minGarbageAge.
	revivedRounds = 2
)

// coldCollections is the state of collectCold that need not survive a restart.
type coldCollections struct {
	revivals int64 // of the store, as far as the schedule has them
	retry    retrySchedule
}

// collectCold runs the collection that is due, if any.
func (m *packMaintainer) collectCold(ctx context.Context, u MaintenanceHooks) error {
	status := m.store.Tier().Status()
	schedule, err := m.readSchedule(status)
	if err != nil {
		return fmt.Errorf("schedule the weekly collection: %w", err)
	}
	if !m.cold.retry.due() {
		loops.Of(ctx).Skip()
		return nil
	}
	var sweep func(packs.Garbage) error
	switch {
	case schedule.RevivedBefore > 0 && isDue(status.Round, schedule.RevivedRound, revivedRounds) &&
		u.HasFetchedAll(ctx):
		defer u.NoteRemoval()
		sweep = func(g packs.Garbage) error { return m.sweepRevived(ctx, g, schedule) }
	case isDue(status.Round, schedule.Round, weekRounds):
		sweep = func(g packs.Garbage) error { return m.sweepWeekly(ctx, g, schedule, status.Round) }
	default:
		return nil
	}
	if err := m.prepareWalk(ctx, u.DropUnwanted); err != nil {
		return err
	}
	if err := m.removeReleasedAndSweep(ctx, sweep); err != nil {
		m.cold.retry.failed()
		return err
	}
	m.cold.retry = retrySchedule{}
	return nil
}

// isDue reports whether some rounds have passed since an earlier one. A store that has lost its
// count begins again at 0.
func isDue(now, since, rounds uint64) bool {
	return now >= since+rounds || now < since && now >= rounds
}

// readSchedule returns the schedule, after it has added the latest revivals to it.
func (m *packMaintainer) readSchedule(status packs.ColdStatus) (packs.SweepSchedule, error) {
	schedule, err := m.store.SweepSchedule()
	if err != nil || status.Revivals == m.cold.revivals {
		return schedule, err
	}
	schedule.RevivedRound = status.Round
	if schedule.RevivedBefore, err = m.store.NextGeneration(); err == nil {
		err = m.store.SaveSweepSchedule(schedule)
	}
	if err == nil {
		m.cold.revivals = status.Revivals
	}
	return schedule, err
}

// sweepWeekly removes the garbage that the previous week's collection has found too.
func (m *packMaintainer) sweepWeekly(ctx context.Context, g packs.Garbage,
	schedule packs.SweepSchedule, round uint64) error {
	// The week begins first. A repetition after a crash would remove what this sweep has just found.
	began, previous := time.Now(), schedule.Before
	schedule.Round, schedule.Before = round, g.Before
	if err := m.store.SaveSweepSchedule(schedule); err != nil {
		return err
	}
	removed, err := m.store.SweepFound(ctx, g, previous)
	if err != nil {
		return fmt.Errorf("remove last week's garbage: %w", err)
	}
	if removed > 0 {
		m.log.Info("removed last week's garbage", "bytes", removed, "took", time.Since(began))
	}
	return m.store.CollectGarbage(ctx)
}

// sweepRevived removes all garbage from before a rebuild of the index, or before objects were taken
// in. Both bring back removed blocks, and those of a takedown must not wait for two weeks.
func (m *packMaintainer) sweepRevived(ctx context.Context, g packs.Garbage,
	schedule packs.SweepSchedule) error {
	g.Before = min(g.Before, schedule.RevivedBefore)
	if err := m.store.Sweep(ctx, g, nil); err != nil {
		return fmt.Errorf("remove the blocks that have come back: %w", err)
	}
	if g.Before == schedule.RevivedBefore {
		schedule.RevivedBefore = 0
	} else { // a running request has protected some
		schedule.RevivedRound = m.store.Tier().Status().Round
	}
	if err := m.store.SaveSweepSchedule(schedule); err != nil {
		return err
	}
	return m.store.CollectGarbage(ctx)
}
