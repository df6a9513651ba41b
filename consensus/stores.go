package consensus

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/consensus/raftstore"
	"github.com/underlay/underlay/internal/disk"
)

// stores are the files of one peer.
type stores struct {
	machine   *pinset.Machine
	log       logStore
	terms     *raftguard.TermStore // raft's term and vote, which the logStore holds
	snapshots raft.SnapshotStore
	weights   *logWeights

	configurations []raft.Log // the log's changes of members, when it was opened
	incomplete     bool       // the state started empty, and had not caught up when opened
}

// logStore holds raft's entries, its term and its vote.
type logStore interface {
	raft.LogStore
	raft.MonotonicLogStore
	raft.StableStore
	io.Closer
	Arm() // makes all later failures of the log fatal
}

// storage is the backend that the stores use. The simulation replaces it.
type storage struct {
	fs            vfs.FS                                   // the file system of the state
	renew         func(dir string, log *slog.Logger) error // swaps a damaged state for an empty one
	openLog       func(o Options, hasSpace func() bool) (logStore, error)
	openSnapshots func(Options) (raft.SnapshotStore, error)
}

// onDisk returns the real file system.
func onDisk() storage {
	return storage{fs: vfs.Default, renew: renewState, openLog: openLog, openSnapshots: openSnapshots}
}

// openStores opens the state, the log and the snapshots, and checks that they are intact and
// consistent. It reads all of them, because damage found later is fatal. A damaged state is rebuilt
// from the other two. Damage to the log or snapshots is ErrCorrupt: this peer may have lost entries
// that it acknowledged, so it must not return under its old ID.
func openStores(o Options, on storage, closing <-chan struct{},
	hasSpace func() bool) (s *stores, err error) {
	if err := on.fs.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("create directory: %w", err)
	}
	s = &stores{weights: &logWeights{resolution: o.snapshotWeight / 256}}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	// Open the state before the log. If another process uses the directory, the state's lock fails
	// immediately, while the log would block.
	if err := on.renew(filepath.Join(o.Dir, stateDir), o.Logger); err != nil {
		return s, err
	}
	s.incomplete, err = isIncomplete(on, o.Dir)
	if err != nil {
		return s, err
	}
	s.machine, err = pinset.Open(pinset.Options{
		FS: on.fs, Dir: filepath.Join(o.Dir, stateDir), Scratch: filepath.Join(o.Dir, restoreDir),
		CacheBytes: o.CacheBytes,
		Volume:     o.Disks.Add(disk.VolumeState, filepath.Join(o.Dir, stateDir), disk.Patience),
		Logger:     o.Logger, Fatal: o.Fatal, Done: closing,
	})
	if err != nil {
		return s, err
	}
	s.log, err = on.openLog(o, hasSpace)
	if err != nil {
		return s, err
	}
	s.terms, err = raftguard.NewTermStore(s.log)
	if err != nil {
		return s, err
	}
	s.snapshots, err = on.openSnapshots(o)
	if err != nil {
		return s, err
	}
	if err := s.verifyChecksums(o.Dir); err != nil {
		return s, err
	}
	err = s.machine.RestoreIfBehind(s.snapshots)
	// The snapshot has passed its checksum, so a decoding error means an unknown format.
	if errors.Is(err, ErrCorrupt) {
		err = fmt.Errorf("%w: %v", disk.ErrVersion, err)
	}
	if err != nil {
		return s, err
	}
	if err := s.checkConsistent(o.Dir); err != nil {
		return s, err
	}
	if err := s.trimLog(); err != nil {
		return s, err
	}
	return s, s.replay()
}

// replay applies the committed entries that a peer needs before it has a leader.
func (s *stores) replay() error {
	_, _, snapshot, err := s.extent()
	if err != nil {
		return err
	}
	return s.machine.Replay(s.log, snapshot)
}

// openStopped opens the stores of a peer that is not running.
func openStopped(dir string, log *slog.Logger) (*stores, error) {
	return openStores(Options{Dir: dir, Logger: log}.defaults(), onDisk(), nil,
		func() bool { return true })
}

// verifyChecksums reads the snapshot and the log and compares their checksums. This is the only
// pass over the log at a start, so it also collects the weights and the configurations.
func (s *stores) verifyChecksums(dir string) error {
	first, last, snapshot, err := s.extent()
	if err != nil {
		return disk.CorruptionOf(err)
	}
	if snapshot > 0 {
		if err := s.readSnapshot(); err != nil {
			return disk.CorruptionOf(fmt.Errorf("read snapshot in %s: %w", filepath.Join(dir, snapshotDir),
				err))
		}
	}
	for i := max(first, 1); i <= last; i++ {
		var e raft.Log
		if err := s.log.GetLog(i, &e); err != nil {
			return disk.CorruptionOf(fmt.Errorf("read entry %d of the log in %s: %w", i,
				filepath.Join(dir, logDir), err))
		}
		s.weights.add(&e)
		if e.Type == raft.LogConfiguration {
			s.configurations = append(s.configurations, e)
		}
	}
	return nil
}

func (s *stores) readSnapshot() error {
	list, err := s.snapshots.List()
	if err != nil {
		return err
	}
	_, content, err := s.snapshots.Open(list[0].ID)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, content)
	return errors.Join(err, content.Close())
}

// trimLog drops a log that ends before the snapshot, because the next entry would leave a gap.
// Upstream: raft's installSnapshot stores the snapshot before it removes the old log, and NewRaft
// does not finish that after a crash in between.
func (s *stores) trimLog() error {
	first, last, snapshot, err := s.extent()
	if err != nil || last == 0 || last >= snapshot {
		return err
	}
	if err := s.log.DeleteRange(first, last); err != nil {
		return fmt.Errorf("drop the log before the snapshot: %w", err)
	}
	return nil
}

// extent returns the first and the last index of the log, and the last index of the snapshot. An
// index is 0 if the log is empty or the snapshot is missing.
func (s *stores) extent() (first, last, snapshot uint64, err error) {
	first, err = s.log.FirstIndex()
	if err != nil {
		return 0, 0, 0, fmt.Errorf("inspect raft log: %w", err)
	}
	last, err = s.log.LastIndex()
	if err != nil {
		return 0, 0, 0, fmt.Errorf("inspect raft log: %w", err)
	}
	list, err := s.snapshots.List()
	if err != nil {
		return 0, 0, 0, err
	}
	if len(list) > 0 {
		snapshot = list[0].Index
	}
	return first, last, snapshot, nil
}

func openLog(o Options, hasSpace func() bool) (logStore, error) {
	l, err := raftstore.OpenLog(raftstore.Options{
		Dir: filepath.Join(o.Dir, logDir), SegmentBytes: o.SegmentBytes,
		Logger: newRaftLogger(o.Logger), Fatal: o.Fatal, HasSpace: hasSpace,
		Volume: o.Disks.Add(disk.VolumeLog, filepath.Join(o.Dir, logDir), logPatience),
	})
	if err != nil {
		return nil, err
	}
	return l, nil
}

func openSnapshots(o Options) (raft.SnapshotStore, error) {
	s, err := raftstore.OpenSnapshots(filepath.Join(o.Dir, snapshotDir))
	if err != nil {
		return nil, err
	}
	return s, nil
}

// checkConsistent fails with ErrCorrupt if entries are missing between the snapshot and the log, or
// if the state is ahead of both.
func (s *stores) checkConsistent(dir string) error {
	first, last, snapshot, err := s.extent()
	if err != nil {
		return err
	}
	logPath := filepath.Join(dir, logDir)
	statePath := filepath.Join(dir, stateDir)
	if first > snapshot+1 {
		return fmt.Errorf("%w: the log in %s begins with entry %d, the snapshot in %s ends at %d",
			ErrCorrupt, logPath, first, filepath.Join(dir, snapshotDir), snapshot)
	}
	// A state that is ahead of both log and snapshot would skip entries of the next cluster that the
	// peer joins.
	if applied := s.machine.Applied(); applied > max(last, snapshot) {
		return fmt.Errorf("%w: the state in %s has applied entry %d, the log in %s ends at %d: one of "+
			"them has lost data, or they do not belong together",
			ErrCorrupt, statePath, applied, logPath, max(last, snapshot))
	}
	return nil
}

// close closes the open stores. raft must have stopped.
func (s *stores) close() error {
	var faults []error
	if s.log != nil {
		faults = append(faults, wrapError("close raft log", s.log.Close()))
	}
	if s.machine != nil {
		faults = append(faults, s.machine.Close())
	}
	return errors.Join(faults...)
}
