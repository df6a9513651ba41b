package packs

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

func (c *Tier) currentHealth() placeHealth {
	c.healthMu.RLock()
	defer c.healthMu.RUnlock()
	return c.health
}

// setHealth changes the health. A change of its state goes through changePlace.
func (c *Tier) setHealth(change func(*placeHealth)) {
	c.healthMu.Lock()
	change(&c.health)
	if !c.health.fails() {
		c.health.failingSince = time.Time{}
	} else if c.health.failingSince.IsZero() {
		c.health.failingSince = time.Now()
	}
	c.healthMu.Unlock()
	c.changed.Wake()
}

// noteFailure records the result of a task, and logs the first of its failures.
func (c *Tier) noteFailure(ctx context.Context, task coldTask, err error) {
	was := c.currentHealth().failures[task]
	if ctx.Err() != nil || err == nil && was == nil {
		return
	}
	c.setHealth(func(h *placeHealth) { h.failures[task] = err })
	if was == nil {
		c.logger.Warn("work on the cold packs has failed; retrying", "error", err)
	}
}

// ColdStatus describes the cold packs of a store.
type ColdStatus struct {
	Store, Place string
	Packs        int   // objects in the place
	Bytes, Live  int64 // their size, and that of the blocks that the index has in them
	Waiting      int64 // bytes of full packs that are not uploaded yet
	Retired      int64 // bytes of empty packs that wait for their deletion

	AbsentPacks, ArchivedPacks int
	Listed                     time.Time // zero: not since the start
	// Doubt is the reason why cold blocks do not count as copies, or nil.
	Doubt error
	// Failure is the reason why uploads, rounds or the deletion of local files fail or wait, or nil.
	Failure error
	// Expires says that the bucket will delete objects, and OtherDisk that another disk uses the
	// store.
	Expires, OtherDisk bool
	// Suspect says that damage was found in the store, and Tier.Verify has not passed since.
	Suspect bool
	// Returns counts the events since the start at which lost blocks have come back from the place.
	Returns int64

	Round uint64 // the completed rounds, across restarts
	// Revivals counts the events since the start that call for a collection: removed blocks may have
	// come back, or packs are absent.
	Revivals         int64
	Reads, CacheHits int64 // of cold blocks, since the start
}

// Status returns the status of the cold packs, which is zero without a place. It sends no request.
func (c *Tier) Status() ColdStatus {
	if c == nil {
		return ColdStatus{}
	}
	t, h, rounds := c.sum(), c.currentHealth(), c.store.Rounds()
	status := ColdStatus{Store: c.store.ID(), Place: fmt.Sprint(c.opts.Place), Packs: int(t.packs),
		Bytes: t.bytes, Live: t.live, Waiting: c.waitingBytes(), Retired: t.retired,
		AbsentPacks: int(t.absent), ArchivedPacks: h.archived, Listed: h.listed, Doubt: h.doubt,
		Failure: cmp.Or(cmp.Or(h.failures[:]...), h.probeFailure), Expires: c.store.Expires(),
		OtherDisk: rounds.OtherDisk, Round: rounds.Count, Revivals: c.revivals.Load(),
		Reads: c.reads.Load(), CacheHits: c.cacheHits.Load(),
		Suspect: c.Suspect(), Returns: c.returns.Load()}
	if status.Expires {
		status.Failure = cmp.Or(status.Failure, errExpires)
	}
	return status
}

// PlaceFails reports whether the place cannot be read, or takes no packs. If the failure is
// lasting, all peers that share its cause have probed their places since it began.
func (c *Tier) PlaceFails() (fails, lasting bool) {
	if c == nil {
		return false, false
	}
	h := c.currentHealth()
	return h.fails(), h.fails() && time.Since(h.failingSince) >= c.probeEvery()
}
