package traffic

import (
	"context"
	"errors"
	"io/fs"
	"time"
)

// Parts of the capacity.
const (
	// The file counts between minAdvance and maxAdvance as used before it is sent.
	minAdvance = 1.0 / 4096
	maxAdvance = 1.0 / 128
	// levelWithFaultyFile is the highest first level if the file is damaged or cannot be written. The
	// fault may recur at every start, so recipients without a key get little more than the refill.
	levelWithFaultyFile = reserve + 2*headroom
)

// saveTimeout is how long senders wait for the file before they continue without it.
const saveTimeout = 5 * time.Second

// saving is the part of an allowance that keeps its file ahead of the sent bytes, so that a crash
// gains nothing.
type saving struct {
	loaded   bool
	saved    float64       // the file counts at least these bytes as used
	wanted   float64       // bytes whose senders wait for the next write
	due      bool          // the file must be written
	writing  bool          // a write is running
	nextSave chan struct{} // closed after the next write; nil: nobody waits
	unsaved  bool          // the last write failed or hangs, so senders do not wait
	failed   bool          // the last write failed
	written  bool          // a write of this process has succeeded
	doubted  bool          // the level was lowered, because the file may be out of date
}

// advance returns how far the file should be ahead. A crash loses that much, so it begins small.
func (a *allowance) advance() float64 {
	return min(max(a.taken, a.capacity*minAdvance), a.capacity*maxAdvance)
}

func (a *allowance) load() {
	a.loaded = true
	s, err := a.file.read()
	switch {
	case err == nil:
		a.used, a.excess = float64(s.Used), float64(s.Excess)
		if s.Capacity != uint64(a.capacity) {
			a.fit()
		}
		a.saved = a.used
		return
	case !errors.Is(err, fs.ErrNotExist):
		a.logger.Warn("the level of the traffic allowance is lost, so it starts nearly spent",
			"error", err)
		a.used = a.capacity * (1 - levelWithFaultyFile)
	}
	a.due = true
}

// awaitSave waits until saved is closed, or for saveTimeout.
func (a *allowance) awaitSave(ctx context.Context, saved <-chan struct{}) error {
	timeout := time.NewTimer(saveTimeout)
	defer timeout.Stop()
	select {
	case <-saved:
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timeout.C:
		a.lock()
		defer a.unlock()
		a.unsaved = a.unsaved || a.nextSave == saved
	}
	return nil
}

// saveIfDue writes the file if senders need that, if the last write failed, or if the file lacks
// much of the refill.
func (a *allowance) saveIfDue() error {
	a.lock()
	if a.capacity == 0 || !a.due && !a.failed && a.saved-a.used < 2*a.capacity*maxAdvance {
		a.releaseSenders()
		a.unlock()
		return nil
	}
	used := a.used
	if a.taken+a.wanted > 0 {
		used = min(a.capacity, used+a.wanted+a.advance())
	}
	s := newState(a.capacity, used, a.excess)
	a.saved, a.wanted, a.due, a.writing = min(a.saved, used), 0, false, true
	a.unlock()

	err := a.file.write(s)

	a.lock()
	defer a.unlock()
	if err == nil {
		a.saved, a.written = used, true
	} else {
		a.noteFailure(err)
	}
	a.writing, a.failed, a.unsaved = false, err != nil, err != nil
	a.releaseSenders()
	return err
}

func (a *allowance) releaseSenders() {
	if a.nextSave != nil {
		close(a.nextSave)
		a.nextSave = nil
	}
}

func (a *allowance) noteFailure(err error) {
	if !a.failed {
		a.logger.Warn("cannot save the traffic allowance; check the data directory", "error", err)
	}
	if !a.written && !a.doubted { // the previous process may not have saved its traffic either
		a.used, a.doubted = max(a.used, a.capacity*(1-levelWithFaultyFile)), true
	}
}

// close saves the exact level. A process that has written nothing leaves the file alone, because it
// may have failed to lock the data directory.
func (a *allowance) close() {
	a.lock()
	a.closed = true
	a.releaseSenders()
	s, isOwn := newState(a.capacity, a.used, a.excess), a.written || a.failed || a.due
	a.unlock()
	if !isOwn {
		return
	}
	if err := a.file.write(s); err != nil {
		a.logger.Warn("cannot save the traffic allowance; check the data directory", "error", err)
	}
}
