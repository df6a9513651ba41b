package packs

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// A proxy can fake any damage, and an operator can restore an object. This file therefore asks for
// damaged blocks and absent packs again. Real losses may last for months, so an old loss costs one
// request a minute, which replaces that of the probe.

const (
	// A new damaged block is tried in the next newTries rechecks, if it is among the first maxNew.
	newTries, maxNew = 3, 1 << 16
	// thoroughEvery is the number of rechecks after which each kind of loss is tried, and the probe
	// runs too.
	thoroughEvery = 60
	// recheckBatch bounds the damaged blocks among which a recheck looks for one with an object.
	recheckBatch = 256
	// recheckers is the number of concurrent requests for damaged blocks.
	recheckers = 8
)

// recheckResult is the result of asking for a lost copy. That of several copies is the highest.
type recheckResult uint8

const (
	notAsked  recheckResult = iota // it is not lost any more, or has no object
	stillLost                      // the place has answered as before
	returned
)

// rechecks has the losses that are tried first.
type rechecks struct {
	mu sync.Mutex // guards the next two fields; no other lock is taken under it
	// tries has the remaining tries of the new damaged blocks, by hash.
	tries map[string]int
	// latest is the latest loss. Without a hash it stands for an absent pack.
	latest packEntry

	// answered says that the place has answered the last recheck, and no read has failed since.
	answered atomic.Bool

	// Only the loop uses these.
	count int
	after multihash.Multihash // the old damaged block that was tried last
}

// noteLoss records a damaged block, or an absent pack if f has no hash.
func (r *rechecks) noteLoss(f packEntry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest = packEntry{slices.Clone(f.hash), f.at}
	if r.tries == nil {
		r.tries = make(map[string]int)
	}
	if f.hash != nil && len(r.tries) < maxNew {
		r.tries[string(f.hash)] = newTries
	}
}

// take returns the new damaged blocks, and the latest loss. It uses up one try.
func (r *rechecks) take() (damaged []packEntry, latest packEntry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.tries, func(_ string, left int) bool { return left == 0 })
	for hash := range r.tries {
		damaged = append(damaged, packEntry{hash: multihash.Multihash(hash)})
		r.tries[hash]--
	}
	return damaged, r.latest
}

// recheckLater has the next rechecks ask for a damaged block first.
func (c *Tier) recheckLater(f packEntry) { c.rechecks.noteLoss(f) }

// mayReturn reports whether the damage of a block is too new to be believed. c may be nil.
func (c *Tier) mayReturn(hash multihash.Multihash) bool {
	if c == nil {
		return false
	}
	c.rechecks.mu.Lock()
	defer c.rechecks.mu.Unlock()
	_, isNew := c.rechecks.tries[string(hash)]
	return isNew
}

func (c *Tier) serveRechecks(ctx context.Context) {
	ctx, loop := loops.Start(ctx, "ask for lost cold blocks", loops.Long)
	defer loop.Stop()
	for loop.Sleep(ctx, c.probeEvery(), c.recovered.Next()) {
		if err := c.recheck(ctx); err != nil { // the probe reports an outage
			c.logger.Debug("cannot ask for lost cold blocks; retrying", "error", err)
		}
	}
}

// recheck asks for some lost copies, and for all if one has returned. Only one goroutine calls it.
func (c *Tier) recheck(ctx context.Context) error {
	if err := c.settle(); err != nil || !c.currentHealth().trusted() {
		c.rechecks.answered.Store(false)
		return err
	}
	c.rechecks.count++
	thorough := c.rechecks.count%thoroughEvery == 0
	result, err := c.recheckSome(ctx, thorough)
	c.rechecks.answered.Store(result == stillLost && err == nil && !thorough)
	if result != returned {
		return err
	}
	if c.sum().absent > 0 {
		c.listSoon()
	}
	c.returns.Add(1)
	return c.recheckAllBlocks(ctx)
}

// recheckSome asks for the new damaged blocks, or else for one older loss.
func (c *Tier) recheckSome(ctx context.Context,
	thorough bool) (result recheckResult, failures error) {
	damaged, latest := c.rechecks.take()
	for _, ask := range []func() (recheckResult, error){
		func() (recheckResult, error) { return c.recheckBlocks(ctx, damaged) },
		func() (recheckResult, error) {
			if latest.hash == nil {
				return c.recheckPack(ctx, latest.at.pack)
			}
			return c.local.rescueBlock(ctx, latest.hash)
		},
		func() (recheckResult, error) { return c.recheckNextBlock(ctx) },
		func() (recheckResult, error) {
			absent := c.packs.numbersIn(packAbsent)
			if len(absent) == 0 {
				return notAsked, nil
			}
			return c.recheckPack(ctx, absent[rand.N(len(absent))])
		},
	} {
		got, err := ask()
		result, failures = max(result, got), errors.Join(failures, err)
		if !thorough && (result != notAsked || err != nil) {
			break
		}
	}
	return result, failures
}

// recheckNextBlock gives the next damaged block its turn.
func (c *Tier) recheckNextBlock(ctx context.Context) (recheckResult, error) {
	damaged, next, err := c.local.damagedCopies(c.rechecks.after, recheckBatch)
	if err == nil && len(damaged) == 0 && next == nil && c.rechecks.after != nil {
		damaged, next, err = c.local.damagedCopies(nil, recheckBatch)
	}
	if err != nil || len(damaged) == 0 {
		c.rechecks.after = next
		return notAsked, err
	}
	c.rechecks.after = damaged[0].hash
	return c.local.rescueBlock(ctx, damaged[0].hash)
}

// recheckAllBlocks asks for all damaged blocks. It syncs the index, or a power cut would bring back
// the marks of those that have returned, here or just before.
func (c *Tier) recheckAllBlocks(ctx context.Context) error {
	damaged, _, err := c.local.damagedCopies(nil, math.MaxInt)
	if err != nil {
		return err
	}
	result, err := c.recheckBlocks(ctx, damaged)
	if result == returned {
		c.returns.Add(1)
	}
	return errors.Join(err, c.local.syncIndex())
}

// recheckBlocks asks for some damaged blocks.
func (c *Tier) recheckBlocks(ctx context.Context, damaged []packEntry) (recheckResult, error) {
	var results [recheckers]recheckResult
	var workers errgroup.Group
	share := (len(damaged) + recheckers - 1) / recheckers
	for i := 0; i*share < len(damaged); i++ {
		some := damaged[i*share : min((i+1)*share, len(damaged))]
		workers.Go(func() error {
			return eachObject(ctx, some, func(f packEntry) error {
				got, err := c.local.rescueBlock(ctx, f.hash)
				results[i] = max(results[i], got)
				return err
			})
		})
	}
	err := workers.Wait()
	return slices.Max(results[:]), err
}

// recheckPack asks for the object of an absent pack. Only a listing changes the pack's state.
func (c *Tier) recheckPack(ctx context.Context, number uint32) (recheckResult, error) {
	e := c.packs.get(number)
	if e.state != packAbsent || e.live <= 0 {
		return notAsked, nil
	}
	if exists, err := c.exists(ctx, e.object); !exists {
		return stillLost, err
	}
	return returned, nil
}

// exists reports whether the place has an object in its right size.
func (c *Tier) exists(ctx context.Context, o *object) (bool, error) {
	file, err := c.store.Stat(ctx, o.name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && file.Size == o.size, err
}

// probeSoon has the place probed, even if it has just answered a recheck.
func (c *Tier) probeSoon() {
	c.rechecks.answered.Store(false)
	syncs.Notify(c.probeNow)
}

// isProbeNeeded reports whether a probe may find out more than the last recheck.
func (c *Tier) isProbeNeeded() bool {
	h := c.currentHealth()
	return !c.rechecks.answered.Load() || !h.trusted() || h.failedProbes > 0 || h.listingDue
}
