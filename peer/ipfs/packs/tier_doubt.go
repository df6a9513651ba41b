package packs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/syncs"
)

// This file compares the place with the disk. If that is not possible, the place is in doubt: its
// blocks are neither lost nor count as copies.

// changePlace is setHealth for a change that may begin or end a doubt.
func (c *Tier) changePlace(change func(*placeHealth)) {
	_, unlock := c.local.lock() // so that no file goes meanwhile
	defer unlock()
	var was, now placeHealth
	c.setHealth(func(h *placeHealth) {
		was = *h
		change(h)
		now = *h
	})
	switch {
	case was.trusted() && !now.trusted():
		c.logger.Warn("the cold place is in doubt", "error", now.doubt)
		c.local.noteColdLoss(coldLoss{doubted: c.sum().cold > 0})
	case !was.trusted() && now.trusted():
		c.logger.Info("the cold place is no longer in doubt")
		c.recovered.Wake()
		c.wake()
	}
}

// beginDoubt puts the place in doubt, or gives a doubt a new cause.
func (c *Tier) beginDoubt(cause error) {
	c.changePlace(func(h *placeHealth) { h.noteDoubt(cause) })
}

// doubtAbout returns ErrCannotRead for a cold copy while the place is in doubt. c may be nil.
func (c *Tier) doubtAbout(at location) error {
	if !c.isCold(at) {
		return nil
	}
	if h := c.currentHealth(); !h.trusted() {
		return doubtError{h.doubt}
	}
	return nil
}

// doubtError is an ErrCannotRead that costs nothing until it is printed.
type doubtError struct{ why error }

func (e doubtError) Error() string { return ErrCannotRead.Error() + ": " + e.why.Error() }
func (e doubtError) Unwrap() error { return ErrCannotRead }

// intact reports whether all cold blocks count as copies. c may be nil.
func (c *Tier) intact() bool {
	if c == nil {
		return true
	}
	// The listing that ends a doubt has marked its absent packs before, so the health is read first.
	trusted := c.currentHealth().trusted()
	totals := c.sum()
	return totals.absent == 0 && (trusted || totals.cold == 0)
}

// probe finds out whether the place works, and lists it if that is due. Only one goroutine calls
// it.
func (c *Tier) probe(ctx context.Context) error {
	err := c.readAny(ctx)
	h := c.currentHealth()
	// Archived objects stay so for hours, and a listing may take a hundred requests.
	resting := h.archived > 0 && time.Since(h.listed) < c.opts.Round/6
	archived := errors.Is(err, folder.ErrArchived)
	if isChanged(err) || err == nil && (!h.trusted() || h.listingDue) {
		if err = nil; !resting {
			err = c.list(ctx)
		}
	}
	if archived && c.currentHealth().archived == 0 { // listings hide some classes of archives
		c.noteArchived(1)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	c.changePlace(func(h *placeHealth) { h.noteProbe(err) })
	if err == nil {
		_ = c.store.Measure(ctx) // the last measurement stays, and uploads report a failure
	}
	return err
}

// readAny reads and compares the header of some object. A store without one lists its tokens.
func (c *Tier) readAny(ctx context.Context) (err error) {
	const maxTries = 3 // one damaged object is no outage
	some := c.packs.someLiveObjects(maxTries)
	if len(some) == 0 {
		if err := c.store.Ping(ctx); err != nil {
			return errors.New(err.Error()) // a missing bucket needs no listing
		}
		return nil
	}
	for _, o := range some {
		if err = c.readHeader(ctx, o); !errors.Is(err, errWrongBytes) {
			return err
		}
	}
	if c.isListRight(ctx, some[0]) {
		return nil
	}
	return err
}

// lockListing waits until no listing and no deletion runs.
func (c *Tier) lockListing(ctx context.Context) (unlock func(), err error) {
	if err := syncs.Send(ctx, c.listing, struct{}{}); err != nil {
		return nil, err
	}
	return func() { <-c.listing }, nil
}

// list is Store.ListCold.
func (c *Tier) list(ctx context.Context) error {
	unlock, err := c.lockListing(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	c.setHealth(func(h *placeHealth) { h.listingDue = false })
	began, known := time.Now(), c.packs.matching(func(tierEntry) bool { return true })
	listing, err := c.store.Packs(ctx)
	if err == nil {
		err = c.confirmGaps(ctx, known, listing.Objects)
	}
	archived := 0
	if err == nil {
		archived, err = c.judge(known, listing.Objects)
	}
	if err != nil {
		c.setHealth(func(h *placeHealth) { h.listingDue = true })
		return err
	}
	c.noteArchived(archived)
	c.noteFailure(ctx, takingIn, c.takeInUnknown(ctx, listing.Objects))
	c.setHealth(func(h *placeHealth) { h.listed = began })
	return ctx.Err()
}

// confirmGaps asks for a few objects that a listing has missed. If one exists, the listing is
// wrong, and proves no loss.
func (c *Tier) confirmGaps(ctx context.Context, known []tierEntry,
	listed map[string]folder.File) error {
	const asked = 4
	gaps := slices.DeleteFunc(slices.Clone(known), func(e tierEntry) bool {
		file, found := listed[e.object.name]
		return found && file.Size == e.object.size
	})
	rand.Shuffle(len(gaps), func(i, j int) { gaps[i], gaps[j] = gaps[j], gaps[i] })
	// The gaps that are known already come last.
	slices.SortStableFunc(gaps, func(a, b tierEntry) int { return cmp.Compare(a.state, b.state) })
	for _, e := range gaps[:min(asked, len(gaps))] {
		exists, err := c.exists(ctx, e.object)
		if err != nil {
			return err
		}
		if exists {
			return fmt.Errorf("the listing of the place misses %s, which exists; check any proxy before it",
				c.store.Describe(e.object.name))
		}
	}
	return nil
}

// noteArchived records how many needed packs are archived. Any is a reason for doubt.
func (c *Tier) noteArchived(packs int) {
	c.setHealth(func(h *placeHealth) { h.archived = packs })
	if packs > 0 {
		c.beginDoubt(fmt.Errorf("packs in %s are archived; restore them to a class that is read at "+
			"once, and remove the rule that archives them", c.opts.Place))
	}
}

// verdict is the difference between a listing and the disk.
type verdict struct {
	coldLoss
	archived int              // needed cold packs that are archived
	changed  []uint32         // packs that have become absent, or have returned
	missing  map[*object]bool // missing objects that no block needs
	damaged  []*object        // objects with live blocks that have gone, or have returned
}

// judge compares the packs that were uploaded before a listing with it. It returns how many needed
// ones are archived.
func (c *Tier) judge(known []tierEntry, listed map[string]folder.File) (int, error) {
	v := verdict{missing: make(map[*object]bool)}
	s, unlock := c.local.lock()
	for _, was := range known {
		if e := c.packs.get(was.number); e.object == was.object { // the listing may miss a newer one
			c.judgePack(e, listed, &v)
		}
	}
	err := s.saveRecords(pebble.Sync, v.changed...)
	unlock()
	if v.absent > 0 {
		c.noteRevival() // only a collection tells which of their blocks nobody misses
	}
	for _, o := range v.damaged {
		c.noteDamage(o)
	}
	c.local.noteColdLoss(v.coldLoss)
	if v.back > 0 {
		c.returns.Add(1)
	}
	if err != nil || len(v.missing) == 0 {
		return v.archived, err
	}
	// A local file is uploaded again, and an empty pack is not missed.
	return v.archived, c.forgetObjects(func(e tierEntry) bool {
		return v.missing[e.object] && (e.state == packUploaded || e.isEmptyCold())
	})
}

// judgePack makes a pack absent or cold again, and adds it to v. The local store is locked.
func (c *Tier) judgePack(e tierEntry, listed map[string]folder.File, v *verdict) {
	file, found := listed[e.object.name]
	found = found && file.Size == e.object.size
	needed := e.state.isCold() && e.live > 0
	if !found && !needed {
		v.missing[e.object] = true
	}
	if e.live > 0 && found == (e.state == packAbsent) {
		v.damaged = append(v.damaged, e.object)
	}
	if found && needed && file.Archived {
		v.archived++
	}
	switch {
	case e.state == packCold && !found:
		c.packs.become(e.number, packAbsent)
		v.changed = append(v.changed, e.number)
		if needed {
			v.absent++
			c.rechecks.noteLoss(packEntry{at: location{pack: e.number}})
		}
	case e.state == packAbsent && found:
		c.packs.become(e.number, packCold)
		v.changed = append(v.changed, e.number)
		if needed {
			v.back++
		}
	}
}

// forgetObjects forgets the objects of the matching packs, which have a local file or are empty. If
// the place has them after all, a listing takes them in.
func (c *Tier) forgetObjects(matches func(tierEntry) bool) error {
	defer c.wake()
	remove := func(_ *object, list string) error { return os.Remove(list) }
	for _, e := range c.packs.matching(matches) {
		if err := c.forgetObject(e.number, matches, remove); err != nil {
			return err
		}
	}
	return nil
}

// forgetObject forgets the object of a pack that still matches, and has its list removed. A pack
// with a file is local again, and any other is gone.
func (c *Tier) forgetObject(number uint32, matches func(tierEntry) bool,
	remove func(o *object, list string) error) error {
	s, unlock := c.local.lock()
	defer unlock()
	e := c.packs.get(number)
	if !e.state.hasObject() || !matches(e) {
		return nil
	}
	err := remove(e.object, c.listPath(number, e.object))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if e.state == packUploaded {
		c.packs.become(number, packLocal)
	} else {
		c.packs.become(number, packGone)
	}
	return s.deleteRecords(number)
}
