package packs

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/multiformats/go-multihash"
)

const (
	// searchEvery is the least time between two searches for lost packs by Losses.
	searchEvery = time.Second
	// maxSearched is the number of packs above which a search is too slow for the callers of Losses.
	maxSearched = 4096
)

// ErrUnreachable reports that the state of the packs is unknown, see Reachable.
var ErrUnreachable = errors.New("cannot look for lost packs")

// Losses counts the events since the start at which kept blocks may have been lost. The result of
// a lookup is valid as long as the counts are the same as before it.
type Losses struct {
	Listed   uint64 // Missing lists the lost blocks
	Unlisted uint64 // only the pins can tell which blocks are lost, as after a crash
}

// lossState tracks the losses of a store. A count grows after lookups have begun to show its loss.
type lossState struct {
	listed, unlisted atomic.Uint64
	whole            atomic.Pointer[Losses] // as of which all pins are whole; nil: some are not
	checked          atomic.Uint64          // the unlisted losses that MarkChecked has covered
	cacheLockedUntil atomic.Uint64          // the value of checked that allows evictions again
	unreachable      atomic.Pointer[error]  // the failure of the last search

	searchMu   sync.Mutex
	searchedAt time.Time
}

func (l *lossState) now() Losses { return Losses{l.listed.Load(), l.unlisted.Load()} }

// Losses returns the losses so far. It first looks for lost packs, if that is due.
func (s *Store) Losses() Losses {
	s.losses.searchMu.Lock()
	defer s.losses.searchMu.Unlock()
	if time.Since(s.losses.searchedAt) > searchEvery {
		s.mu.Lock()
		few := len(s.packs) <= maxSearched
		s.mu.Unlock()
		if few {
			_ = s.FindLost() // a failure counts as a loss, see Reachable
		}
		s.losses.searchedAt = time.Now()
	}
	return s.losses.now()
}

// NoteLoss records that unknown blocks may be lost.
func (s *Store) NoteLoss() { s.losses.unlisted.Add(1) }

// markIndexSuspect records that the index may be missing kept blocks, or have them as cached. The
// caller holds mu.
func (s *Store) markIndexSuspect() {
	loss := s.losses.unlisted.Add(1)
	for _, p := range s.packs {
		if p.class == Cached {
			s.losses.cacheLockedUntil.Store(loss)
		}
	}
}

// CacheLocked reports whether pinned blocks may be in the cache. Evict must not be called then.
func (s *Store) CacheLocked() bool {
	return s.losses.checked.Load() < s.losses.cacheLockedUntil.Load()
}

// MarkChecked records that Keep was called for all pinned blocks as of the given loss counts, which
// unlocks the cache. If the pins are whole and Close follows without a loss, the next start needs
// no check.
func (s *Store) MarkChecked(after Losses, whole bool) {
	s.losses.checked.Store(after.Unlisted)
	if whole {
		s.losses.whole.Store(&after)
	} else {
		s.losses.whole.Store(nil)
	}
}

// Intact reports whether the store has all blocks that running requests have stored or found.
func (s *Store) Intact() bool {
	return s.counts.missing.Load() == 0 && s.counts.rebuilds.Load() == 0 && s.Reachable() == nil &&
		s.cold.intact()
}

// Reachable returns the failure of the last search for lost packs, as when their volume is gone.
func (s *Store) Reachable() error {
	if failure := s.losses.unreachable.Load(); failure != nil {
		return *failure
	}
	return nil
}

// Keep returns nil if the index has a block as kept, and ErrNotFound if it is absent or damaged. It
// copies a cached block to a pack of kept blocks. leaf is as in IsLeaf. It does not mark the block
// as used. While the place is in doubt, it returns ErrCannotRead for a cold block.
func (s *Store) Keep(hash multihash.Multihash) (leaf bool, err error) {
	if err := s.Reachable(); err != nil {
		return false, err
	}
	at, err := s.find(hash)
	switch {
	case err != nil:
	case s.isLost(at):
		err = ErrNotFound
	case at.class == Cached:
		_, err = s.Get(Kept, hash)
	default:
		err = s.cold.doubtAbout(at)
	}
	return at.leaf, err
}

// isLost reports whether a copy is damaged, or in an absent pack.
func (s *Store) isLost(at location) bool {
	return at.damaged || s.cold.entryAt(at).state == packAbsent
}

// FindLost finds packs whose files are gone or too short. Reads of open files do not notice that.
func (s *Store) FindLost() error {
	_, release, err := s.acquire()
	if err != nil {
		return err
	}
	defer release()
	lost, err := s.checkFiles()
	s.opts.Volume.SetGone(err != nil)
	if err == nil && len(lost) > 0 {
		err = s.markPacksLost(lost...)
	}
	if err != nil {
		failure := fmt.Errorf("%w: %w", ErrUnreachable, err)
		if s.losses.unreachable.Swap(&failure) == nil {
			s.NoteLoss()
		}
		return failure
	}
	if s.losses.unreachable.Swap(nil) != nil {
		s.NoteLoss() // so that the lookups that have failed meanwhile are repeated
	}
	return nil
}

// lostPack is a pack whose file is gone or too short.
type lostPack struct {
	number uint32
	short  bool
	size   int64 // of a short file
	cause  error
}

func (s *Store) checkFiles() (lost []lostPack, _ error) {
	for _, p := range s.allPacks() {
		lookup := s.opts.Volume.Begin()
		info, err := os.Stat(s.path(p.number, p.class))
		lookup.End()
		switch {
		case isPackLost(err):
			lost = append(lost, lostPack{number: p.number, cause: err})
		case err != nil:
			return nil, err
		case max(info.Size(), int64(len(header))) < p.size:
			lost = append(lost, lostPack{number: p.number, short: true, size: info.Size(),
				cause: fmt.Errorf("%d bytes are missing at its end", p.size-info.Size())})
		}
	}
	if len(lost) == 0 {
		return nil, nil
	}
	if entries, err := os.ReadDir(s.opts.Dir); len(entries) == 0 {
		return nil, errors.Join(
			fmt.Errorf("%s is empty; mount its volume and start again", s.opts.Dir), err)
	}
	return lost, nil
}

// markPackLost marks all blocks of a pack as lost, because its file is missing.
func (s *Store) markPackLost(number uint32, cause error) error {
	return s.markPacksLost(lostPack{number: number, cause: cause})
}

// markPacksLost marks the blocks as lost that are no longer in their files, in one scan of the
// index.
func (s *Store) markPacksLost(lost ...lostPack) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	left := make(map[uint32]int64)
	for _, l := range lost {
		p := s.packs[l.number]
		if p == nil { // it was removed properly, or another call has noticed
			continue
		}
		s.reportLost(l.number, l.cause)
		if s.cold.entry(p.number).state == packUploaded { // the place has its blocks
			s.cold.markCold(storeUnderLock{s}, p.number)
			if err := s.removeFiles(p.number, p.class); err != nil {
				return err
			}
			continue
		}
		if l.short {
			left[l.number] = max(l.size, int64(len(header)))
			continue
		}
		left[l.number] = 0
		s.abandonWriterOf(p)
		s.forgetFile(l.number)
		s.files.Remove(l.number)
	}
	if err := s.markLost(left); err != nil {
		return err
	}
	for _, l := range lost {
		if p := s.packs[l.number]; p != nil {
			p.end, p.synced = left[l.number], min(p.synced, l.size)
			s.abandonWriterOf(p)
		}
	}
	return nil
}

func (s *Store) abandonWriterOf(p *pack) {
	if w := s.writerOf(p); w != nil {
		s.abandon(w)
	}
}
