package disk

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/loops"
)

// The volumes of the consensus, which does not depend on package api.
const VolumeLog, VolumeState = api.VolumeLog, api.VolumeState

// Patience is the usual limit for one operation on a busy disk. A sync may have to write 64 MiB.
const Patience = 20 * time.Second

// ReportTimeout is how long a report waits for a figure from a disk, before it uses an earlier one.
const ReportTimeout = 500 * time.Millisecond

const (
	checkInterval = time.Second
	// maxStep bounds the time that one check adds to a stall, so that a suspended process counts none.
	maxStep = 1500 * time.Millisecond
)

// Watch decides which of a peer's volumes are sick. It judges by the real I/O of the stores, and
// writes only to a volume that is stalled or sick. A nil Watch observes nothing.
type Watch struct {
	volumes []*volumeHealth
	sick    atomic.Pointer[[]api.SickVolume]
}

// Add returns a new volume for the stores in dir. patience is how long one operation may take while
// the disk completes other writes. Add must not run concurrently with Serve or Counts.
func (w *Watch) Add(name, dir string, patience time.Duration) *Volume {
	if w == nil {
		return nil
	}
	h := &volumeHealth{name: name, dir: dir, patience: patience,
		probe: func() error { return writeProbe(dir) }}
	w.volumes = append(w.volumes, h)
	return &h.Volume
}

// Sick returns the sick volumes as of the last check, with one atomic load. The caller must not
// change the result.
func (w *Watch) Sick() []api.SickVolume {
	if w == nil {
		return nil
	}
	if sick := w.sick.Load(); sick != nil {
		return *sick
	}
	return nil
}

// Err returns an error that names the sick volumes, but not their directories, or nil.
func (w *Watch) Err() error {
	if sick := w.Sick(); len(sick) > 0 {
		return fmt.Errorf("this peer is sick: %s; check its disk", human.Sickness(sick))
	}
	return nil
}

// Unsaved reports whether any volume is [Volume.Unsaved].
func (w *Watch) Unsaved() bool {
	return slices.ContainsFunc(w.volumes, (*volumeHealth).Unsaved)
}

// Counts returns the sums of all volumes so far.
func (w *Watch) Counts() (sum IOCounts) {
	for _, v := range w.volumes {
		sum.Reads += v.reads.Load()
		sum.Writes += v.writes.Load()
		sum.Syncs += v.syncs.Load()
	}
	return sum
}

// Serve checks the volumes once a second until ctx ends, and calls checked after each time. The
// volumes' directories should exist by now.
func (w *Watch) Serve(ctx context.Context, log *slog.Logger, checked func()) {
	for _, v := range w.volumes {
		v.deviceWrites = deviceWriteCounter(v.dir)
	}
	w.run(ctx, log, checked)
}

func (w *Watch) run(ctx context.Context, log *slog.Logger, checked func()) {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, loop := loops.Start(ctx, "check the volumes", loops.Quick)
	defer loop.Stop()
	for last := time.Now(); loop.Tick(ctx, checkInterval); {
		step := min(time.Since(last), maxStep)
		last = time.Now()
		var sick []api.SickVolume
		for _, v := range w.volumes {
			v.check(step, log)
			v.probeIfDue(&probes)
			if v.fault != "" {
				sick = append(sick, api.SickVolume{Volume: v.name, Dir: v.dir, Fault: v.fault})
			}
		}
		if len(sick)+len(w.Sick()) > 0 {
			w.sick.Store(new(sick))
		}
		checked()
	}
}
