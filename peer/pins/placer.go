package pins

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/peer/pins/placement"
)

// Restore commits the pins of one backup, in batches that must not run concurrently. The pins of
// earlier batches reduce the members' free space for later batches.
type Restore struct {
	state     *consensus.Consensus
	allocator *Allocator
	saved     backup.Holders
	// targets is chosen for the first batch, by the IDs of the saved holders.
	targets map[peer.ID]target
	// members has the capacity that each member first reported. The field Reserved includes the bytes
	// that the restore has assigned to the member or reserved on it. Later reports are ignored,
	// because they omit the blocks in transit.
	members map[peer.ID]placement.Member
	holders map[string][]peer.ID // the holders of each family's first restored version, by family
}

// minVersionBytes is the size from which a restore remembers the holders of a pin that has no
// family. Any such pin may turn out to have a later version, which should share its holders, but
// remembering them for all pins would take too much memory.
const minVersionBytes = 1 << 20

// BeginRestore returns a Restore, which need not be ended. saved describes the holders of all
// pins that it will commit. If that is empty, each pin gets its holders on its own.
func (p *Pinset) BeginRestore(saved backup.Holders) *Restore {
	return &Restore{state: p.o.Consensus, allocator: p.Allocator, saved: saved,
		members: make(map[peer.ID]placement.Member), holders: make(map[string][]peer.ID)}
}

// placer chooses the holders for one attempt to commit restored pins.
type placer struct {
	cluster  placement.Cluster
	stores   []peer.ID
	assigned map[peer.ID]uint64   // the bytes that this commit attempt assigns to each member
	earlier  map[string][]peer.ID // the holders of each family in the batches committed so far
	holders  map[string][]peer.ID // the holders that this commit attempt chooses for each family

	targets map[peer.ID]target
}

func (r *Restore) newPlacer(ctx context.Context) (*placer, error) {
	stores, err := r.allocator.storingMembers(ctx)
	if err != nil {
		return nil, err
	}
	cluster, err := r.allocator.cluster(ctx)
	if err != nil {
		return nil, err
	}
	if r.targets == nil {
		r.targets = chooseTargets(r.saved, cluster)
	}
	for i := range cluster.Members {
		m := &cluster.Members[i]
		if first := r.members[m.ID]; first.Size > 0 {
			m.Used, m.FreeSpace, m.Reserved, m.Queue = first.Used, first.FreeSpace, first.Reserved,
				first.Queue
			continue
		}
		for _, s := range r.targets {
			if s.id == m.ID {
				m.Reserved += s.load
			}
		}
	}
	return &placer{cluster, stores, make(map[peer.ID]uint64), r.holders,
		make(map[string][]peer.ID), r.targets}, nil
}

// notePlaced records the holders that a placer has chosen, after its batch is committed.
func (r *Restore) notePlaced(by *placer) {
	for _, m := range by.cluster.Members {
		r.members[m.ID] = m
	}
	maps.Copy(r.holders, by.holders)
	for id, bytes := range by.assigned {
		r.allocator.reserve([]peer.ID{id}, bytes)
	}
}

// hasUsableHolders reports whether a pin needs no new holders. All listed holders must be storing
// members. A data pin must also list at least one, unless it is pinned on every peer.
func (pl *placer) hasUsableHolders(pin clusterapi.Pin) bool {
	unheld := pin.Type == clusterapi.DataType && !pin.IsPinEverywhere() && len(pin.Allocations) == 0
	return !unheld && !slices.ContainsFunc(pin.Allocations, pl.isNotStoring)
}

func (pl *placer) isNotStoring(id peer.ID) bool { return !slices.Contains(pl.stores, id) }

// release frees the space that is reserved for a saved pin. It returns that space by target.
func (pl *placer) release(pin backup.Pin) map[peer.ID]uint64 {
	shares := make(map[peer.ID]uint64)
	for _, id := range pin.Allocations {
		s := pl.targets[id]
		for i, m := range pl.cluster.Members {
			if m.ID == s.id {
				shares[m.ID] = s.share(pin.Bytes)
				pl.cluster.Members[i].Reserved -= min(m.Reserved, shares[m.ID])
			}
		}
	}
	return shares
}

// withTargets returns the storing holders of a pin, and the targets of the others. Targets
// are only fallbacks if they seem too full, or needlessly share a zone with another holder.
func (pl *placer) withTargets(pin placement.Pin) (holders, fallbacks []peer.ID) {
	holders = slices.DeleteFunc(slices.Clone(pin.Holders), pl.isNotStoring)
	survivors := len(holders)
	for _, id := range pin.Holders {
		s := pl.targets[id]
		m, _ := pl.cluster.Member(s.id)
		if !m.Stores() || m.FreeSpace < pin.Size || slices.Contains(holders, m.ID) ||
			len(holders) >= pin.Max {
			continue
		}
		if m.Fits(s.share(pin.Size)) || slices.Contains(pl.family(pin.Key), m.ID) {
			holders = append(holders, m.ID)
		} else {
			fallbacks = append(fallbacks, m.ID)
		}
	}
	for len(holders) > survivors &&
		placement.PoorlySpread(placement.Pin{Holders: holders}, pl.cluster) {
		last := len(holders) - 1
		holders, fallbacks = holders[:last], append(fallbacks, holders[last])
	}
	return holders, fallbacks
}

// choose returns the holders for an entry. It replaces listed holders that are not storing members
// with their targets, or else with members that have space. If the pin fits nowhere, the member
// with the most free space gets it anyway. That member then reports the failure, whereas nobody
// would try to fetch a pin without a holder.
func (pl *placer) choose(e pinset.Entry) ([]peer.ID, error) {
	if e.Pin.IsPinEverywhere() {
		return []peer.ID{}, nil // clients expect an empty list, not null
	}
	pin := placement.PinOf(e)
	pin.Min = max(1, pin.Min)
	pin.Max = max(pin.Min, pin.Max)
	holders, fallbacks := pl.withTargets(pin)
	pin.Holders = holders
	pin.Min = max(pin.Min, min(pin.Max, len(holders)+len(fallbacks)))
	pin.SiblingStep.Add, pin.MissingBytes = pl.family(pin.Key), make(map[peer.ID]uint64)
	for _, id := range pin.SiblingStep.Add {
		// Assume that a version fits on its family's holders. If not, the mover finds another holder.
		pin.MissingBytes[id] = 0
	}
	holders = placement.Next(pin, pl.cluster).ApplyAdds(holders)
	for _, id := range fallbacks {
		if len(holders) < pin.Min && !slices.Contains(holders, id) {
			holders = append(holders, id)
		}
	}
	if len(holders) > 0 {
		return holders, nil
	}
	candidates := slices.DeleteFunc(slices.Clone(pl.cluster.Members),
		func(m placement.Member) bool { return !m.Stores() })
	if len(candidates) == 0 {
		return nil, tooFewPeers{errors.New("no member stores pins; add a peer that is not an edge")}
	}
	left := func(m placement.Member) float64 { return float64(m.FreeSpace) - float64(m.Reserved) }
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

// count counts a new pin against the free space of its holders: on a target with its share of the
// reserved space, and elsewhere with its size, but only once for the versions of a family.
func (pl *placer) count(e pinset.Entry, shares map[peer.ID]uint64) {
	key := placement.PinOf(e).Key
	counted := pl.family(key)
	if counted == nil && (e.Family != "" || e.Bytes >= minVersionBytes) {
		pl.holders[key] = e.Pin.Allocations
	}
	for i, m := range pl.cluster.Members {
		bytes := shares[m.ID]
		if bytes == 0 && !slices.Contains(counted, m.ID) {
			bytes = e.Bytes
		}
		if !m.Edge && !e.Pin.IsRemotePin(m.ID) {
			pl.cluster.Members[i].Reserved += bytes
			pl.assigned[m.ID] += bytes
		}
	}
}
