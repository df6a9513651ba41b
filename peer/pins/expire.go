package pins

import (
	"context"
	"errors"
	"fmt"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// expiryInterval is how often the leader checks for expired claims.
	expiryInterval = 5 * time.Second
	// expiryBatch is the maximum number of pins whose expired claims one commit removes. The leader
	// waits for expiryPause after each batch, so that clients can write.
	expiryBatch = 256
	expiryPause = 500 * time.Millisecond
)

// ExpiryTask returns the leader task that removes expired claims, and pins without claims.
func (p *Pinset) ExpiryTask() leadertask.Task {
	return leadertask.Task{Name: "remove expired pins", Every: expiryInterval,
		Do: func(ctx context.Context) (more bool, err error) {
			removed, err := p.removeExpired(ctx, p.o.Now())
			if removed > 0 {
				p.o.Logger.Info("removed expired pins", "pins", removed)
			}
			return false, err
		}}
}

// removeExpired removes all expired claims, and returns their number.
func (p *Pinset) removeExpired(ctx context.Context, now time.Time) (removed int, err error) {
	for {
		cids, err := p.o.Consensus.ExpiredPins(ctx, now, expiryBatch)
		if err != nil || len(cids) == 0 {
			return removed, err
		}
		ops, err := p.expiryOps(ctx, cids, now)
		if err != nil {
			return removed, fmt.Errorf("remove expired pins: %w", err)
		}
		if len(ops) == 0 { // the batch had only sharded content, which expiryOps handles itself
			return removed, nil
		}
		// Commit waits until the removals are applied, so the next batch does not find the same claims.
		done, err := p.o.Consensus.Commit(ctx, consensus.CommitOptions{}, ops...)
		for _, failed := range done.Errs {
			if failed == nil {
				removed++
			}
		}
		if err != nil {
			return removed, fmt.Errorf("remove expired pins: %w", err)
		}
		if !syncs.Sleep(ctx, expiryPause) {
			return removed, ctx.Err()
		}
	}
}

// expiryOps returns the operations that remove expired claims, and pins without other claims. Each
// one depends on the revision of its pin, so a pin that is renewed meanwhile stays. Sharded content
// has several pins, so expiryOps removes it itself.
func (p *Pinset) expiryOps(ctx context.Context, cids []clusterapi.Cid,
	now time.Time) (ops []pinset.Op, err error) {
	for _, c := range cids {
		entry, err := p.o.Consensus.Local().Entry(ctx, c)
		if err != nil {
			return nil, err
		}
		rest := entry.WithoutExpired(now)
		switch {
		case len(rest.Claims) == len(entry.Claims):
		case entry.Pin.Type == clusterapi.DataType:
			ops = append(ops, p.Allocator.TrimHolders(ctx, Write{}, rest).Op())
		// An expired root of sharded content is removed with its shards.
		case entry.Pin.Type == clusterapi.MetaType:
			_, err := p.entryAtRevision(ctx, c, entry.Revision)
			if err == nil {
				err = p.unpinSharded(ctx, entry.Pin)
			}
			if err != nil && !errors.Is(err, consensus.ErrConflict) && !errors.Is(err, state.ErrNotFound) {
				return nil, err
			}
		}
	}
	return ops, nil
}
