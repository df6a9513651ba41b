// Delete this file and Settings.Closing when support for release 0.4 ends. Commits cannot have
// requirements until the upgrade from that release is finished. A write is "unguarded" then: it
// commits even if its bucket has changed or is gone, and repairs the consequences afterwards.

package buckets

import (
	"context"
	"errors"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/records"
)

// recheckFor is how long a write that ignores its bucket's new settings may still arrive. It counts
// from the change of kind, or from the end of the upgrade. Nothing enforces this limit.
const recheckFor = 3 * time.Hour

// settingsAreLeased reports whether every change of a bucket's record waits for the leases. Members
// of release 0.4 do not wait. A peer that has applied the end of the upgrade has all their changes.
func (s *Store) settingsAreLeased(ctx context.Context) bool {
	return consensus.MayRequire(ctx, s.o.State)
}

// repairIfUnguarded handles changes of the bucket's settings that raced with a write whose commit
// did not check them. It cancels an announced removal, tells the leader of a new kind or a new
// website, charges a new owner, and undoes the write if the bucket was removed.
func (c *change) repairIfUnguarded(ctx context.Context) error {
	if !c.unguarded {
		return nil
	}
	ctx = consensus.AsSideEffect(ctx)
	now, err := c.reload(ctx)
	if err == nil && now.Closing { // even an empty Change cancels the bucket's removal
		err = now.Change(ctx, func(*Settings) error { return nil })
	}
	// If the bucket's kind changed during this write, the leader may have missed the new version while
	// rewriting the bucket. Ask the leader to check all keys again.
	if err == nil && now.Kind != c.Kind {
		err = c.renewKindNote(ctx)
	}
	if err == nil && now.Account != c.Account {
		err = now.handOverClaims(ctx, c.s.o.Owner(now.Account))
	}
	switch {
	case errors.Is(err, ErrNoBucket):
		return errors.Join(err, c.sweep(ctx))
	case err == nil && now.Site.On && !c.Site.On:
		return records.Commit(ctx, c.s.o.State, c.note(siteNotes))
	}
	return err
}

// announceRemoval marks the bucket as closing, and then returns ErrNotEmpty if it has an object.
// Each writer looks for the mark after its commit, so either the removal sees the object, or the
// writer sees the mark.
func (b *Bucket) announceRemoval(ctx context.Context) error {
	err := b.Change(consensus.AsSideEffect(ctx), func(s *Settings) error {
		s.Closing = true
		return nil
	})
	if err != nil {
		return err
	}
	return b.checkEmpty(ctx)
}

// recheckKind looks for versions of the wrong kind, left by writes that raced with a change of kind
// and failed before repairIfUnguarded. It does so only within recheckFor of a change of the
// bucket's kind, and only if such races were still possible at that change.
func (b *Bucket) recheckKind(ctx context.Context) error {
	at, finished := capability.FinishedAt(ctx, b.s.o.State, capability.Finishing)
	if b.s.o.Now().Sub(b.Turned) >= recheckFor || finished && b.Turned.Sub(at) >= recheckFor {
		return nil
	}
	return b.checkVersions(ctx)
}

// requireReplacement makes the commit fail if the record of a replacement has changed. If commits
// cannot have requirements yet, it rewrites the record instead.
func (c *change) requireReplacement(ctx context.Context, r records.Record[Content]) {
	if consensus.MayRequire(ctx, c.s.o.State) {
		c.add(c.replacements().Require(r))
		return
	}
	c.add(c.replacements().Set(r))
}
