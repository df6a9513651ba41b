package members

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
)

// WithoutEdges returns those of some peers that are not edges. A peer's latest greeting decides, or
// its record if it has not greeted this peer yet.
func (p *Membership) WithoutEdges(ctx context.Context, ids []peer.ID) ([]peer.ID, error) {
	var book map[peer.ID]member // only read for peers without a greeting
	others := make([]peer.ID, 0, len(ids))
	for _, id := range ids {
		s, greeted := p.roster.latest(id)
		edge := s.Capacity.Edge
		switch {
		case id == p.o.Host.ID():
			edge = p.o.Edge
		case !greeted:
			if book == nil {
				var err error
				book, err = p.addressBook(ctx)
				if err != nil {
					return nil, err
				}
			}
			edge = book[id].Edge
		}
		if !edge {
			others = append(others, id)
		}
	}
	return others, nil
}

// Stores lists the members that are not edges.
func (p *Membership) Stores(ctx context.Context) ([]peer.ID, error) {
	ids, err := p.o.Consensus.Peers(ctx)
	if err != nil {
		return nil, err
	}
	return p.WithoutEdges(ctx, ids)
}

// offered returns the capacity for this peer's greeting. An edge offers no room, so that members
// that know no edges give it no pins either.
func (p *Membership) offered(ctx context.Context) Capacity {
	c := p.o.Capacity(ctx)
	if c.Edge {
		c.Room = 0
	}
	return c
}

// errEdgeTooEarly refuses a new edge. Members of earlier releases would give it a vote, and wait
// for its copies.
var errEdgeTooEarly = errors.New("cluster.edge needs a newer release on all members")

// checkEdgeAllowed returns errEdgeTooEarly if a member runs a release that knows no edges.
func (p *Membership) checkEdgeAllowed(ctx context.Context) error {
	outdated, err := p.Outdated(ctx)
	if err != nil || len(outdated) == 0 {
		return err
	}
	return fmt.Errorf("%w; upgrade %s first", errEdgeTooEarly,
		strings.Join(slices.Sorted(maps.Values(outdated)), ", "))
}

// checkBecomingEdge is checkEdgeAllowed for a member that has just been restarted as an edge. An
// older edge keeps serving if a member is downgraded.
func (p *Membership) checkBecomingEdge(ctx context.Context) error {
	if !p.o.Edge {
		return nil
	}
	book, err := p.addressBook(ctx)
	if err != nil || book[p.o.Host.ID()].Edge {
		return err
	}
	return p.checkEdgeAllowed(ctx)
}

// checkJoinAsEdge returns errEdgeTooEarly if this peer is an edge, and the member that it would ask
// to join cannot record that.
func (p *Membership) checkJoinAsEdge(via peer.ID) error {
	s, greeted := p.roster.latest(via)
	if p.o.Edge && greeted && s.Capacity.Size == 0 {
		return fmt.Errorf("%w; upgrade %s first", errEdgeTooEarly, s.Name)
	}
	return nil
}
