package members

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Cluster describes the members for the choice of holders, from their latest greetings and this
// peer's applied state. Outside a cluster a peer knows only itself.
func (p *Membership) Cluster(ctx context.Context) (placement.Cluster, error) {
	c := placement.Cluster{Band: placement.Band}
	var book map[peer.ID]member // only read for members without a greeting
	for _, id := range p.sortedMembers(ctx) {
		s, greeted := p.capacityOf(ctx, id)
		if !greeted && book == nil {
			var err error
			book, err = p.addressBook(ctx)
			if err != nil {
				return placement.Cluster{}, err
			}
		}
		if !greeted {
			s.Capacity.Tags = book[id].Tags
			s.Capacity.Edge = book[id].Edge
		}
		m := s.forPlacement()
		m.ID = id
		m.Presence = p.presence(id)
		c.Members = append(c.Members, m)
	}
	return p.withDepartures(ctx, c)
}

// capacityOf is greetingOf for callers that need only the capacity.
func (p *Membership) capacityOf(ctx context.Context, id peer.ID) (_ greeting, known bool) {
	if id == p.o.Host.ID() {
		return greeting{Hello: Hello{Capacity: p.o.Capacity(ctx)}, at: time.Now()}, true
	}
	return p.roster.latest(id)
}

func (s greeting) forPlacement() placement.Member {
	c := s.Capacity
	return placement.Member{
		Zone: c.Tags["zone"], Tags: fmt.Sprint(c.Tags), // sorted by name
		Size: c.Size, Used: c.Used, Room: c.Room, Coming: s.promised, Queue: c.Queue, Stuck: c.Stuck,
		Edge: c.Edge, Measured: s.at,
	}
}

func (p *Membership) withDepartures(ctx context.Context,
	c placement.Cluster) (placement.Cluster, error) {
	all, err := p.departures().All(consensus.WithStale(ctx))
	if err != nil {
		return placement.Cluster{}, fmt.Errorf("read which members are leaving: %w", err)
	}
	for _, r := range all {
		id, err := peer.Decode(r.ID)
		if err != nil {
			return placement.Cluster{}, fmt.Errorf("read which members are leaving: %w", err)
		}
		if r.Value.Heir != "" {
			if c.Heirs == nil {
				c.Heirs = make(map[peer.ID]peer.ID)
			}
			c.Heirs[id] = r.Value.Heir
		}
		if i := slices.IndexFunc(c.Members, func(m placement.Member) bool { return m.ID == id }); i >= 0 {
			c.Members[i].Draining = true
		}
	}
	return c, nil
}

// Promise counts the bytes of a new pin against the room of its holders, until their next greeting.
func (p *Membership) Promise(holders []peer.ID, bytes uint64) { p.roster.promise(holders, bytes) }

// Outdated returns the names of the members that run a release without a mover, by their IDs. They
// choose holders by other rules, and do not know the cluster's policy.
func (p *Membership) Outdated(ctx context.Context) (map[peer.ID]string, error) {
	book, err := p.addressBook(ctx)
	if err != nil {
		return nil, err
	}
	names := make(map[peer.ID]string)
	for _, id := range p.sortedMembers(ctx) {
		s, greeted := p.roster.latest(id)
		record, recorded := book[id]
		upgraded := id == p.o.Host.ID() || s.Capacity.Size > 0 || !greeted && record.Copies != nil
		if recorded && !upgraded {
			names[id] = cmp.Or(record.Name, id.String())
		}
	}
	return names, nil
}

// CommonCopies returns the number of copies in the settings of the storing members, or the zero
// value if they differ or one is unknown.
func (p *Membership) CommonCopies(ctx context.Context) (replication.Copies, error) {
	ids, err := p.Stores(ctx)
	if err != nil {
		return replication.Copies{}, err
	}
	book, err := p.addressBook(ctx)
	if err != nil {
		return replication.Copies{}, err
	}
	common := p.o.Copies
	for i, id := range ids {
		theirs := book[id].Copies
		if i == 0 && p.o.Edge && theirs != nil {
			common = *theirs
		}
		if theirs == nil || *theirs != common {
			return replication.Copies{}, nil
		}
	}
	return common, nil
}
