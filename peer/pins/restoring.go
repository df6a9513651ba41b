package pins

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
)

// Restore commits the pins of one backup, in batches that must not run concurrently. The pins of
// earlier batches reduce the members' room for later batches.
type Restore struct {
	p *Pinset
	// members has the capacity that each member first reported. The field Coming includes the bytes
	// that the restore has assigned to the member. Later reports are ignored, because they omit the
	// blocks in transit.
	members map[peer.ID]placement.Member
	holders map[string][]peer.ID // the holders of each family's first restored version, by family
}

// minVersionBytes is the size from which a restore remembers the holders of a pin that has no
// family. Any such pin may turn out to have a later version, which should share its holders, but
// remembering them for all pins would take too much memory.
const minVersionBytes = 1 << 20

// BeginRestore returns a Restore, which need not be ended.
func (p *Pinset) BeginRestore() *Restore {
	return &Restore{p, make(map[peer.ID]placement.Member), make(map[string][]peer.ID)}
}

// placer chooses the holders for one attempt to commit restored pins.
type placer struct {
	cluster placement.Cluster
	stores  []peer.ID
	given   map[peer.ID]uint64   // the bytes that this commit attempt assigns to each member
	earlier map[string][]peer.ID // the holders of each family in the batches committed so far
	holders map[string][]peer.ID // the holders that this commit attempt chooses for each family
}

func (r *Restore) newPlacer(ctx context.Context) (*placer, error) {
	stores, err := r.p.storingMembers(ctx)
	if err != nil {
		return nil, err
	}
	cluster, err := r.p.o.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	for i := range cluster.Members {
		m := &cluster.Members[i]
		if first, known := r.members[m.ID]; known && first.Size == m.Size {
			m.Used, m.Room, m.Coming, m.Queue = first.Used, first.Room, first.Coming, first.Queue
		}
	}
	return &placer{cluster, stores, make(map[peer.ID]uint64), r.holders,
		make(map[string][]peer.ID)}, nil
}

// notePlaced records the holders that a placer has chosen, after its batch is committed.
func (r *Restore) notePlaced(by *placer) {
	for _, m := range by.cluster.Members {
		r.members[m.ID] = m
	}
	maps.Copy(r.holders, by.holders)
	for id, bytes := range by.given {
		r.p.o.Promise([]peer.ID{id}, bytes)
	}
}

// hasUsableHolders reports whether a pin needs no new holders. All listed holders must be storing
// members. A data pin must also list at least one, unless it is pinned on every peer.
func (pl *placer) hasUsableHolders(pin api.Pin) bool {
	unheld := pin.Type == api.DataType && !pin.IsPinEverywhere() && len(pin.Allocations) == 0
	return !unheld && !slices.ContainsFunc(pin.Allocations, pl.isNotStoring)
}

func (pl *placer) isNotStoring(id peer.ID) bool { return !slices.Contains(pl.stores, id) }

// choose returns the holders for an entry. It replaces listed holders that are not storing members
// with members that have room. If the pin fits nowhere, the member with the most room gets it
// anyway. That member then reports the failure, whereas nobody would try to fetch a pin without a
// holder.
func (pl *placer) choose(e pinset.Entry) ([]peer.ID, error) {
	if e.Pin.IsPinEverywhere() {
		return []peer.ID{}, nil // clients expect an empty list, not null
	}
	pin := placement.PinOf(e)
	pin.Holders = slices.DeleteFunc(slices.Clone(pin.Holders), pl.isNotStoring)
	pin.Min = max(1, pin.Min)
	pin.Max = max(pin.Min, pin.Max)
	pin.Along.Add, pin.Lacks = pl.family(pin.Key), make(map[peer.ID]uint64)
	for _, id := range pin.Along.Add {
		// Assume that a version fits on its family's holders. If not, the mover finds another holder.
		pin.Lacks[id] = 0
	}
	if holders := placement.Next(pin, pl.cluster).Begun(pin.Holders); len(holders) > 0 {
		return holders, nil
	}
	candidates := slices.DeleteFunc(slices.Clone(pl.cluster.Members),
		func(m placement.Member) bool { return !m.Stores() })
	if len(candidates) == 0 {
		return nil, tooFewPeers{errors.New("no member stores pins; add a peer that is not an edge")}
	}
	left := func(m placement.Member) float64 { return float64(m.Room) - float64(m.Coming) }
	return []peer.ID{slices.MinFunc(candidates, func(a, b placement.Member) int {
		return cmp.Or(cmp.Compare(a.Presence, b.Presence), cmp.Compare(left(b), left(a)))
	}).ID}, nil
}

// family returns the members to which this restore has assigned a version of the given family.
func (pl *placer) family(key string) []peer.ID {
	if holders, found := pl.earlier[key]; found {
		return holders
	}
	return pl.holders[key]
}

// count counts a new pin against the room of its holders. The versions of a family count once.
func (pl *placer) count(e pinset.Entry) {
	key := placement.PinOf(e).Key
	counted := pl.family(key)
	if counted == nil && (e.Family != "" || e.Bytes >= minVersionBytes) {
		pl.holders[key] = e.Pin.Allocations
	}
	for i, m := range pl.cluster.Members {
		if !m.Edge && !e.Pin.IsRemotePin(m.ID) && !slices.Contains(counted, m.ID) {
			pl.cluster.Members[i].Coming += e.Bytes
			pl.given[m.ID] += e.Bytes
		}
	}
}
