package buckets

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins"
)

// This file implements pins.Resource.

// Kind implements pins.Resource.
func (*Store) Kind() pins.Kind {
	return pins.Kind{Name: "buckets", Singular: "a bucket", ClaimPrefix: authz.ForBucket,
		Counted: true}
}

// Roots implements pins.Resource. It includes earlier versions and the parts of uploads.
func (s *Store) Roots(ctx context.Context, f func(pins.Root) error) error {
	all, err := s.List(ctx)
	if err != nil {
		return err
	}
	for _, b := range all {
		if err := b.roots(ctx, f); err != nil {
			return fmt.Errorf("bucket %s: %w", b.Name, err)
		}
	}
	return nil
}

// RootsOf implements pins.RootsByOwner.
func (s *Store) RootsOf(ctx context.Context, prefix string, f func(pins.Root),
	unreadable func(prefix string, err error)) error {
	all, err := s.buckets.Readable(ctx, func(u records.UnreadableRecord) {
		if owners := authz.ForBucket + u.ID + "~"; strings.HasPrefix(owners, prefix) {
			unreadable(owners, u.Err)
		}
	})
	for _, record := range all {
		b := s.bucketOf(record)
		if !strings.HasPrefix(b.claimant(), prefix) {
			continue
		}
		if err := b.roots(ctx, func(root pins.Root) error { f(root); return nil }); err != nil {
			unreadable(b.claimant(), b.unreadable(err))
		}
	}
	return cmp.Or(err, ctx.Err())
}

// unreadable returns the error to report for an unreadable record. The error never names a private
// object.
func (b *Bucket) unreadable(err error) error {
	if b.HadPrivate {
		return fmt.Errorf("an object of the bucket %s", b.Name)
	}
	return fmt.Errorf("bucket %s: %w", b.Name, err)
}

// rootsDuringWrites lists the content of a bucket despite concurrent writes, and may list a root
// twice. It rereads the records that changed during the listing, because a version may have moved
// to a record that was already read.
func (b *Bucket) rootsDuringWrites(ctx context.Context, f func(pins.Root) error) error {
	watch := b.s.o.State.WatchValues(b.keyPrefix(""))
	defer watch.Close()
	if err := b.roots(ctx, f); err != nil {
		return err
	}
	changed, complete := watch.Take()
	if !complete {
		return b.roots(ctx, f)
	}
	for _, key := range changed {
		if err := b.rootsBetween(ctx, key, key+nextKey, f); err != nil {
			return err
		}
	}
	return nil
}

func (b *Bucket) roots(ctx context.Context, f func(pins.Root) error) error {
	return b.rootsBetween(ctx, b.keyPrefix(""), b.keyPrefix(endOfPrefix), f)
}

// rootsBetween lists the content of the records with from <= key < to.
func (b *Bucket) rootsBetween(ctx context.Context, from, to string, f func(pins.Root) error) error {
	root := pins.Root{Account: b.Account, Owner: b.claimant()}
	for o, err := range b.recordsBetween(ctx, from, to) {
		if err != nil {
			return err
		}
		for c, err := range o.cids() {
			if err != nil {
				return err
			}
			root.Cid, root.Name = c, b.pinName(o.Content, "")
			if err := f(root); err != nil {
				return err
			}
		}
	}
	return nil
}

// HandOver gives the buckets of an account to another. Their claims move along with the account's
// other claims.
func (s *Store) HandOver(ctx context.Context, from string, to authz.Owner) (int, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return 0, err
	}
	all, err := s.List(authz.WithOwner(ctx, authz.Owner{Name: from, Confined: true}))
	for i, b := range all {
		if err := b.Change(ctx, func(s *Settings) error { s.Account = to.Name; return nil }); err != nil {
			return i, err
		}
	}
	return len(all), err
}

// HasPrivateObjects reports whether an account has a bucket that is not empty, and is or was
// private. It fails if the record of any bucket is unreadable.
func (s *Store) HasPrivateObjects(ctx context.Context, account string) (bool, error) {
	all, err := s.List(ctx)
	if err != nil {
		return false, err
	}
	for _, b := range all {
		if b.Account != account || !b.HadPrivate && !b.IsPrivate() {
			continue
		}
		some, err := s.o.State.ValuesBetween(ctx, b.keyPrefix(""), b.keyPrefix(endOfPrefix), 1)
		if err != nil || len(some) > 0 {
			return err == nil, err
		}
	}
	return false, nil
}
