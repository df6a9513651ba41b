package ipfs

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blockfiles"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// ReadCopies reads the blocks of some roots from the disk or the cold place, shared ones only once.
// The store records damaged blocks, and ReadCopies waits for their repair. The error matches
// ipld.ErrNotFound if blocks stay damaged or missing.
func (p *LocalPins) ReadCopies(ctx context.Context, roots Roots) error {
	r := copyReader{LocalPins: p, seen: p.newVisits()}
	defer r.seen.Close()
	reading := blocks.FromPlace(blocks.CacheOnly(ctx))
	err := roots(ctx, func(root cid.Cid, e Extent) error { return r.read(reading, root, e) })
	if err != nil || len(r.missed) == 0 {
		return err
	}
	for end := time.Now().Add(checkEvery + repairTimeout); len(r.missed) > 0; {
		if len(r.missed) >= repairBatch || time.Now().After(end) || !syncs.Sleep(ctx, time.Second) {
			return cmp.Or(ctx.Err(), error(ipld.ErrNotFound{Cid: r.missed[0].cid}))
		}
		again := r.missed
		r.missed = nil
		for _, b := range again {
			if err := r.read(reading, b.cid, b.extent); err != nil {
				return err
			}
		}
	}
	return p.SyncBlocks(ctx)
}

// copyReader is the state of ReadCopies.
type copyReader struct {
	*LocalPins
	seen   *dags.Visits  // the blocks whose links were followed
	missed []missedBlock // at most repairBatch
}

type missedBlock struct {
	cid    cid.Cid
	extent Extent
}

func (r *copyReader) read(ctx context.Context, root cid.Cid, extent Extent) error {
	_, checksReads := r.store.(packStore)
	all := func(cid.Cid) bool { return true }
	return dags.Walk(ctx, root, all, func(c cid.Cid) ([]cid.Cid, error) {
		if seen, err := r.seen.Has(c); seen || err != nil {
			return nil, err
		}
		b, err := r.node.Blockstore.Get(ctx, c)
		if err == nil && !checksReads && !dags.IsInline(c) {
			err = blockfiles.Check(c.Hash(), b.RawData())
		}
		switch {
		case ipld.IsNotFound(err):
			if len(r.missed) < repairBatch {
				r.missed = append(r.missed, missedBlock{c, extent})
			}
			return nil, nil
		case err != nil:
			return nil, fmt.Errorf("read block %s: %w", c, err)
		case extent == OneBlock:
			return nil, nil
		}
		if _, err := r.seen.Add(c); err != nil {
			return nil, err
		}
		return dags.DecodeLinks(b)
	})
}
