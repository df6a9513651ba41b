package buckets

import (
	"cmp"
	"context"
	"errors"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/loops"
)

// After a bucket has become private, the gateway still serves its old, unencrypted blocks until all
// members have collected garbage. A record marks the bucket until then.

// oldBlocksID is the ID of the record that marks a bucket whose unencrypted blocks may still exist.
const oldBlocksID = "uncollected"

func (b *Bucket) markers() records.Table[struct{}] {
	return records.NewTable[struct{}](b.s.o.State, b.keyPrefix("k/"))
}

// collectOldBlocks collects garbage once the bucket is rewritten, unless somebody else has done so.
// If a member fails to collect, the mark stays for the operator: retries would keep ending the time
// in which unpins can be undone.
func (b *Bucket) collectOldBlocks(ctx context.Context) error {
	if _, note, err := b.currentPass(ctx); err != nil || note != 0 {
		return cmp.Or(err, errRetryLater)
	}
	mark, err := b.markers().Get(consensus.WithStale(ctx), oldBlocksID)
	if err != nil || mark.Revision == 0 || !b.IsPrivate() {
		return err
	}
	loop := loops.Of(ctx)
	loop.Suspend() // a collection may take hours
	defer loop.Resume()
	return cmp.Or(b.s.o.Collect(ctx), ctx.Err())
}

// BeginGC implements pins.Confidential. It finds the buckets that are currently marked as having
// unencrypted blocks. The returned function removes those marks after the garbage collection.
func (s *Store) BeginGC(ctx context.Context) (done func() error, err error) {
	all, err := s.List(ctx)
	if err != nil {
		return nil, err
	}
	var ops []pinset.Op
	for _, b := range all {
		mark, err := b.markers().Get(consensus.WithStale(ctx), oldBlocksID)
		if err != nil {
			return nil, err
		}
		if mark.Revision != 0 {
			ops = append(ops, b.markers().Delete(mark))
		}
	}
	return func() error {
		for _, op := range ops {
			err := s.commitOne(authz.AsSideEffect(ctx), op)
			if err != nil && !errors.Is(err, consensus.ErrConflict) {
				return err
			}
		}
		return nil
	}, nil
}

// ToAPIWithStatus is like ToAPI, but adds the progress of a change of kind, and who can read the
// objects.
func (b *Bucket) ToAPIWithStatus(ctx context.Context) (shown api.Bucket, err error) {
	shown = b.ToAPI()
	shown.Changing, err = b.KindProgress(ctx)
	if err != nil {
		return shown, err
	}
	if shown.Changing == nil && b.IsPrivate() {
		mark, err := b.markers().Get(consensus.WithStale(ctx), oldBlocksID)
		if err != nil {
			return shown, err
		}
		shown.Uncollected = mark.Revision != 0
	}
	shown.Readers, err = b.readers(shown)
	return shown, err
}
