package pins

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// pinsPerRequest is the number of pins in one request of UnheldPins to a member.
const pinsPerRequest = 4096

// UnheldPins lists the recursive pins of the owner of ctx that no reachable member holds. A CAR
// file without a root may have their missing blocks. It reads the whole pinset.
func (p *Pinset) UnheldPins(ctx context.Context) (roots []cid.Cid, err error) {
	var notHere []clusterapi.Cid
	_, err = p.ScanPins(ctx, pinset.Query{}, func(pin clusterapi.Pin) error {
		held, err := p.o.Node.Has(ctx, pin)
		if err == nil && !held && pin.MaxDepth != 0 {
			notHere = append(notHere, pin.Cid)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the unheld pins: %w", err)
	}
	for some := range slices.Chunk(notHere, pinsPerRequest) {
		summaries, err := p.Summaries(ctx, some)
		if err != nil {
			return nil, fmt.Errorf("ask for the unheld pins: %w", err)
		}
		for i, s := range summaries {
			if s.Pinned && s.Held() == 0 {
				roots = append(roots, some[i].Cid)
			}
		}
	}
	return roots, nil
}

// StoredLinks returns the links of a block that a member has. It stores nothing, and does not ask
// the wider network.
func (p *Pinset) StoredLinks(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
	if c.Type() == cid.Raw {
		return nil, nil
	}
	b, err := p.o.Blocks.Get(ctx, c)
	if ipld.IsNotFound(err) {
		b, err = p.o.MemberBlocks.GetBlock(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	return dags.DecodeLinks(b)
}

// Supply reports whether an existing pin needs any stray blocks, which come from CAR files without
// a root. It removes the needed blocks from the set of strays. The pin's holders fetch these blocks
// before Supply returns, because a garbage collection would remove them from a peer that is not a
// holder.
func (p *Pinset) Supply(ctx context.Context, root cid.Cid, from *carfile.Orphans) (bool, error) {
	var reached []cid.Cid
	needs, err := from.MarkReachable(ctx, root,
		func(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
			reached = append(reached, c)
			return p.StoredLinks(ctx, c)
		})
	if err != nil || !needs {
		return false, err
	}
	pin, err := p.o.Consensus.Local().Get(ctx, clusterapi.NewCid(root))
	if err != nil {
		return true, fmt.Errorf("read the pin of %s: %w", root, err)
	}
	if !pin.IsRemotePin(p.o.ID) {
		return true, nil
	}
	failures := syncs.Parallel(pin.Allocations, func(id peer.ID) error {
		return p.o.Prefetcher.Send(ctx, id, reached)
	})
	if err := errors.Join(failures...); err != nil && !slices.Contains(failures, nil) {
		return true, httperr.With(http.StatusServiceUnavailable,
			fmt.Errorf("no holder of %s has taken its new blocks; try again: %w", root, err))
	}
	return true, nil
}
