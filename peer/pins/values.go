package pins

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// valuesPage is the number of values that are read together.
const valuesPage = 512

// EachValue calls f with the replicated values that belong in a backup, sorted by key, for
// from <= key < to.
func EachValue(ctx context.Context, c *consensus.Consensus, from, to string,
	f func(key string, data []byte) error) error {
	if err := consensus.CheckOwner(ctx); err != nil {
		return err
	}
	for {
		page, err := c.ValuesBetween(ctx, from, to, valuesPage)
		if err != nil {
			return err
		}
		for _, v := range page {
			if space.Of(v.Key).Unsaved {
				continue
			}
			if err := f(v.Key, v.Data); err != nil {
				return err
			}
		}
		if len(page) < valuesPage {
			return nil
		}
		from = page[len(page)-1].Key + "\x00" // the smallest key after the page's last key
	}
}

// EndOfKeys is greater than every key, because keys are UTF-8.
const EndOfKeys = "\xff"

// commitEach commits independent operations. Removing something absent is not an error.
func (p *Pinset) commitEach(ctx context.Context, ops []pinset.Op) error {
	done, err := p.o.Consensus.Commit(ctx, consensus.CommitOptions{}, ops...)
	if err != nil {
		return fmt.Errorf("commit %d changes: %w", len(ops), err)
	}
	for _, err := range done.Errs {
		if err != nil && !errors.Is(err, state.ErrNotFound) {
			return fmt.Errorf("commit %d changes: %w", len(ops), err)
		}
	}
	return nil
}
