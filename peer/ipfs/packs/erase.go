package packs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
)

// Erasure is the result of Store.Erase.
type Erasure struct {
	Rewritten int // local packs
	// ColdUntil is when a running store will have deleted the objects that are now mostly waste. It
	// is zero for a store without objects.
	ColdUntil time.Time
}

// Erase rewrites every local pack that has bytes of a removed block, including the open, cached
// and uploaded ones. It deletes no object: an emptied one is retired like any other. After an
// error it still tries the other packs.
func (s *Store) Erase(ctx context.Context) (done Erasure, err error) {
	s.mu.Lock()
	err = s.rotate()
	all := slices.SortedFunc(maps.Values(s.packs), byNumber)
	for _, p := range all {
		p.emptying++ // or an upload would carry the removed blocks to the place
	}
	s.mu.Unlock()
	for _, p := range slices.Backward(all) { // the latest ones may be waiting for their upload
		if !errors.Is(err, syscall.ENOSPC) { // further tries would only fail other writes
			if rewritten, packErr := s.erasePack(ctx, p); packErr == nil && rewritten {
				done.Rewritten++
			} else if packErr != nil && (err == nil || errors.Is(packErr, syscall.ENOSPC)) {
				err = fmt.Errorf("rewrite pack %d: %w", p.number, packErr)
			}
		}
		s.mu.Lock()
		p.emptying--
		s.mu.Unlock()
		s.cold.wake()
	}
	if errors.Is(err, syscall.ENOSPC) {
		_, freeErr := s.Reclaim(ctx, SweptWaste) // the unfinished copies have filled the disk
		err = errors.Join(fmt.Errorf("%w; free %d MiB on the disk, and try again", err,
			2*MaxPackSize>>20), freeErr)
	}
	if s.cold.UsesPlace() { // one round rewrites an object, and the next one retires it
		done.ColdUntil = time.Now().Add((RetiredRounds + 2) * s.cold.opts.Round)
	}
	return done, cmp.Or(err, s.opts.Volume.Sync(func() error { return disk.SyncDir(s.opts.Dir) }))
}

// erasePack removes the file of a sealed pack if that has removed blocks, and keeps its live ones.
func (s *Store) erasePack(ctx context.Context, p *pack) (rewritten bool, err error) {
	if err := ctx.Err(); err != nil {
		return false, err
	}
	blocks, has, err := s.hasRemoved(p)
	if !has || err != nil {
		return false, err
	}
	for s.checkLocked(func() bool { return p.reserved > 0 }) { // an upload or a move is running
		if !syncs.Sleep(ctx, 50*time.Millisecond) {
			return false, ctx.Err()
		}
	}
	// A compaction would change the index before the new copies are synced. After a crash,
	// recoverMoved would not look for the old ones in a pack with little waste.
	if p.class == Kept {
		if err := s.moveLocal(blocks); err != nil {
			return false, err
		}
	}
	if s.cold.entry(p.number).state.hasObject() {
		err = s.cold.deleteEmptyFile(p.number)
	} else {
		err = s.emptyPack(ctx, p, s.rewrite)
	}
	if err == nil && s.checkLocked(func() bool { return s.packs[p.number] != nil }) {
		err = errors.New(`some of its blocks cannot be moved; run "underlay verify --repair" first`)
	}
	return true, err
}

func (s *Store) checkLocked(condition func() bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return condition()
}

// hasRemoved lists a pack, and reports whether its file has anything but blocks that the store has
// intact. That includes the torn end that a crash has left.
func (s *Store) hasRemoved(p *pack) (blocks []packEntry, has bool, err error) {
	info, err := os.Stat(s.path(p.number, p.class))
	if err == nil {
		blocks, err = s.contents(p)
	}
	if isPackLost(err) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	covered := int64(len(header))
	for _, f := range blocks {
		switch at, err := s.find(f.hash); {
		case errors.Is(err, ErrNotFound), err == nil && at.damaged:
			return blocks, true, nil
		case err != nil:
			return nil, false, err
		}
		covered += int64(len(sectionHead(f.at.codec, f.hash, int(f.at.length)))) + int64(f.at.length)
	}
	return blocks, covered < info.Size(), nil
}
