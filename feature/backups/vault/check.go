package vault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/peer/ipfs/dags"
)

// parallelChecks is the number of packs that a check has in memory.
const parallelChecks = 3

// Check describes a check.
type Check struct {
	// Share limits the check to the latest snapshot, and to reading this share of its packs, or one
	// at least. They follow the pack After. 0: the check reads everything.
	Share float64
	After string
	// Note writes the damage into the destination, so that the next backup replaces those blocks.
	Note bool
	Rate uint64 // bytes a second; 0: no limit
}

// checking is a running check.
type checking struct {
	*Vault
	Check
	work Work
	pace pace

	mu     sync.Mutex
	result Checked
}

// Check reads snapshots and their packs. It reports each damaged or missing file, and the content
// that is lost with it. last is the last pack that it has read.
func (v *Vault) Check(ctx context.Context, how Check,
	w Work) (_ Checked, last string, err error) {
	c := &checking{Vault: v, Check: how, work: w, pace: newPace(how.Rate)}
	c.result.At = v.o.Now().UTC()
	w.Step("checking the snapshots")
	all, err := v.Snapshots(ctx)
	if err != nil {
		return c.result, "", err
	}
	if how.Share > 0 {
		all = all[max(0, len(all)-1):]
	}
	needed := make(map[string]bool)
	readable, err := c.snapshots(ctx, all, needed)
	if err == nil {
		err = v.sync(ctx, needed)
	}
	if err != nil {
		return c.result, "", err
	}
	w.Step("checking the packs")
	names := slices.Sorted(maps.Keys(needed))
	chosen := how.choose(names)
	if err := c.packs(ctx, chosen); err != nil {
		return c.result, "", err
	}
	if len(chosen) > 0 {
		last = chosen[len(chosen)-1]
	}
	c.result.Snapshots, c.result.Packs = len(all), len(chosen)
	if harmed := v.reportPacks(names, c.report); harmed {
		err = c.lostContent(ctx, readable)
	}
	return c.result, last, err
}

// choose returns the packs to read, of sorted ones.
func (c Check) choose(names []string) []string {
	if c.Share == 0 {
		return names
	}
	next, found := slices.BinarySearch(names, c.After)
	if found {
		next++
	}
	n := min(len(names), int(math.Ceil(c.Share*float64(len(names)))))
	return slices.Concat(names[next:], names[:next])[:n]
}

// report passes a problem on, and counts it.
func (c *checking) report(p Problem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.Cid == "" {
		c.result.Damaged++
	}
	c.work.Report(p)
}

// snapshots checks the parts of snapshots, and adds their packs to needed. It returns the intact
// snapshots.
func (c *checking) snapshots(ctx context.Context, all []Snapshot,
	needed map[string]bool) (intact []Snapshot, err error) {
	for _, s := range all {
		file, err := snapshotFile(s.ID), errDamaged
		if s.Error == "" {
			file, err = c.parts(ctx, s, needed)
		}
		switch {
		case err == nil:
			intact = append(intact, s)
		case isLost(err):
			c.result.Lost++
			c.report(Problem{File: file, Snapshot: s.ID, Reason: lossOf(err)})
		default:
			return nil, err
		}
	}
	return intact, nil
}

// parts returns the first part of a snapshot that it cannot read.
func (c *checking) parts(ctx context.Context, s Snapshot,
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

// lossOf describes an error for which isLost is true.
func lossOf(err error) string {
	if errors.Is(err, fs.ErrNotExist) {
		return "it is missing"
	}
	if errors.Is(err, errDamaged) {
		return errDamaged.Error()
	}
	return err.Error()
}

// packs reads packs, and tells the catalog about their damage.
func (c *checking) packs(ctx context.Context, names []string) error {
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
			switch buffer, err = c.readFile(ctx, packFile(name), buffer); {
			case errors.Is(err, fs.ErrNotExist):
				c.catalog.markMissing(idOf(name))
				return nil
			case isLost(err):
				return c.distrust(ctx, name)
			case err != nil:
				return err
			}
			c.work.Moved(len(buffer), 0)
			return errors.Join(c.verify(ctx, name, buffer), c.pace.wait(ctx, len(buffer)))
		})
	}
	g.Go(ctx.Err)
	return g.Wait()
}

// verify compares a pack with its list.
func (c *checking) verify(ctx context.Context, name string, data []byte) error {
	l, err := c.readList(ctx, name)
	if isLost(err) {
		c.report(Problem{File: listFile(name), Reason: lossOf(err)})
		return c.verifyAlone(ctx, name, data)
	}
	if err != nil {
		return err
	}
	var found []uint32
	noted := c.catalog.packs[idOf(name)].damaged
	for _, e := range l.entries {
		end := int(e.offset) + int(e.length)
		if end <= len(data) && !noted[e.offset] && !dags.Matches(e.cid, data[e.offset:end]) {
			found = append(found, e.offset)
		}
	}
	return c.found(ctx, name, found)
}

// verifyAlone checks a pack without a list. If its intact blocks do not fill it, none is trusted.
func (c *checking) verifyAlone(ctx context.Context, name string, data []byte) error {
	again := newPack(nil)
	for _, e := range scanPack(data).entries {
		again.add(e.cid, data[e.offset:e.offset+e.length], nil)
	}
	if len(again.data) == len(data) {
		return nil
	}
	return c.distrust(ctx, name)
}

// distrust notes that any block of a pack may be damaged.
func (c *checking) distrust(ctx context.Context, name string) error {
	if c.catalog.packs[idOf(name)].damaged[wholePack] {
		return nil
	}
	return c.found(ctx, name, []uint32{wholePack})
}

// found notes the offsets of damaged blocks in a pack.
func (c *checking) found(ctx context.Context, name string, offsets []uint32) error {
	for _, offset := range offsets {
		c.catalog.markDamaged(place{pack: idOf(name), offset: offset})
	}
	if len(offsets) == 0 || !c.Note {
		return nil
	}
	note, _ := json.Marshal(offsets) // numbers never fail
	return c.put(ctx, c.work, fmt.Sprintf("%s/%s.%s.json", damagedDir, name, newName(c.o.Now())), note)
}

// lostContent reports the roots that lack blocks because of damage, each with its latest snapshot.
func (c *checking) lostContent(ctx context.Context, all []Snapshot) error {
	c.work.Step("finding the affected content")
	walk := c.catalog.newSurvey()
	seen := make(map[Root]bool)
	for _, s := range slices.Backward(all) {
		roots, err := c.download(ctx, s, rootsPart)
		if err != nil {
			return err
		}
		err = roots.eachRoot(func(r Root) error {
			causes, err := walk.causes(ctx, r)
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
