package members

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/members/topology"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Capacity describes a member's space and load, which decide how many new pins it gets. Each hello
// carries it.
type Capacity struct {
	FreeSpace uint64 `json:"Room"`  // bytes of blocks that the member could still store
	Queue     int    `json:"Queue"` // number of pins that wait to be fetched
	// Size is the member's space for blocks. Used is the part that is taken by its pins and by the
	// tree of "ipfs files".
	Size uint64 `json:"Size"`
	Used uint64 `json:"Used"`
	// HasStuckPins is set if some of the member's pins do not fit on its disk.
	HasStuckPins bool `json:"Stuck"`
	// MeasurementAge is nonzero if Used and FreeSpace may still count content that the member has
	// unpinned, or is about to give up. It is then roughly the age of the oldest such change.
	MeasurementAge time.Duration `json:"Unmeasured"`
	// Fetching is set while a new member fetches its pins.
	Fetching bool `json:"Fetching"`
	// Tags are the member's configured tags, such as its zone.
	Tags map[string]string `json:"Tags"`
	// Edge is set if the member neither votes nor holds pins.
	Edge bool `json:"Edge"`
	// Place is the state of the member's cold place.
	Place topology.Place `json:"Place,omitempty"`
}

// Fetching reports whether a new member is still fetching its pins.
func (cs *Contacts) Fetching(id peer.ID) bool { return cs.get(id).Capacity.Fetching }

// Cluster describes the members for the choice of holders, from their latest hellos and this peer's
// applied state. Outside a cluster a peer knows only itself.
func (m *Membership) Cluster(ctx context.Context) (placement.Cluster, error) {
	c := placement.Cluster{Tolerance: placement.Tolerance}
	helloLookup := m.helloLookup(ctx)
	for _, id := range m.sortedMembers(ctx) {
		s, err := helloLookup(id)
		if err != nil {
			return placement.Cluster{}, err
		}
		if id == m.o.Host.ID() {
			s = receivedHello{Hello: Hello{Capacity: m.ownCapacity(ctx)}, received: time.Now()}
		}
		placed := s.forPlacement()
		placed.ID = id
		placed.Presence = m.Contacts.presence(id)
		placed.Sick = len(m.Contacts.SickVolumes(id)) > 0
		c.Members = append(c.Members, placed)
	}
	return m.withDepartures(ctx, c)
}

// ownCapacity returns this peer's capacity. It does not wait for a disk that is known to be sick.
func (m *Membership) ownCapacity(ctx context.Context) Capacity {
	if len(m.o.Disks.Sick()) > 0 {
		return m.offeredCapacity(m.stored.Get().capacity)
	}
	return m.o.Capacity(ctx)
}

// helloLookup returns a function that looks up the latest hello of a peer. For a peer that has sent
// no hello, it fills in Capacity.Tags and Capacity.Edge from the peer's record. For this peer
// itself, it fills in only Capacity.Edge.
func (m *Membership) helloLookup(ctx context.Context) func(peer.ID) (receivedHello, error) {
	readBook := sync.OnceValues(func() (map[peer.ID]member, error) { return m.Book.readLocal(ctx) })
	return func(id peer.ID) (receivedHello, error) {
		s := m.Contacts.get(id).receivedHello
		if id == m.o.Host.ID() {
			s.Capacity.Edge = m.o.Edge
			return s, nil
		}
		if s.known() {
			return s, nil
		}
		book, err := readBook()
		s.Capacity.Tags = book[id].Tags
		s.Capacity.Edge = book[id].Edge
		return s, err
	}
}

func (h receivedHello) forPlacement() placement.Member {
	c := h.Capacity
	return placement.Member{
		// fmt prints a map sorted by key, so equal tags give equal text.
		Zone: c.Tags["zone"], Tags: fmt.Sprint(c.Tags),
		Size: c.Size, Used: c.Used, FreeSpace: c.FreeSpace, Reserved: h.reservedBytes, Queue: c.Queue,
		HasStuckPins: c.HasStuckPins,
		Edge:         c.Edge, ReportedAt: h.received, MeasuredAt: h.received.Add(-c.MeasurementAge),
	}
}

func (m *Membership) withDepartures(ctx context.Context,
	c placement.Cluster) (placement.Cluster, error) {
	all, err := departuresIn(m.o.Consensus).All(consensus.WithStale(ctx))
	if err != nil {
		return placement.Cluster{}, fmt.Errorf("read which members are leaving: %w", err)
	}
	for _, r := range all {
		id, err := peer.Decode(r.ID)
		if err != nil {
			return placement.Cluster{}, fmt.Errorf("read which members are leaving: %w", err)
		}
		if r.Value.NewID != "" {
			if c.NewIDs == nil {
				c.NewIDs = make(map[peer.ID]peer.ID)
			}
			c.NewIDs[id] = r.Value.NewID
		}
		if i := slices.IndexFunc(c.Members,
			func(pm placement.Member) bool { return pm.ID == id }); i >= 0 {
			c.Members[i].Draining = true
		}
	}
	return c, nil
}

// ReserveSpace records that a new pin will use bytes on each of its holders. The choice of holders
// counts those bytes as used until the holder's next hello.
func (cs *Contacts) ReserveSpace(holders []peer.ID, bytes uint64) {
	for _, id := range holders {
		// Do not add the new pin's bytes for this peer itself: it reads its own capacity directly, and
		// not from a hello.
		if id != cs.host.ID() {
			cs.update(id, func(c *contact) { c.reservedBytes += bytes })
		}
	}
}

// CommonSetting returns the members that are not edges, and the number of copies that they all have
// in their settings. The number is the zero value if their settings differ, or if one is unknown.
func (m *Membership) CommonSetting(ctx context.Context) (replication.Setting, error) {
	ids, err := m.StoringMembers(ctx)
	if err != nil {
		return replication.Setting{}, err
	}
	book, err := m.Book.readLocal(ctx)
	if err != nil {
		return replication.Setting{}, err
	}
	common := m.o.Copies
	for i, id := range ids {
		theirs := book[id].Copies
		if i == 0 && m.o.Edge && theirs != nil {
			common = *theirs
		}
		if theirs == nil || *theirs != common {
			return replication.Setting{Members: ids}, nil
		}
	}
	return replication.Setting{Copies: common, Members: ids}, nil
}

// WithoutEdges returns ids without the edges.
func (m *Membership) WithoutEdges(ctx context.Context, ids []peer.ID) ([]peer.ID, error) {
	helloLookup := m.helloLookup(ctx)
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
func (m *Membership) StoringMembers(ctx context.Context) ([]peer.ID, error) {
	ids, err := m.o.Consensus.RaftConfig.Peers(ctx)
	if err != nil {
		return nil, err
	}
	return m.WithoutEdges(ctx, ids)
}

// offeredCapacity returns the capacity for this peer's hello. An edge offers no space.
func (m *Membership) offeredCapacity(c Capacity) Capacity {
	c.Tags, c.Edge = m.o.Tags, m.o.Edge // also if the first measurement is late
	if c.Edge {
		c.FreeSpace = 0
	}
	return c
}
