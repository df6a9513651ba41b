package consensus

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// diskInterval is the interval between disk checks.
	diskInterval = time.Second
	// hangBeats is how many heartbeats a log write may take before the disk counts as hung. A leader
	// then steps down: see raftGuard.
	hangBeats = 5
	// abstainBeats is for how many heartbeats a peer abstains from campaigning after a failed log
	// write. That is long enough for the other voters to elect a leader.
	abstainBeats = 5
)

// diskFullAdvice is the advice in the message of ErrDiskFull.
const diskFullAdvice = "enlarge that disk, delete other files on it, or remove pins"

// diskWatch tracks the responsiveness and free space of the data directory's disk. With less than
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
	hung        bool         // whether the disk was hung at the last check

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
	w.writing.Store(max(1, int64(time.Since(w.opened))))
	return func(err error) {
		w.writing.Store(0)
		if err != nil {
			w.abstainsUntil.Store(int64(time.Since(w.opened) + w.abstainsFor))
		}
	}
}

// abstains reports whether a log write has failed so recently that this peer must not campaign.
func (w *diskWatch) abstains() bool {
	return time.Since(w.opened) < time.Duration(w.abstainsUntil.Load())
}

// isHung reports whether the running log write is taking too long.
func (w *diskWatch) isHung() bool {
	since := w.writing.Load()
	return since > 0 && time.Since(w.opened)-time.Duration(since) > w.hangTimeout
}

// check reads the free space. It logs when the disk becomes full or has free space again, and when
// it starts or stops hanging.
func (w *diskWatch) check() {
	if hangs := w.isHung(); hangs != w.hung {
		w.hung = hangs
		if hangs {
			w.log.Error("the disk does not answer, so this peer cannot lead; check the volume", "directory",
				w.dir)
		} else {
			w.log.Info("the disk answers again", "directory", w.dir)
		}
	}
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

// watchDisk checks the disk periodically until the consensus closes. A leader whose disk is full
// hands over the leadership.
func (l *Leadership) watchDisk() {
	for {
		l.disk.check()
		if leader, _ := l.leaders.refresh(); leader == l.id && !l.disk.hasSpace() {
			l.handOverForSpace()
		}
		if !syncs.Tick(l.life.ctx, diskInterval) {
			return
		}
	}
}

// handOverForSpace hands the leadership to a voter that has free space, if there is one.
func (l *Leadership) handOverForSpace() {
	switch err := l.transfer(l.canLead); {
	case err == nil:
		l.opts.Logger.Info("leadership handed over for lack of space")
	case voterFailed(err):
		l.opts.Logger.Warn("handover for lack of space failed", "error", err)
	}
}
