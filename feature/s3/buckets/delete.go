package buckets

import (
	"context"
	"errors"
	"slices"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// Deletion is a request to delete one version of an object permanently. If Version is empty, it
// deletes the object, or adds a delete marker if versioning was ever enabled. A missing key or
// version is not an error.
type Deletion struct {
	Key, Version string
	Condition    Condition

	Result  Object // the deleted version, or the new delete marker
	Refused error
}

// Delete applies deletions in order and fills in their results. On error, some may have applied.
func (b *Bucket) Delete(ctx context.Context, all ...*Deletion) error {
	for len(all) > 0 {
		n := 1 // n is the length of the next batch, in which no key may repeat
		for n < min(len(all), batch) &&
			!slices.ContainsFunc(all[:n], func(d *Deletion) bool { return d.Key == all[n].Key }) {
			n++
		}
		err := b.commit(authz.AsFrequent(ctx), nil, func(ctx context.Context, c *change) error {
			var done []*Deletion
			for _, d := range all[:n] {
				before := len(c.ops)
				if err := c.delete(ctx, d); err != nil {
					return err
				}
				if len(c.ops) > before {
					done = append(done, d)
				}
			}
			b.describeDeletions(ctx, done)
			return nil
		})
		if err != nil {
			return err
		}
		all = all[n:]
	}
	return nil
}

func (c *change) delete(ctx context.Context, d *Deletion) error {
	head, o, err := c.find(ctx, d.Key, d.Version)
	d.Result, d.Refused = o, nil
	switch {
	case errors.Is(err, ErrBadKey), errors.Is(err, ErrLongKey), errors.Is(err, ErrBadID):
		d.Refused = err
	case err == nil:
		d.Refused = d.Condition.check(o)
	case !errors.Is(err, ErrNoKey) && !errors.Is(err, ErrNoVersion):
		return err
	}
	switch {
	case d.Refused != nil:
	case d.Version == "" && c.Versioning != "":
		d.Result, err = c.push(ctx, head, Object{Key: d.Key})
		return err
	case o.Lock.Held():
		d.Refused = ErrLocked
	case o.revision != 0:
		return c.remove(ctx, head, o)
	}
	return nil
}

// remove deletes a version permanently. If it is the latest, the previous version becomes the head.
func (c *change) remove(ctx context.Context, head, o Object) error {
	if err := c.discard(ctx, o); err != nil {
		return err
	}
	if !o.Latest {
		if o.ID == "" {
			head.NullStamp = 0
		}
		c.setHead(head, head.revision)
		return nil
	}
	for before, err := range c.versionsBefore(ctx, o.Key, o.Stamp) {
		if err != nil {
			return err
		}
		before.NullStamp = head.NullStamp
		if before.ID == "" {
			before.NullStamp = 0
		}
		c.add(pinset.DelValueOp(before.storeKey))
		c.setHead(before, head.revision)
		c.scheduleRewrite(before)
		return nil
	}
	return c.deleteHead(ctx, head)
}
