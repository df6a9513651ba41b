package ipfs

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

const (
	// scrubRate bounds the bytes per second read by the periodic check.
	scrubRate = 8 << 20
	// repairStall is how long Verify waits for the next repaired block.
	repairStall = 2 * repairTimeout
)

// scrub checks the packs that are due. If every is 0 it checks none.
func (m *packMaintainer) scrub(ctx context.Context, every time.Duration) error {
	if every == 0 {
		return nil
	}
	limit := rate.NewLimiter(scrubRate, scrubRate)
	pace := func(ctx context.Context, bytes int) error {
		loops.Of(ctx).Advance()
		return limit.WaitN(ctx, min(bytes, scrubRate))
	}
	for {
		again, err := m.store.VerifyNext(ctx, every, pace)
		if err != nil || again > 0 {
			return err
		}
	}
}

// Verification is the progress of a check of all blocks.
type Verification struct {
	packs.Progress
	Damaged  int64 // currently damaged or lost blocks
	Repaired int64 // blocks repaired during the check
}

// Verify reads all blocks from the disk, and with cold those in the place too. With repair it then
// waits until the damaged ones are fetched from other nodes, or no more arrive.
func (m *packMaintainer) Verify(ctx context.Context, repair, cold bool,
	progress func(Verification)) error {
	var last packs.Progress
	before := m.store.Stats().Repaired
	report := func() int64 {
		now := m.store.Stats()
		progress(Verification{last, now.Missing, now.Repaired - before})
		return now.Missing
	}
	asFastAsPossible := func(ctx context.Context, _ int) error { return ctx.Err() }
	err := m.store.Verify(ctx, asFastAsPossible, func(p packs.Progress) { last = p; report() })
	if local := last; err == nil && cold && m.store.HasCold() {
		err = m.store.Tier().Verify(ctx, func(p packs.Progress) {
			last = packs.Progress{Checked: local.Checked + p.Checked, Total: local.Total + p.Total}
			report()
		})
	}
	if err != nil {
		return err
	}
	left := report()
	since := time.Now()
	if !repair || left == 0 {
		return nil
	}
	m.urgent.Store(true)
	for left > 0 && time.Since(since) < repairStall {
		if !syncs.Sleep(ctx, time.Second) {
			return ctx.Err()
		}
		if now := report(); now < left {
			left = now
			since = time.Now()
		}
	}
	return nil
}
