package buckets

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// Source stores the content of an object or a part.
type Source func(context.Context, ipld.DAGService) (Content, error)

// Same returns a Source for content that the cluster already has.
func Same(c Content) Source {
	return func(context.Context, ipld.DAGService) (Content, error) { return c, nil }
}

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
	return b.put(ctx, o, from, when, func(context.Context, *change) error { return nil })
}

// put is Put with further changes in the same commit.
func (b *Bucket) put(ctx context.Context, o Object, from Source, when Condition,
	also func(context.Context, *change) error) (stored Object, err error) {
	allowed := func(ctx context.Context) (Object, error) {
		head, err := b.head(ctx, o.Key)
		if err == nil {
			err = when.check(head)
		}
		return head, err
	}
	if _, err := allowed(ctx); err != nil { // before the client sends the content
		return o, err
	}
	store := b.storing(from, &o.Content, strings.EqualFold(o.Meta["import"], "car"))
	err = b.commit(b.onObject(ctx, "put", o.Key), store, func(ctx context.Context, c *change) error {
		if err := also(ctx, c); err != nil {
			return err
		}
		head, err := allowed(ctx)
		if err == nil {
			stored, err = c.push(ctx, head, o)
		}
		return err
	})
	return stored, err
}

// storing returns the step of a commit that fills in a Content.
func (b *Bucket) storing(from Source, c *Content, isCAR bool) storing {
	return func(ctx context.Context, to ipld.DAGService) (_ []api.Cid, err error) {
		if *c, err = from(ctx, to); err != nil {
			return nil, err
		}
		file, err := api.DecodeCid(c.Cid)
		if c.Imported = ""; err != nil || !isCAR {
			return []api.Cid{file}, err
		}
		root, err := b.importCAR(ctx, to, *c)
		c.Imported = root.String()
		return []api.Cid{file, root}, err
	}
}

// Fits returns an error if the bucket's account has no way to store content of the given size.
func (b *Bucket) Fits(bytes int64) error {
	return b.s.o.State.CheckSize(b.s.o.Owner(b.Account), uint64(max(bytes, 0)))
}

// push makes o the latest version. Unless versioning is enabled, it replaces the one called Null.
func (c *change) push(ctx context.Context, head, o Object) (_ Object, err error) {
	o.Stamp, o.ID, o.NullStamp = max(c.s.o.Pins.Now().UnixNano(), head.Stamp+1), "", 0
	if r := c.Retain; r.Mode != "" && o.Lock.Mode == "" && o.Exists() {
		o.Lock.Mode, o.Lock.Until = r.Mode, o.Modified().AddDate(r.Years, 0, r.Days)
	}
	switch {
	case c.Versioning == Enabled:
		o.ID, o.NullStamp = newID(o.Stamp), head.stampOf(Null)
	case head.ID == "":
		err = c.discard(ctx, head)
	case head.NullStamp != 0:
		var null Object
		if null, err = c.read(ctx, o.Key, c.earlierAt(o.Key, head.NullStamp)); err == nil {
			err = c.discard(ctx, null)
		}
	}
	if head.revision != 0 && head.ID != o.ID {
		c.add(c.objects().Put(c.earlierAt(o.Key, head.Stamp), head))
	}
	c.claim(o.Content, o.Key)
	c.setHead(o, head.revision)
	o.Latest = true
	return o, err
}

// discard releases a version. The caller replaces or deletes the head of its key.
func (c *change) discard(ctx context.Context, o Object) error {
	c.release(o.Content)
	if !o.Latest && o.revision != 0 {
		c.add(pinset.DelValueOp(o.at))
	}
	if o.Upload == "" {
		return nil
	}
	pages, err := c.s.o.State.Values(ctx, c.layouts(o.Upload).Prefix)
	for _, page := range pages {
		c.add(pinset.DelValueOp(page.Key))
	}
	return err
}

// Edit changes the tags or the lock of a version. edit may be called several times.
func (b *Bucket) Edit(ctx context.Context, key, id string, edit func(*Object) error) error {
	ctx = b.onObject(ctx, "change the tags or the lock of", key)
	return b.transact(ctx, nil, func(ctx context.Context, c *change) error {
		head, o, err := b.find(ctx, key, id)
		if err == nil {
			err = edit(&o)
		}
		if o.Latest {
			head = o
		} else {
			c.add(c.objects().Put(o.at, o))
		}
		c.setHead(head, head.revision)
		return err
	})
}

// Deletion deletes a version permanently. Without a version it deletes the key, which only adds a
// delete marker if the bucket has versions. A missing key or version is not an error.
type Deletion struct {
	Key, Version string
	When         Condition

	Result  Object // the deleted version, or the new marker
	Refused error
}

// Delete applies deletions in order and fills in their results. On error, some may have applied.
func (b *Bucket) Delete(ctx context.Context, all ...*Deletion) error {
	for len(all) > 0 {
		n := 1 // a commit changes each key once
		for n < min(len(all), batch) &&
			!slices.ContainsFunc(all[:n], func(d *Deletion) bool { return d.Key == all[n].Key }) {
			n++
		}
		err := b.commit(consensus.AsFrequent(ctx), nil, func(ctx context.Context, c *change) error {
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
		d.Refused = d.When.check(o)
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

// remove deletes a version permanently. If it is the latest, the one before takes its place.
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
	for before, err := range c.earlier(ctx, o.Key, o.Stamp) {
		if before.NullStamp = head.NullStamp; before.ID == "" {
			before.NullStamp = 0
		}
		c.add(pinset.DelValueOp(before.at))
		c.setHead(before, head.revision)
		return err
	}
	return c.deleteHead(ctx, head)
}
