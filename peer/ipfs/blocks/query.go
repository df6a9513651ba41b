package blocks

import (
	"context"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Query lists the blocks. It may include or omit blocks that are put or removed meanwhile.
func (s *Store) Query(ctx context.Context, q query.Query) (query.Results, error) {
	all := query.ResultsWithContext(q, func(ctx context.Context, out chan<- query.Result) {
		send := func(r query.Result) error { return syncs.Send(ctx, out, r) }
		err := s.list(ctx, q, send)
		if err != nil && ctx.Err() == nil {
			_ = send(query.Result{Error: err})
		}
	})
	return query.NaiveQueryApply(q, all), nil
}

// list sends the blocks of earlier formats first. A block that migrates meanwhile is then found in
// the packs.
func (s *Store) list(ctx context.Context, q query.Query, send func(query.Result) error) error {
	sendOne := func(key datastore.Key, size int) error {
		r := query.Result{Entry: query.Entry{Key: key.String(), Size: size}}
		if !q.KeysOnly {
			r.Value, r.Error = s.Get(CacheOnly(ctx), datastore.RawKey(r.Key))
			if r.Error == datastore.ErrNotFound { // removed meanwhile
				return nil
			}
		}
		return send(r)
	}
	if s.migration.Active() {
		err := s.migration.Each(ctx, func(key datastore.Key, size int) error {
			hash, err := hashOf(key)
			if err != nil {
				return err
			}
			if _, err := s.Size(packs.Cached, hash); err == nil {
				return nil // the block is migrating
			}
			return sendOne(key, size)
		})
		if err != nil {
			return err
		}
	}
	return s.Each(ctx, func(hash multihash.Multihash, size int) error {
		return sendOne(dshelp.MultihashToDsKey(hash), size)
	})
}
