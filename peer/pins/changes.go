package pins

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
)

// PinChanged is PinUploaded for an upload that omits the blocks of an existing pin, base. It
// commits the pin only when one member has the whole DAG, and prefers the holders of base. The
// error has the status 409 unless the owner of ctx sees a pin of base.
func (p *Pinset) PinChanged(ctx context.Context, w Write, c, base api.Cid,
	o api.PinOptions) (await func(context.Context) error, err error) {
	if err := consensus.CheckOwner(ctx); err != nil {
		return nil, err
	}
	earlier, err := p.currentEntry(ctx, base)
	if errors.Is(err, state.ErrNotFound) || err == nil && !consensus.OwnerOf(ctx).Sees(earlier) {
		return nil, httperr.With(http.StatusConflict,
			fmt.Errorf("the base %s is not pinned; upload all of the content", base))
	}
	if err != nil {
		return nil, fmt.Errorf("read pin of %s: %w", base, err)
	}
	wanted := api.PinWithOpts(c, o)
	wanted.PinUpdate = base
	decide := p.withOptions(ctx, c, o)
	return p.pinContent(ctx, w, wanted, mayLackBlocks, func(old api.Pin) (api.Pin, error) {
		pin, err := decide(old)
		if len(pin.Allocations) == 0 {
			pin.Allocations = earlier.Pin.Allocations
		}
		if !pin.PinUpdate.Defined() && !c.Equals(base) {
			// With PinUpdate set, the other holders also skip the blocks of the earlier version.
			pin.PinUpdate = base
		}
		return pin, err
	})
}
