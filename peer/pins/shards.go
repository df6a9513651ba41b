package pins

import (
	"context"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs"
)

// Unheld lists the recursive pins of the owner of ctx that this peer does not hold. A CAR file
// without a root may have their missing blocks. It reads the whole pinset.
func (p *Pinset) Unheld(ctx context.Context) (roots []cid.Cid, err error) {
	_, err = p.ScanPins(ctx, pinset.Query{}, func(pin api.Pin) error {
		held, err := p.o.Node.Has(ctx, pin)
		if err == nil && !held && pin.MaxDepth != 0 {
			roots = append(roots, pin.Cid.Cid)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the unheld pins: %w", err)
	}
	return roots, nil
}

// StoredLinks returns the links of a block that this peer or the request's lender has. It fetches
// nothing.
func (p *Pinset) StoredLinks(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
	if c.Type() == cid.Raw {
		return nil, nil
	}
	b, err := p.o.Blocks.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	return ipfs.DecodeLinks(b)
}
