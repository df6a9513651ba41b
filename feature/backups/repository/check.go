package repository

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/human"
)

// parallelChecks is the number of packs that a check has in memory.
const parallelChecks = 3

// Check has the options of a verification of the backups.
type Check struct {
	// Share limits the check to the latest snapshot, and to this share of its packs on average. The
	// check continues at From. 0: it reads everything.
	Share float64
	From  CheckCursor
	// RecordDamage writes the damage into the destination, so that the next backup replaces those
	// blocks.
	RecordDamage bool
	// Expected is the ID of the latest snapshot that the caller knows; empty: none.
	Expected string
	Rate     uint64 // bytes a second; 0: no limit
}

// CheckCursor is the position at which the next partial check continues.
type CheckCursor struct {
	LastPack string `json:"checked,omitempty"`
	// Surplus is the fraction of a pack that checks have read beyond their shares, because they read
	// whole packs.
	Surplus float64 `json:"check_surplus,omitempty"`
}

type checkRun struct {
	*Repository
	Check
	hooks   JobHooks
	limiter byteLimiter
	notes   map[string][]string // see listNotes

	mu     sync.Mutex
	result CheckResult
}

// Check reads snapshots and their packs. It reports each damaged or missing file, and the content
// that is lost with it.
func (repo *Repository) Check(ctx context.Context, how Check,
	w JobHooks) (_ CheckResult, next CheckCursor, err error) {
	c := &checkRun{Repository: repo, Check: how, hooks: w, limiter: newByteLimiter(how.Rate)}
	c.result.At = repo.o.Now().UTC()
	w.Step("checking the snapshots")
	all, err := repo.Snapshots(ctx)
	if err == nil {
		c.notes, err = repo.listNotes(ctx)
	}
	if err != nil {
		return c.result, how.From, err
	}
	if how.Expected != "" && !hasSnapshot(all, how.Expected) {
		c.result.Lost++
		c.report(Problem{File: snapshotFile(how.Expected), Snapshot: how.Expected,
			Reason: describeLoss(fs.ErrNotExist)})
	}
	if how.Share > 0 {
		all = all[max(0, len(all)-1):]
	}
	needed := make(map[string]bool)
	readable, err := c.checkSnapshots(ctx, all, needed)
	if err == nil {
		err = repo.sync(ctx, needed)
	}
	if err != nil {
		return c.result, how.From, err
	}
	w.Step("checking the packs")
	names := slices.Sorted(maps.Keys(needed))
	chosen, next := how.choose(names)
	if err := c.checkPacks(ctx, chosen); err != nil {
		return c.result, how.From, err
	}
	c.result.Snapshots, c.result.Packs = len(all), len(chosen)
	if damaged := repo.reportPacks(names, c.report); damaged {
		err = c.reportLostRoots(ctx, readable)
	}
	if err == nil {
		err = c.countIncomplete(ctx, all)
	}
	return c.result, next, err
}

// countIncomplete counts the snapshots that are not complete, and reports the latest if it is among
// them.
func (c *checkRun) countIncomplete(ctx context.Context, all []Snapshot) error {
	if err := c.Assess(ctx, all); err != nil {
		return err
	}
	for i, s := range all {
		if s.Error == "" && s.Authentication != api.Authentic && !c.isTampered(s) {
			c.result.Unauthenticated++
		}
		if s.Complete {
			continue
		}
		c.result.Incomplete++
		c.result.LatestIncomplete = i == len(all)-1
		if c.result.LatestIncomplete && c.Share == 0 {
			c.hooks.Report(Problem{File: snapshotFile(s.ID), Snapshot: s.ID,
				Reason: "the latest snapshot is " + human.Snapshot(api.Snapshot(s.Summary))})
		}
	}
	return nil
}

// choose selects the packs that this check reads from the sorted names. Partial checks go from new
// packs to old ones. In the other direction, a new pack in each backup would keep them from ever
// returning to the old ones.
func (c Check) choose(names []string) (chosen []string, next CheckCursor) {
	if c.Share == 0 {
		return names, CheckCursor{}
	}
	due := min(c.Share, 1)*float64(len(names)) - c.From.Surplus
	if due <= 0 {
		return nil, CheckCursor{LastPack: c.From.LastPack, Surplus: -due}
	}
	count := math.Ceil(due)
	at, _ := slices.BinarySearch(names, c.From.LastPack)
	chosen = slices.Concat(names[at:], names[:at])[len(names)-int(count):]
	return chosen, CheckCursor{LastPack: chosen[0], Surplus: count - due}
}

// report passes a problem on, and counts it.
func (c *checkRun) report(p Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.Cid == "" {
		c.result.Damaged++
	}
	c.hooks.Report(p)
}

// checkSnapshots checks the parts of snapshots, and adds their packs to needed. It returns the
// readable snapshots.
func (c *checkRun) checkSnapshots(ctx context.Context, all []Snapshot,
	needed map[string]bool) (intact []Snapshot, err error) {
	for _, s := range all {
		file, err := snapshotFile(s.ID), errDamaged
		if s.Error == "" {
			file, err = c.checkParts(ctx, s, needed)
		}
		switch {
		case s.Archived > 0, errors.Is(err, folder.ErrArchived): // countIncomplete counts it
		case err != nil && !isLost(err):
			return nil, err
		case c.isTampered(s):
			c.result.Lost++
			c.report(Problem{File: snapshotFile(s.ID), Snapshot: s.ID,
				Reason: human.Authentication(s.Authentication)})
		case err != nil:
			c.result.Lost++
			c.report(Problem{File: file, Snapshot: s.ID, Reason: describeLoss(err)})
			c.record(ctx, s.ID, false, []uint32{wholePack})
		default:
			intact = append(intact, s)
			c.record(ctx, s.ID, false, nil)
		}
	}
	return intact, nil
}

// record remembers the damage of a pack or snapshot, and updates its damage note after a change.
func (c *checkRun) record(ctx context.Context, name string, changed bool, offsets []uint32) {
	switch noted := len(c.notes[name]) > 0; {
	case !c.RecordDamage:
		c.setUnrecorded(name, len(offsets) > 0)
	case changed || noted != (len(offsets) > 0):
		if err := c.replaceNotes(ctx, name, c.notes[name], offsets); err != nil {
			c.o.Logger.Warn("cannot update a note of damage in the backups", "error", err)
		}
	default:
		c.setUnrecorded(name, false)
	}
}

// checkParts returns the first part of a snapshot that it cannot read.
func (c *checkRun) checkParts(ctx context.Context, s Snapshot,
	needed map[string]bool) (file string, err error) {
	used, err := c.usageOf(ctx, s)
	if err != nil {
		return partFile(s.ID, packsPart), err
	}
	used.addTo(needed)
	for _, name := range []string{rootsPart, statePart} {
		part, err := c.download(ctx, s, name)
		if err != nil {
			return partFile(s.ID, name), err
		}
		part.Close()
	}
	return "", nil
}

// describeLoss describes an error for which isLost is true.
func describeLoss(err error) string {
	if errors.Is(err, fs.ErrNotExist) {
		return "it is missing"
	}
	if errors.Is(err, errDamaged) {
		return errDamaged.Error()
	}
	return err.Error()
}

// checkPacks reads packs, and tells the catalog about their damage.
func (c *checkRun) checkPacks(ctx context.Context, names []string) error {
	g, ctx := errgroup.WithContext(ctx)
	buffers := make(chan []byte, parallelChecks)
	for range parallelChecks {
		buffers <- nil
	}
	for _, name := range names {
		buffer := <-buffers
		if ctx.Err() != nil {
			break
		}
		g.Go(func() (err error) {
			defer func() { buffers <- buffer }()
			buffer, err = c.checkPack(ctx, name, buffer)
			return err
		})
	}
	g.Go(ctx.Err)
	return g.Wait()
}

// checkPack reads one pack into a buffer, which it returns.
func (c *checkRun) checkPack(ctx context.Context, name string, buffer []byte) ([]byte, error) {
	id := idOf(name)
	data, found, err := c.verify(ctx, name, buffer, c.report)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.catalog.markMissing(id)
		return buffer, nil
	case errors.Is(err, folder.ErrArchived) && c.catalog.packs[id].archived:
		return buffer, nil // countIncomplete counts it
	case errors.Is(err, folder.ErrArchived): // listings do not show this archive tier
		c.catalog.setDamage(id, nil)
		c.record(ctx, name, false, []uint32{wholePack})
		return buffer, nil
	case isLost(err):
		found = []uint32{wholePack}
	case err != nil:
		return buffer, err
	}
	c.record(ctx, name, !slices.Equal(c.catalog.setDamage(id, found), found), found)
	c.hooks.CountBytes(len(data), 0)
	return data, c.limiter.wait(ctx, len(data))
}

// reportLostRoots reports the roots with missing blocks because of damage, each with its latest
// snapshot.
func (c *checkRun) reportLostRoots(ctx context.Context, all []Snapshot) error {
	c.hooks.Step("finding the affected content")
	walk := c.catalog.newAuditWalk()
	seen := make(map[Root]bool)
	for _, s := range slices.Backward(all) {
		roots, err := c.download(ctx, s, rootsPart)
		if err != nil {
			return err
		}
		err = roots.eachRoot(func(r Root) error {
			causes, err := walk.lossCauses(ctx, r)
			if !c.catalog.isDamage(s, causes) || seen[r] {
				return err
			}
			seen[r] = true
			c.result.Lost++
			c.catalog.reportRoot(s, r, causes, c.report)
			return nil
		})
		roots.Close()
		if err != nil {
			return err
		}
	}
	return nil
}
