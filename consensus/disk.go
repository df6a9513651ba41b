package consensus

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/loops"
)

const (
	// diskInterval is the interval between disk checks.
	diskInterval = time.Second
	// hangBeats is how many heartbeats a log write may take before the disk counts as hung. A leader
	// then steps down: see raftguard.Guard.
	hangBeats = 5
	// logPatience is how long one operation of the log may take on a busy disk. It is short, because
	// the peer applies no change meanwhile.
	logPatience = 7500 * time.Millisecond
	// abstainBeats is for how many heartbeats a peer abstains from campaigning after a failed log
	// write. That is long enough for the other voters to elect a leader.
	abstainBeats = 5
)

// diskFullAdvice is the advice in the message of ErrDiskFull.
const diskFullAdvice = "enlarge that disk, delete other files on it, or store less"

// diskWatch tracks whether a disk blocks raft, and the data directory's free space. With less than
// Options.MinFree bytes free, this peer accepts only urgent calls (see pinset.Op.Urgent). Such
// calls need no new space, because the log's file is preallocated.
type diskWatch struct {
	dir  string
	min  int64
	free func(string) (int64, error)
	log  *slog.Logger

	bytesFree atomic.Int64 // free space at the last check

	hangTimeout time.Duration // a log write that takes longer counts as hung
	opened      time.Time
	writing     atomic.Int64 // start of the running log write, as a duration since opened; 0: none
	yielding    atomic.Int64 // start of a sick leader's running handover, likewise
	syncTimes   syncTimes

	abstainsFor   time.Duration
	abstainsUntil atomic.Int64 // end of the ban on campaigning, as a duration since opened
}

// newDiskWatch returns a watch that assumes enough space until its first check.
func newDiskWatch(o Options) *diskWatch {
	w := &diskWatch{dir: o.Dir, min: o.MinFree, free: o.freeBytes, log: o.Logger,
		hangTimeout: hangBeats * o.Heartbeat, abstainsFor: abstainBeats * o.Heartbeat,
		opened: time.Now()}
	w.bytesFree.Store(o.MinFree)
	return w
}

func (w *diskWatch) hasSpace() bool { return w.bytesFree.Load() >= w.min }

// beginWrite records the start of a log write. The caller must call end with its result. Writes
// never overlap.
func (w *diskWatch) beginWrite() (end func(error)) {
	w.writing.Store(w.now())
	return func(err error) {
		w.syncTimes.add(time.Duration(w.now() - w.writing.Swap(0)))
		if err != nil {
			w.abstainsUntil.Store(int64(time.Since(w.opened) + w.abstainsFor))
		}
	}
}

// now returns the time since opened. It is never 0.
func (w *diskWatch) now() int64 { return max(1, int64(time.Since(w.opened))) }

// abstains reports whether a log write has failed so recently that this peer must not campaign.
func (w *diskWatch) abstains() bool {
	return time.Since(w.opened) < time.Duration(w.abstainsUntil.Load())
}

// isHung reports whether raft's main loop has waited too long for a disk. A hung log blocks its
// write. A hung state fills the queue of the state machine, which shows as a handover without end.
func (w *diskWatch) isHung() bool {
	overdue := func(since int64) bool {
		return since > 0 && time.Duration(w.now()-since) > w.hangTimeout
	}
	return overdue(w.writing.Load()) || overdue(w.yielding.Load())
}

// check reads the free space. It logs when the disk becomes full or has free space again.
func (w *diskWatch) check() {
	free, err := w.free(w.dir)
	if err != nil {
		w.log.Warn("free space is unknown", "directory", w.dir, "error", err)
		return
	}
	had := w.hasSpace()
	w.bytesFree.Store(free)
	switch {
	case had && free < w.min:
		w.log.Error("disk is full, operations are refused", "directory", w.dir, "free", free,
			"needed", w.min)
	case !had && free >= w.min:
		w.log.Info("disk has space again", "directory", w.dir, "free", free)
	}
}

// freeBytes returns the free space on the disk of dir, or 0 if the disk has no free inodes.
func freeBytes(dir string) (int64, error) {
	s, err := disk.Measure(dir)
	if err != nil {
		return 0, err
	}
	if s.Inodes > 0 && s.FreeInodes == 0 {
		return 0, nil
	}
	return s.Free, nil
}

// watchSpace checks the free space periodically until ctx ends. A hung disk may block it.
func (w *diskWatch) watchSpace(ctx context.Context) {
	ctx, loop := loops.Start(ctx, "check the space for the log", loops.Quick)
	defer loop.Stop()
	loop.Begin()
	for w.check(); loop.Tick(ctx, diskInterval); {
		w.check()
	}
}

// diskProblem returns the reason why this peer's disks are unfit for the lead, or "".
func (l *Leadership) diskProblem() string {
	if !l.disk.hasSpace() {
		return "its disk is full"
	}
	return human.Sickness(l.opts.Disks.Sick())
}

// yieldForDisks hands the lead to a fit voter whenever this peer leads with a full or sick disk. It
// runs until the consensus closes.
func (l *Leadership) yieldForDisks() {
	ctx, loop := loops.Start(l.life.ctx, "give up the lead for a sick disk", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, diskInterval) {
		why := l.diskProblem()
		if leader, _ := l.leaders.refresh(); leader != l.id || why == "" {
			continue
		}
		switch err := l.transfer(l.canLead); {
		case err == nil:
			l.opts.Logger.Info("this peer has handed over the leadership", "why", why)
		case voterFailed(err):
			loop.Fail(err)
			l.opts.Logger.Warn("this peer could not hand over the leadership", "why", why, "error", err)
		}
	}
}
