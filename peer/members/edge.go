package members

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"
)

// WithoutEdges returns ids without the edges.
func (p *Membership) WithoutEdges(ctx context.Context, ids []peer.ID) ([]peer.ID, error) {
	helloLookup := p.helloLookup(ctx)
	others := make([]peer.ID, 0, len(ids))
	for _, id := range ids {
		s, err := helloLookup(id)
		if err != nil {
			return nil, err
		}
		if !s.Capacity.Edge {
			others = append(others, id)
		}
	}
	return others, nil
}

// StoringMembers lists the members that are not edges.
func (p *Membership) StoringMembers(ctx context.Context) ([]peer.ID, error) {
	ids, err := p.o.Consensus.RaftConfig.Peers(ctx)
	if err != nil {
		return nil, err
	}
	return p.WithoutEdges(ctx, ids)
}

// offeredCapacity returns the capacity for this peer's hello. An edge offers no space.
func (p *Membership) offeredCapacity(ctx context.Context) Capacity {
	c := p.o.Capacity(ctx)
	if c.Edge {
		c.FreeSpace = 0
	}
	return c
}
