// This file can be deleted with support for release 0.4, together with Settings.Closing. Commits
// cannot have requirements until the upgrade from that release is finished. A write is "unguarded"
// then: it commits whatever has happened to its bucket, and repairs the consequences afterwards.

package buckets

import (
	"context"
	"errors"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/records"
)

// recheckFor bounds how late an unguarded write is expected: after a change of its bucket's kind,
// and after the finish of the upgrade.
const recheckFor = 3 * time.Hour

// repairIfUnguarded compares the settings with those that a committed change was decided on. It
// cancels an announced removal, tells the leader of a new kind or a new website, and undoes the
// write in a removed bucket.
func (c *change) repairIfUnguarded(ctx context.Context) error {
	if !c.unguarded {
		return nil
	}
	ctx = consensus.AsSideEffect(ctx)
	now, err := c.reload(ctx)
	if err == nil && now.Closing { // any change of the settings cancels the removal
		err = now.Change(ctx, func(*Settings) error { return nil })
	}
	if err == nil && now.Kind != c.Kind { // the leader may have passed the changed records already
		err = c.renewKindNote(ctx)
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
// Each writer looks for the mark after its commit, so at least one of the two sees the other.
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

// recheckKind finds the versions of unguarded writers that have failed before their repair. It does
// nothing unless the bucket has lately changed its kind while such writers could exist.
func (b *Bucket) recheckKind(ctx context.Context) error {
	at, finished := capability.FinishedAt(ctx, b.s.o.State, capability.Finishing)
	if b.s.o.Now().Sub(b.Turned) >= recheckFor || finished && b.Turned.Sub(at) >= recheckFor {
		return nil
	}
	return b.checkVersions(ctx)
}

// requireReplacement makes the commit fail if the record of a replacement has changed. The fallback
// rewrites that record.
func (c *change) requireReplacement(ctx context.Context, r records.Record[Content]) {
	if consensus.MayRequire(ctx, c.s.o.State) {
		c.add(c.replacements().Require(r))
		return
	}
	c.add(c.replacements().Set(r))
}
