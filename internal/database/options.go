package database

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/logging"
)

// Guard sets up a database's options so that it survives a full disk; see queueingFS. name is for
// log lines. fatal is called when the database cannot continue, and should exit the process; if it
// is nil, the process exits immediately. o.FS, which may be nil, becomes the underlying file
// system. volume, which may be nil, observes the I/O.
//
// Closing the database succeeds even if the disk has not taken all changes. A caller that records a
// clean stop must therefore ask [disk.Volume.Unsaved] first.
func Guard(o *pebble.Options, name string, log *slog.Logger, fatal func(error),
	volume *disk.Volume) {
	if o.FS == nil {
		o.FS = vfs.Default
	}
	l := logger{log: log.With("database", name), name: name, fatal: fatal}
	o.Logger = l
	o.FS = newQueueingFS(o.FS, l, volume)
	// The default scheduler wakes ten times a second to see whether more compactions may run at once.
	// That number is always one here.
	o.Experimental.CompactionScheduler =
		pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
	if o.EventListener == nil {
		o.EventListener = &pebble.EventListener{}
	}
	o.EventListener.BackgroundError = func(err error) {
		if !isUnwritable(err) { // the disk logs this once
			l.Errorf("background work failed: %v", err)
		}
	}
}

// isUnwritable reports whether an error means that a disk has no more space, inodes or quota, or
// has turned read-only. The change has then done no harm, and may succeed later.
func isUnwritable(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || disk.IsReadOnly(err)
}

// logger writes Pebble's log lines to slog.
type logger struct {
	log   *slog.Logger
	name  string
	fatal func(error)
}

// Infof implements pebble.Logger.
func (l logger) Infof(format string, args ...any) {
	l.log.Debug("database event", "message", fmt.Sprintf(format, args...))
}

// Errorf implements pebble.Logger.
func (l logger) Errorf(format string, args ...any) {
	text, _, _ := strings.Cut(fmt.Sprintf(format, args...), "\n") // the rest is a stack
	l.log.Error("database failed", "error", text)
}

// Fatalf implements pebble.Logger. It must not return, because Pebble relies on that.
func (l logger) Fatalf(format string, args ...any) {
	text, _, _ := strings.Cut(fmt.Sprintf(format, args...), "\n")
	err := fmt.Errorf("%s cannot continue: %s", l.name, text)
	if l.fatal != nil {
		l.fatal(err)
		panic(err)
	}
	l.log.Error("database cannot continue; the next start repairs it", "error", text)
	logging.Flush(l.log)
	os.Exit(1)
}
