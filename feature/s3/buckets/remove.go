package buckets

import (
	"context"
	"errors"
	"fmt"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Remove deletes an empty bucket with its unfinished uploads, and takes its website down.
//
// The removal requires that the bucket has no object, and each write requires the bucket's record.
// If they race, the later commit fails.
func (b *Bucket) Remove(ctx context.Context) error {
	authz.Describe(ctx, "remove the bucket %s", b.Name)
	for {
		ops, err := b.requireEmpty(ctx)
		if err != nil {
			return err
		}
		if err := b.takeDown(ctx); err != nil {
			return err
		}
		resetCopies, err := b.s.o.Pins.Policy.SetOwnCopies(ctx, b.claimant(), replication.Copies{})
		if err != nil {
			return err
		}
		ops = append(append(ops, resetCopies...), b.s.buckets.Delete(b.record()))
		err = records.Commit(ctx, b.s.o.State, ops...)
		if err == nil {
			return b.sweep(ctx)
		}
		if !errors.Is(err, consensus.ErrConflict) {
			return err
		}
	}
}

// requireEmpty returns ErrNotEmpty if the bucket has an object. Otherwise it returns operations
// that make a commit fail if an object is added meanwhile. It also refreshes b.Settings.
func (b *Bucket) requireEmpty(ctx context.Context) ([]pinset.Op, error) {
	now, err := b.reload(ctx)
	if err != nil {
		return nil, err
	}
	b.Settings, b.revision = now.Settings, now.revision
	return b.requireNoObject(ctx)
}

// requireNoObject is requireEmpty without the refresh.
func (b *Bucket) requireNoObject(ctx context.Context) ([]pinset.Op, error) {
	// Refuse a bucket with objects now, so that listing its leftover links reads few records.
	if err := b.checkEmpty(ctx); err != nil {
		return nil, err
	}
	// An empty bucket may still have links of deleted long keys. A new key behind such a link changes
	// the link's revision, which fails the commit.
	links, err := b.s.o.State.Values(consensus.WithStale(ctx), b.keyPrefix("o/"))
	if err != nil {
		return nil, err
	}
	// Check again, because an object may have been added before the links were listed.
	if err := b.checkEmpty(ctx); err != nil {
		return nil, err
	}
	return []pinset.Op{pinset.RequirePrefixOp(b.keyPrefix("o/"), links)}, nil
}

// checkEmpty returns ErrNotEmpty if the bucket has a version of an object, or a delete marker.
func (b *Bucket) checkEmpty(ctx context.Context) error {
	for _, err := range b.heads(ctx, "") {
		if err != nil {
			return err
		}
		return fmt.Errorf("%s: %w", b.Name, ErrNotEmpty)
	}
	return nil
}

// sweep deletes the records of a removed bucket in batches, and releases their content.
func (b *Bucket) sweep(ctx context.Context) error {
	all := records.NewTable[Content](b.s.o.State, "")
	for from := b.keyPrefix(""); ; {
		var page []pinset.Value
		err := b.transact(ctx, nil, func(ctx context.Context, c *change) (err error) {
			page, err = b.s.o.State.ValuesBetween(ctx, from, b.keyPrefix(endOfPrefix), batch)
			if err != nil {
				return err
			}
			found, err := all.Read(page)
			if err != nil {
				return err
			}
			c.endsParts = len(found) > 0
			for _, r := range found {
				c.release(r.Value)
				c.add(pinset.DelValueOp(r.ID).IfRevision(r.Revision))
			}
			return nil
		})
		if err != nil || len(page) < batch {
			return err
		}
		from = page[len(page)-1].Key + nextKey
	}
}
