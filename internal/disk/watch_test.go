package disk

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/api"
)

// faultyDisk has a fault for a while. Times are virtual.
type faultyDisk struct {
	length time.Duration
	err    error // of each write during the fault; nil: writes wait for its end
	// busy means that the device completes other writes, and passesProbes that it completes ours.
	busy, passesProbes bool

	fault string        // the expected judgement
	after time.Duration // when it is due, give or take a second
}

func TestJudgement(t *testing.T) {
	const s, hung, readOnly = time.Second, api.FaultHung, api.FaultReadOnly
	for name, d := range map[string]faultyDisk{
		"healthy":            {},
		"short freeze":       {length: 5 * s},
		"hung":               {length: time.Minute, fault: hung, after: 7 * s},
		"busy":               {length: 19 * s, busy: true},
		"busy, on a network": {length: 19 * s, passesProbes: true},
		"one write is stuck": {length: time.Minute, passesProbes: true, fault: hung, after: 22 * s},
		"full":               {length: time.Minute, err: syscall.ENOSPC},
		"read-only":          {length: time.Minute, err: syscall.EROFS, fault: readOnly, after: s},
		"failing":            {length: time.Minute, err: syscall.EIO, fault: readOnly, after: s},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, d.check) })
	}
}

func (d faultyDisk) check(t *testing.T) {
	var w Watch
	volume, began := w.Add(api.VolumePacks, "dir", Patience), time.Now()
	write := func() error {
		if d.err != nil && time.Since(began) < d.length {
			return d.err
		}
		time.Sleep(d.length - time.Since(began))
		return nil
	}
	var lastProbe atomic.Int64
	w.volumes[0].probe = func() error {
		if lastProbe.Store(int64(time.Since(began))); d.passesProbes {
			return nil
		}
		return write()
	}
	w.volumes[0].deviceWrites = func() uint64 {
		return map[bool]uint64{true: uint64(time.Since(began))}[d.busy]
	}
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { _ = volume.Write(write) })
	ctx, cancel := context.WithTimeout(t.Context(), d.length+time.Minute)
	defer cancel()
	const recovery = 6 * time.Second
	w.run(ctx, slog.New(slog.DiscardHandler), func() {
		at, got := time.Since(began), ""
		for _, v := range w.Sick() {
			got = v.Fault
		}
		if at > d.after && at < d.length && got != d.fault ||
			(at < d.after-time.Second || at > d.length+recovery || d.fault == "") && got != "" {
			t.Errorf("the fault after %s is %q", at, got)
		}
	})
	last := time.Duration(lastProbe.Load())
	if last > 0 && (d.length == 0 || last > d.length+recovery) {
		t.Errorf("a healthy disk is probed after %s", last)
	}
}

// A write that spans a suspension of the process has not hung.
func TestSuspensionIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watch
		defer w.Add(api.VolumeLog, t.TempDir(), Patience).Begin().End()
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Minute)
		defer cancel()
		w.Serve(ctx, slog.New(slog.DiscardHandler), func() { time.Sleep(time.Hour) })
		if err := w.Err(); err != nil {
			t.Error(err)
		}
	})
}

func TestProbeLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	err := writeProbe(dir)
	if left, _ := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the probe has left %v, %v", left, err)
	}
}
