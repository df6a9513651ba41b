package packs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/syncs"
)

// This file compares the place with the disk. If that is not possible, the place is in doubt: its
// blocks are neither lost nor count as copies.

// changePlace is setHealth for a change that may begin or end a doubt.
func (s *Store) changePlace(change func(*placeHealth)) {
	s.mu.Lock() // so that no file goes meanwhile
	defer s.mu.Unlock()
	var was, now placeHealth
	s.cold.setHealth(func(h *placeHealth) {
		was = *h
		change(h)
		now = *h
	})
	switch {
	case was.trusted() && !now.trusted():
		s.opts.Logger.Warn("the cold place is in doubt", "error", now.doubt)
		if s.cold.sum().cold > 0 {
			s.losses.listed.Add(1)
		}
	case !was.trusted() && now.trusted():
		s.opts.Logger.Info("the cold place is no longer in doubt")
		s.cold.recovered.Wake()
		s.cold.wake()
	}
}

// beginDoubt puts the place in doubt, or gives a doubt a new cause.
func (s *Store) beginDoubt(cause error) {
	s.changePlace(func(h *placeHealth) { h.noteDoubt(cause) })
}

// doubtAbout returns ErrCannotRead for a cold copy while the place is in doubt.
func (c *coldPacks) doubtAbout(at location) error {
	if !c.stateOf(at).cold {
		return nil
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.health.trusted() {
		return nil
	}
	return doubtError{c.health.doubt}
}

// doubtError is an ErrCannotRead that costs nothing until it is printed.
type doubtError struct{ why error }

func (e doubtError) Error() string { return ErrCannotRead.Error() + ": " + e.why.Error() }
func (e doubtError) Unwrap() error { return ErrCannotRead }

func (c *coldPacks) intact() bool {
	if c == nil {
		return true
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.totals.absent == 0 && (c.health.trusted() || c.totals.cold == 0)
}

// probe finds out whether the place works, and lists it if that is due. Only one goroutine calls
// it.
func (s *Store) probe(ctx context.Context) error {
	c := s.cold
	err := c.readAny(ctx)
	h := c.currentHealth()
	// Archived objects stay so for hours, and a listing may take a hundred requests.
	resting := h.archived > 0 && time.Since(h.listed) < c.opts.Round/6
	archived := errors.Is(err, folder.ErrArchived)
	if isChanged(err) || err == nil && (!h.trusted() || h.listingDue) {
		if err = nil; !resting {
			err = s.list(ctx)
		}
	}
	if archived && c.currentHealth().archived == 0 { // listings hide some classes of archives
		s.noteArchived(1)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	s.changePlace(func(h *placeHealth) { h.noteProbe(err) })
	return err
}

// readAny reads a few bytes of some object. A store without one lists its tokens.
func (c *coldPacks) readAny(ctx context.Context) error {
	var some *object
	c.mu.RLock()
	for _, p := range c.packs {
		if !p.object.absent && p.live > 0 {
			some = p.object
			break
		}
	}
	c.mu.RUnlock()
	if some == nil {
		if err := c.store.Ping(ctx); err != nil {
			return errors.New(err.Error()) // a missing bucket needs no listing
		}
		return nil
	}
	_, _, err := c.store.ReadNow(ctx, some.rangeOf(location{length: uint32(len(header))}))
	return err
}

// lockListing waits until no listing and no deletion runs.
func (c *coldPacks) lockListing(ctx context.Context) (unlock func(), err error) {
	if err := syncs.Send(ctx, c.listing, struct{}{}); err != nil {
		return nil, err
	}
	return func() { <-c.listing }, nil
}

// ListCold compares the packs in the place with those that the disk knows. It marks the missing
// ones as absent, and takes in the unknown ones. Without a place it does nothing.
func (s *Store) ListCold(ctx context.Context) error {
	if s.cold == nil {
		return nil
	}
	if err := s.list(ctx); err != nil {
		return s.cold.cannotRead(ctx, err)
	}
	return nil
}

func (s *Store) list(ctx context.Context) error {
	c := s.cold
	unlock, err := c.lockListing(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	c.setHealth(func(h *placeHealth) { h.listingDue = false })
	began, known := time.Now(), c.matching(func(*pack) bool { return true })
	listing, err := c.store.Packs(ctx)
	archived := 0
	if err == nil {
		archived, err = s.judge(known, listing.Objects)
	}
	if err != nil {
		c.setHealth(func(h *placeHealth) { h.listingDue = true })
		return err
	}
	s.noteArchived(archived)
	s.noteFailure(ctx, takingIn, s.takeInUnknown(ctx, listing.Objects))
	c.setHealth(func(h *placeHealth) { h.listed = began })
	return ctx.Err()
}

// noteArchived records how many needed packs are archived. Any is a reason for doubt.
func (s *Store) noteArchived(packs int) {
	s.cold.setHealth(func(h *placeHealth) { h.archived = packs })
	if packs > 0 {
		s.beginDoubt(fmt.Errorf("packs in %s are archived; restore them to a class that is read at once, "+
			"and remove the rule that archives them", s.cold.opts.Place))
	}
}

// judge compares the packs that were uploaded before a listing with it. It returns how many needed
// ones are archived.
func (s *Store) judge(known []*pack, listed map[string]folder.File) (archived int, err error) {
	missing := make(map[*object]bool)
	var changed []*pack
	lost, back := 0, 0
	s.mu.Lock()
	for _, p := range known {
		o := p.object
		if o == nil {
			continue
		}
		file, found := listed[o.name]
		absent := !found || file.Size != o.size
		if absent && (!o.cold || p.live <= 0) {
			missing[o] = true
		}
		if !absent && file.Archived && o.cold && p.live > 0 {
			archived++
		}
		if !o.cold || absent == o.absent {
			continue
		}
		s.cold.update(p, func() { o.absent = absent })
		if changed = append(changed, p); p.live > 0 && absent {
			lost++
		} else if p.live > 0 {
			back++
		}
	}
	err = s.saveRecords(pebble.Sync, changed...)
	s.mu.Unlock()
	if lost > 0 {
		s.reportDamage(s.cold.opts.Place.String(), fmt.Errorf("%d cold packs are missing", lost))
		s.cold.noteRevival() // only a collection tells which of their blocks nobody misses
	}
	if lost+back > 0 {
		s.NoteLoss() // also so that the lookups that have failed are repeated
	}
	if err != nil || len(missing) == 0 {
		return archived, err
	}
	// A local file is uploaded again, and an empty pack is not missed.
	return archived, s.forgetObjects(func(p *pack) bool {
		return missing[p.object] && (!p.object.cold || p.live <= 0)
	})
}

// forgetObjects forgets the objects of the matching packs, which have a local file or are empty. If
// the place has them after all, a listing takes them in.
func (s *Store) forgetObjects(matches func(*pack) bool) error {
	defer s.cold.wake()
	for _, p := range s.cold.matching(matches) {
		if err := s.forgetObject(p, matches, os.Remove); err != nil {
			return err
		}
	}
	return nil
}

// forgetObject forgets the object of a pack that still matches, and has its list removed.
func (s *Store) forgetObject(p *pack, matches func(*pack) bool, remove func(string) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := p.object
	if o == nil || !matches(p) {
		return nil
	}
	if err := remove(s.coldListPath(p.number, o)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.cold.update(p, func() { p.object = nil })
	return s.change(func(db *database.DB) error {
		if o.cold {
			if err := db.Delete(packKey(p.number), pebble.NoSync); err != nil {
				return err
			}
		}
		return db.Delete(coldKey(p.number), pebble.NoSync)
	})
}
