package buckets

import (
	"context"
	"fmt"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/replication"
)

// claimant returns the owner of the bucket's claims.
func (b *Bucket) claimant() string { return authz.ForBucket + b.ID }

// Copies returns the bucket's own number of copies, or the zero value if it follows the default.
func (b *Bucket) Copies(ctx context.Context) (replication.Copies, error) {
	return b.s.o.Pins.Policy.OwnCopies(consensus.WithStale(ctx), b.claimant())
}

// SetCopies gives the bucket and its website their own number of copies, or with the zero value the
// cluster's default. Existing objects, versions and parts follow in the background.
func (b *Bucket) SetCopies(ctx context.Context, copies replication.Copies) error {
	if copies != (replication.Copies{}) {
		if err := b.s.o.CheckCopies(ctx, copies); err != nil {
			return err
		}
	}
	authz.Describe(ctx, "set the copies of the bucket %s to %s", b.Name, copies)
	var now *Bucket
	done, err := b.s.o.State.Transact(ctx, func(ctx context.Context) (_ []pinset.Op, err error) {
		now, err = b.reload(ctx)
		if err != nil {
			return nil, err
		}
		ops, err := b.s.o.Pins.Policy.SetOwnCopies(ctx, b.claimant(), copies)
		if err != nil {
			return nil, err
		}
		// Rewrite the bucket's record, so that a concurrent Remove retries and also deletes the new
		// number of copies.
		return append(ops, b.s.buckets.Set(now.record())), nil
	}, consensus.CommitOptions{})
	if err != nil {
		return err
	}
	if err := b.s.o.State.WaitApplied(ctx, done.Index); err != nil {
		return err
	}
	b.Settings = now.Settings
	b.revision = done.Index
	return b.setWebsiteCopies(ctx, copies)
}

// shareOwnCopies gives a new website the bucket's own number of copies, if there is one.
func (b *Bucket) shareOwnCopies(ctx context.Context) error {
	copies, err := b.Copies(ctx)
	if err != nil || copies == (replication.Copies{}) {
		return err
	}
	return b.setWebsiteCopies(ctx, copies)
}

// setWebsiteCopies sets the number of copies of the bucket's published name, whose versions also
// pin the objects. It skips a name that has been given away, or that shows other content by now.
func (b *Bucket) setWebsiteCopies(ctx context.Context, copies replication.Copies) error {
	if b.Site.IPNS == "" {
		return nil
	}
	name, err := b.Website(ctx)
	if err == nil && (b.Site.On || name.Gone != nil) {
		_, err = b.s.o.Sites.Change(b.asOwner(authz.AsSideEffect(ctx)), b.Site.IPNS,
			api.NameRequest{Copies: new(api.CopyRange(copies))})
	}
	if err != nil && !isNameLost(err) {
		return fmt.Errorf("set the copies of the website of %s: %w; repeat the request", b.Name, err)
	}
	return nil
}
