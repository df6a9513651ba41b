package buckets

import (
	"context"
	"fmt"
	"maps"

	"github.com/underlay/underlay/consensus/pinset"
)

// Condition returns an error if a version must not be replaced or deleted. nil allows everything.
type Condition func(Object) error

func (c Condition) check(o Object) error {
	if c == nil {
		return nil
	}
	return c(o)
}

// Put stores content as the latest version of o.Key, if the condition holds for the current one.
// The metadata import=car also imports the content as a CAR file.
func (b *Bucket) Put(ctx context.Context, o Object, from Source, when Condition) (Object, error) {
	key, err := b.keyForNew(ctx, o)
	if err != nil {
		return o, err
	}
	return b.put(ctx, o, from, key, when, func(context.Context, *change) error { return nil })
}

// put is like Put, but takes the encryption key, and further changes for the same commit.
func (b *Bucket) put(ctx context.Context, o Object, from Source, key contentKey, when Condition,
	also func(context.Context, *change) error) (stored Object, err error) {
	if err := b.precheck(ctx, o.Key, when); err != nil {
		return o, err
	}
	overwrite := overwriteCheck{o: &o}
	store := overwrite.after(b.storeStep(from, key, &o.Content, o.isCAR()), b)
	err = b.commit(b.auditObject(ctx, "put", o.Key), store, func(ctx context.Context, c *change) error {
		if err := c.checkNotExposed(o.Content); err != nil {
			return err
		}
		if err := also(ctx, c); err != nil {
			return err
		}
		head, err := b.headIf(ctx, o.Key, when)
		if err != nil {
			return err
		}
		if b.KeepsObjects {
			if err := overwrite.check(ctx, c.Bucket, head); err != nil {
				return err
			}
		}
		stored, err = c.push(ctx, head, withoutEchoedCID(o, head))
		return err
	})
	return stored, err
}

// headIf returns the latest version of a key, and the error of a condition on it.
func (b *Bucket) headIf(ctx context.Context, key string, when Condition) (Object, error) {
	head, err := b.head(ctx, key)
	if err != nil {
		return Object{}, err
	}
	return head, when.check(head)
}

// precheck refuses a write with a bad key or a failed condition before the client sends the
// content.
func (b *Bucket) precheck(ctx context.Context, key string, when Condition) error {
	if err := checkKey(key); err != nil || when == nil {
		return err
	}
	_, refusal := b.headIf(ctx, key, when)
	if refusal == nil || !b.mayLag {
		return refusal
	}
	if err := b.s.o.State.Barrier(ctx); err != nil {
		return fmt.Errorf("check the condition of a write to %s: %w", b.Name, err)
	}
	_, refusal = b.headIf(ctx, key, when)
	return refusal
}

// CidMeta is the metadata key that reports an object's CID to clients. A value that a client has
// stored under this key takes precedence.
const CidMeta = "cid"

// withoutEchoedCID removes the metadata CidMeta if it equals the CID of o or of the replaced
// version, as when a client sends back metadata that it has read. A stored value would hide the
// real CID once the content changes.
func withoutEchoedCID(o, replaced Object) Object {
	if own := o.Meta[CidMeta]; own != "" && (own == o.Root() || own == replaced.Root()) {
		o.Meta = maps.Clone(o.Meta)
		delete(o.Meta, CidMeta)
	}
	return o
}

// CheckSize returns an error if content of this size can never fit the quota of the bucket's
// account.
func (b *Bucket) CheckSize(bytes int64) error {
	return b.s.o.State.Quotas.CheckSize(b.s.o.Owner(b.Account), uint64(max(bytes, 0)))
}

// push makes an object the latest version of its key. Unless versioning is enabled, it replaces the
// version with the ID Null.
func (c *change) push(ctx context.Context, head, o Object) (Object, error) {
	o.Stamp = max(c.s.o.Now().UnixNano(), head.Stamp+1)
	o.ID, o.NullStamp = "", 0
	if r := c.Retain; r.Mode != "" && o.Lock.Mode == "" && o.Exists() {
		o.Lock.Mode, o.Lock.Until = r.Mode, o.Modified().AddDate(r.Years, 0, r.Days)
	}
	if c.Versioning == Enabled {
		o.ID, o.NullStamp = newID(o.Stamp), head.stampOf(Null)
	} else if err := c.discardNull(ctx, o.Key, head); err != nil {
		return Object{}, err
	}
	if head.revision != 0 && head.ID != o.ID {
		c.add(c.objects().Put(c.earlierAt(o.Key, head.Stamp), head))
		c.scheduleRewrite(head)
	}
	c.scheduleRewrite(o)
	if head.Exists() {
		c.claimSuccessor(o.Content, o.Key)
	} else {
		c.claim(o.Content, o.Key)
	}
	c.setHead(o, head.revision)
	o.Latest = true
	return o, nil
}

// discardNull releases the version of a key whose ID is Null, if there is one.
func (c *change) discardNull(ctx context.Context, key string, head Object) error {
	null, err := c.nullVersion(ctx, key, head)
	if err != nil {
		return err
	}
	return c.discard(ctx, null)
}

// nullVersion returns the version of a key whose ID is Null, or the zero Object. A write replaces
// that version, unless versioning is enabled.
func (b *Bucket) nullVersion(ctx context.Context, key string, head Object) (Object, error) {
	switch {
	case head.ID == "":
		return head, nil
	case head.NullStamp == 0:
		return Object{}, nil
	}
	return b.read(ctx, key, b.earlierAt(key, head.NullStamp))
}

// discard releases the content of a version, and deletes its records. But the caller replaces
// or deletes the head of its key.
func (c *change) discard(ctx context.Context, o Object) error {
	c.release(o.Content)
	if !o.Latest && o.revision != 0 {
		c.add(pinset.DelValueOp(o.storeKey))
	}
	if o.Upload == "" {
		return nil
	}
	pages, err := c.s.o.State.Values(ctx, c.layouts(o.Upload).Prefix)
	if err != nil {
		return err
	}
	for _, page := range pages {
		c.add(pinset.DelValueOp(page.Key))
	}
	return nil
}

// Edit changes the tags or the lock of a version. edit may be called several times.
func (b *Bucket) Edit(ctx context.Context, key, id string, edit func(*Object) error) error {
	ctx = b.auditObject(ctx, "change the tags or the lock of", key)
	return b.transact(ctx, nil, func(ctx context.Context, c *change) error {
		head, o, err := b.find(ctx, key, id)
		if err != nil {
			return err
		}
		before := o
		if err := edit(&o); err != nil {
			return err
		}
		if b.KeepsObjects && b.beginsToExpire(before, o) {
			return ErrExpiringTags
		}
		c.replaceVersion(head, o)
		return nil
	})
}

// replaceVersion overwrites the record of a version with the changed version o.
func (c *change) replaceVersion(head, o Object) {
	if o.Latest {
		head = o
	} else {
		c.add(c.objects().Put(o.storeKey, o))
	}
	c.setHead(head, head.revision)
}
