package packs

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// VerifyCold adds to Verify what only a place has: it lists the packs, tries damaged blocks again,
// and reads all cold packs of a bucket. It calls report after each pack.
func (s *Store) VerifyCold(ctx context.Context, report func(Progress)) error {
	if err := s.ListCold(ctx); err != nil || s.cold == nil {
		return err
	}
	missing, err := s.Missing(nil, math.MaxInt)
	if err != nil {
		return err
	}
	rescueErr := s.rescueMissing(ctx, missing)
	if s.cold.opts.Place.IsDirectory() {
		return rescueErr
	}
	all := s.cold.matching((*pack).isNeededCold)
	var at Progress
	for _, p := range all {
		at.Total += p.end
	}
	return cmp.Or(s.verifyObjects(ctx, all, at, report), rescueErr)
}

// verifyObjects verifies cold packs, and continues a progress.
func (s *Store) verifyObjects(ctx context.Context, all []*pack, at Progress,
	report func(Progress)) error {
	return eachObject(ctx, all, func(p *pack) error {
		_, err := s.downloadCurrent(ctx, p)
		at.Checked += p.end
		report(at)
		return err
	})
}

// eachObject calls f for some cold packs or blocks, and returns the first error. A few unreadable
// objects do not hold up the others.
func eachObject[T any](ctx context.Context, all []T, f func(T) error) (first error) {
	const maxInARow = 8
	inARow := 0
	for _, p := range all {
		loops.Of(ctx).Advance()
		err := f(p)
		if inARow++; err == nil {
			inARow = 0
		}
		first = cmp.Or(first, err)
		if err != nil && !errors.Is(err, ErrCannotRead) || inARow == maxInARow {
			break
		}
	}
	return first
}

// undamagedBlocks returns the current, undamaged copies in an uploaded pack, and its object.
func (s *Store) undamagedBlocks(ctx context.Context, p *pack) (*object, []packEntry, error) {
	o := s.cold.objectOf(p)
	blocks, err := s.listedBlocks(ctx, p)
	if err == nil {
		blocks, err = s.currentCopies(blocks)
	}
	return o, slices.DeleteFunc(blocks, func(f packEntry) bool { return f.at.damaged }), err
}

// downloadCurrent returns the intact blocks that the index has in a cold pack, with one request. It
// marks the others as damaged.
func (s *Store) downloadCurrent(ctx context.Context, p *pack) (intact []blockCopy, err error) {
	o, blocks, err := s.undamagedBlocks(ctx, p)
	if err != nil || len(blocks) == 0 {
		return nil, err
	}
	content, err := s.cold.store.Download(ctx, o.name, o.size)
	if err != nil {
		s.cold.listIfChanged(err)
		return nil, s.cold.cannotRead(ctx, err)
	}
	for _, f := range blocks {
		data, ok := blockIn(content, f.at)
		if !ok {
			data, err = s.readObject(ctx, o, f)
		}
		if ok || err == nil {
			intact = append(intact, blockCopy{f, data})
		} else if !errors.Is(err, ErrNotFound) {
			return nil, err
		}
	}
	return intact, nil
}

// sample reads one block of a random cold pack.
func (s *Store) sample(ctx context.Context) error {
	all := s.cold.matching((*pack).isNeededCold)
	if len(all) == 0 {
		return nil
	}
	o, blocks, err := s.undamagedBlocks(ctx, all[rand.N(len(all))])
	if err != nil || len(blocks) == 0 {
		return err
	}
	if _, err := s.readObject(ctx, o, blocks[rand.N(len(blocks))]); !errors.Is(err, ErrNotFound) {
		return err
	}
	return nil
}

// scrubDirectory verifies the share of a round of the cold packs, so that all take a period. It
// spreads the reads over a quarter of the round.
func (s *Store) scrubDirectory(ctx context.Context, period time.Duration) error {
	all, round := s.cold.matching((*pack).isNeededCold), s.cold.opts.Round
	if period == 0 || len(all) == 0 || !s.cold.opts.Place.IsDirectory() {
		return nil
	}
	var last uint32
	if err := s.readRecord(keySampled, &last); err != nil {
		return err
	}
	next := max(0, slices.IndexFunc(all, func(p *pack) bool { return p.number > last }))
	share := float64(len(all)) * float64(round) / float64(period)
	count := min(len(all), int(share+rand.Float64()))
	return eachObject(ctx, slices.Concat(all[next:], all[:next])[:count], func(p *pack) error {
		defer syncs.Sleep(ctx, round/4/time.Duration(count))
		_, err := s.downloadCurrent(ctx, p)
		return cmp.Or(s.writeRecord(keySampled, p.number), err)
	})
}
