package buckets

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
)

// Recount raises each claim's use count to the number of records that use it. A restore needs this,
// as its pins and records may be out of step. No count is lowered, so writes may continue.
func (s *Store) Recount(ctx context.Context) error {
	all, err := s.List(ctx)
	for _, b := range all {
		if err := b.recount(ctx); err != nil {
			return fmt.Errorf("pin the objects of bucket %s: %w", b.Name, err)
		}
	}
	return err
}

func (b *Bucket) recount(ctx context.Context) error {
	counts := make(map[api.Cid]int)
	for o, err := range b.between(ctx, b.keyPrefix(""), b.keyPrefix(last)) {
		var c change
		if c.use(o.Content, records.Use{}); err != nil || c.err != nil {
			return errors.Join(err, c.err)
		}
		for _, u := range c.uses {
			counts[u.Cid]++
		}
	}
	for some := range slices.Chunk(slices.Collect(maps.Keys(counts)), batch) {
		err := b.transact(ctx, nil, func(ctx context.Context, c *change) error {
			for _, id := range some {
				entry, err := b.s.o.State.Local().Entry(ctx, id)
				if err != nil {
					return err
				}
				for range counts[id] - records.Uses(entry.Of(consensus.ForBucket+b.ID)) {
					c.claim(Content{Cid: id.String()}, "")
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
