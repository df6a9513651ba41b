package denylist

import (
	"context"
	"fmt"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// settle is the delay between committing a rule and purging. By then the other peers no longer
	// serve the content, so the CDN cannot fetch it again.
	settle = time.Second
	// purgeBatch is the number of rules in one purge.
	purgeBatch = 100
)

// Purging returns the duty that purges the CDN of new rules. A purge is marked done only after the
// CDN's response, so a new leader may repeat the last one.
func (d *Denylist) Purging() duty.Duty {
	return duty.Duty{Name: "purge the CDN of denied content", Every: 100 * time.Millisecond,
		Space: space.Deny, Do: d.purge}
}

// purge purges one batch of rules.
func (d *Denylist) purge(ctx context.Context) (more bool, err error) {
	open, err := d.pendingPurges.Readable(consensus.WithStale(ctx), func(u records.Unreadable) {
		d.o.Logger.Error("a purge is unreadable; the CDN may still serve denied content", "error", u.Err)
	})
	if err != nil || len(open) == 0 {
		return false, err
	}
	batch := open[:min(len(open), purgeBatch)]
	if d.o.Purge != nil {
		rules := make([]wire.DenyRule, len(batch))
		for i, r := range batch {
			rules[i] = r.Value
		}
		if !syncs.Sleep(ctx, settle) {
			return true, ctx.Err()
		}
		if err := d.o.Purge(ctx, rules); err != nil {
			return true, fmt.Errorf("the CDN may still serve denied content: %w", err)
		}
		d.o.Logger.Info("purged the CDN of denied content", "rules", len(rules))
	}
	return len(open) > len(batch), d.purged(ctx, batch)
}

// purged marks purges as done, unless the rule has changed meanwhile.
func (d *Denylist) purged(ctx context.Context, batch []records.Record[wire.DenyRule]) error {
	ops := make([]pinset.Op, len(batch))
	for i, r := range batch {
		ops[i] = d.pendingPurges.Delete(r)
	}
	if _, err := d.o.State.Commit(ctx, ops...); err != nil { // a changed rule is purged again
		return fmt.Errorf("mark purges as done: %w", err)
	}
	return nil
}
