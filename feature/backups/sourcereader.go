package backups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// reopenAfter is the pause before a source reader retries to open its snapshot, or reassesses
	// damage.
	reopenAfter = 2 * time.Second
	// recheckEvery is the interval at which a source reader retries missing or unreadable packs.
	recheckEvery = 3 * time.Second
	// maxProblems bounds the problems that a source reader remembers.
	maxProblems = 100_000
)

// sourceReader is this peer's reader for the blocks of one source.
type sourceReader struct {
	restoreSource
	b      *Backups
	ctx    context.Context
	cancel context.CancelFunc

	committed chan struct{}
	commit    func()        // closes the channel s.committed; may be called repeatedly
	openTried chan struct{} // closed after the first attempt to open the snapshot
	relocated chan struct{} // signalled when the source reader gets a new location
	reads     syncs.Gate    // tracks the running reads, so that closing waits for them

	mu    sync.Mutex
	state readerState
	where location // the source's location, with the latest S3 access key
}

// readerState is a copy of a sourceReader's state.
type readerState struct {
	reader *repository.Reader // nil until the snapshot is open
	// the error from opening the source, or from the last failed block read
	failure     error
	failedBlock cid.Cid
	lost        int   // the number of pins and file trees with damaged blocks
	damageCount int64 // the reader's count of damage found, as of the last update of lost
	problems    []repository.Problem
}

func newSourceReader(ctx context.Context, b *Backups, from restoreSource) *sourceReader {
	s := &sourceReader{restoreSource: from, where: from.Where, b: b,
		committed: make(chan struct{}), openTried: make(chan struct{}), relocated: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancel(ctx)
	s.commit = sync.OnceFunc(func() { close(s.committed) })
	return s
}

func (s *sourceReader) view() readerState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

func (s *sourceReader) fail(err error, stuck cid.Cid) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.failure, s.state.failedBlock = err, stuck
}

// setLocation gives the source reader a new location, and thus a new S3 access key, for reopening
// the destination.
func (s *sourceReader) setLocation(at location) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.where != at {
		s.where = at
		// Clear the error of a read that failed with the old access key.
		if s.state.failedBlock.Defined() {
			s.state.failure = nil
		}
		syncs.Notify(s.relocated)
	}
}

// connect returns a folder with the source's snapshot. It uses the latest access key, and reads
// through other members if necessary.
func (s *sourceReader) connect() (folder.Folder, error) {
	s.mu.Lock()
	at := s.where
	s.mu.Unlock()
	f, _, err := s.b.openWithSnapshot(s.ctx, snapshotQuery{at, s.Snapshot})
	return f, err
}

// serve keeps the source reader open until it is cancelled.
func (s *sourceReader) serve() {
	tried := sync.OnceFunc(func() { close(s.openTried) })
	defer tried()
	// If the removal of the catalog fails, removeCatalogs repeats it at the peer's next start.
	defer os.RemoveAll(filepath.Join(s.b.dir, sourcePrefix+s.ID))
	failures := logging.Throttle{Logger: s.b.o.Logger,
		FailureMessage:  "cannot read the backup of a restore",
		RecoveryMessage: "reading the backup of a restore"}
	for {
		err := s.open(func() {
			failures.Record(nil)
			tried()
		})
		if s.ctx.Err() != nil {
			return
		}
		s.fail(explain(s.Place, err), cid.Undef)
		failures.Record(err)
		tried()
		syncs.Sleep(s.ctx, reopenAfter)
	}
}

// open reads the snapshot's block lists, calls ready, and serves until the source reader is
// cancelled.
func (s *sourceReader) open(ready func()) (err error) {
	first, err := s.connect()
	if err != nil {
		return err
	}
	now, err := s.b.read(consensus.WithStale(s.ctx))
	if err != nil {
		return err
	}
	f := newSwappableFolder(first)
	repo := s.b.repositoryIn(f, s.Place, sourcePrefix+s.ID, now.ledger)
	defer func() { err = errors.Join(err, repo.Close()) }()
	reader, err := repo.Read(s.ctx, s.Snapshot)
	if err != nil {
		return err
	}
	defer reader.Close()
	if err := s.serveRoots(reader); err != nil {
		return err
	}
	defer s.reads.Close()
	ready()
	for s.ctx.Err() == nil {
		s.retryPins()
		s.awaitChange(reader, f)
		// Pause before reassessing the damage with serveRoots, so that one call covers all damage that
		// reads find meanwhile.
		for syncs.Sleep(s.ctx, reopenAfter) && s.serveRoots(reader) != nil {
			s.fail(errors.New("cannot find the content of a damaged pack"), cid.Undef)
		}
	}
	return nil
}

// retryPins retries this peer's missing pins now, instead of after their backoff or their search.
func (s *sourceReader) retryPins() { s.b.peer.API().RetryMissing(s.After) }

// awaitChange returns when damage is found, a missing pack is back, or the source reader is
// cancelled.
func (s *sourceReader) awaitChange(reader *repository.Reader, f *swappableFolder) {
	for {
		select {
		case <-reader.DamageFound:
			return
		case <-s.ctx.Done():
			return
		case <-s.relocated:
			s.reconnect(reader, f, s.view().failedBlock)
		case <-time.After(recheckEvery):
			seen := s.view()
			if seen.failedBlock.Defined() || seen.lost > 0 {
				s.reconnect(reader, f, seen.failedBlock)
			}
			if seen.lost > 0 && reader.Recheck(s.ctx) {
				return
			}
		}
	}
}

// reconnect reopens the destination, and retries the block read that has failed. The read may now
// succeed with a new access key, or because an archived pack has been thawed.
func (s *sourceReader) reconnect(reader *repository.Reader, f *swappableFolder, stuck cid.Cid) {
	// If connecting fails, the old folder stays in use, and reads from it report their own errors.
	if next, err := s.connect(); err == nil {
		f.swap(next)
	}
	if !stuck.Defined() {
		return
	}
	if _, err := reader.Get(s.ctx, stuck); err != nil {
		s.fail(fmt.Errorf("%s: %w", s.Place, err), stuck)
		return
	}
	s.fail(nil, cid.Undef)
	s.retryPins()
}

// serveRoots makes the reader serve the blocks of the restored roots, and records the problems that
// the reader reports.
func (s *sourceReader) serveRoots(reader *repository.Reader) error {
	wanted := func(repository.Root) (bool, error) { return true, nil }
	if s.Partial {
		select {
		case <-s.committed:
		case <-s.ctx.Done():
			return s.ctx.Err()
		}
		wanted = s.isRestored
	}
	next := readerState{reader: reader, damageCount: reader.DamageCount()}
	var err error
	next.lost, err = reader.ServeRoots(s.ctx, wanted, func(p repository.Problem) {
		if len(next.problems) < maxProblems {
			next.problems = append(next.problems, p)
		}
	})
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.state.failedBlock.Defined() {
			next.failure, next.failedBlock = s.state.failure, s.state.failedBlock
		}
		s.state = next
	}
	return err
}

// isRestored reports whether this partial restore may have brought back a root. It returns true if
// the root's pin has changed since the restore began, or is assigned to this peer but not yet held.
func (s *sourceReader) isRestored(r repository.Root) (bool, error) {
	self := s.b.peer.API()
	entry, err := self.AppliedEntry(s.ctx, clusterapi.NewCid(r.Cid))
	switch {
	case err != nil || r.Tree || !entry.Pin.Defined():
		return false, err
	case entry.Revision > s.After || !self.Wants(entry.Pin):
		return entry.Revision > s.After, nil
	}
	held, err := s.b.peer.LocalPins().Has(s.ctx, entry.Pin)
	return !held, err
}

// withReader calls f with the open reader. It does nothing once the source reader has ended.
func (s *sourceReader) withReader(ctx context.Context,
	f func(context.Context, readerState) error) error {
	select {
	case <-s.openTried:
	case <-ctx.Done():
		return ctx.Err()
	}
	if !s.reads.Enter() {
		return nil
	}
	defer s.reads.Leave()
	seen := s.view()
	if seen.reader == nil {
		return seen.failure
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	return f(ctx, seen)
}

func (s *sourceReader) get(ctx context.Context, c cid.Cid) (data []byte, err error) {
	if s.Partial && s.view().reader == nil {
		// A partial restore runs in a live cluster, whose fetches must not wait for the snapshot to open.
		// The restored pins are retried later.
		return nil, nil
	}
	err = s.withReader(ctx, func(ctx context.Context, seen readerState) (err error) {
		data, err = seen.reader.Get(ctx, c)
		if err != nil && ctx.Err() == nil {
			s.fail(fmt.Errorf("%s: %w", s.Place, err), c)
		}
		return err
	})
	return data, err
}
