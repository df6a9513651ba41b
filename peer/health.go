package peer

import (
	"context"
	"fmt"
	"maps"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// Vitals returns this peer's state for the overview. It calls no other peer, so it needs no leader.
func (p *Peer) Vitals(ctx context.Context) (api.Vitals, error) {
	usage := p.usage.Get()
	v := api.Vitals{
		ID: p.ID().String(), Name: p.opts.Name, Version: p.opts.Version, Tags: p.opts.Tags,
		Edge: p.opts.Edge, Started: p.started,
		Memory:    memory(),
		Pins:      usage.pins,
		Transfers: p.transfers(),
		Upgrade:   p.upgrade(ctx),
		Apart:     p.members.Joiner.SplitWarnings(),
		Unmet:     p.members.UnreachableNodes(ctx),
		Public:    p.publicHealth(),
	}
	v.CopiesSetting = new(api.CopyRange(p.opts.copies()))
	var err error
	v.Consensus, err = p.consensusHealth(ctx)
	if err != nil {
		return v, err
	}
	v.SetAside, err = p.dir.SetAsideDirs()
	if err != nil {
		return v, fmt.Errorf("look for damaged data: %w", err)
	}
	v.Pins.Total, err = p.consensus.Len(ctx)
	if err != nil {
		return v, fmt.Errorf("count the pins: %w", err)
	}
	if usage.err != nil {
		return v, usage.err
	}
	repo, space := usage.repo, usage.blocks
	v.Disk = api.DiskVitals{
		Used: repo.RepoSize, Free: repo.Free,
		Garbage: min(repo.RepoSize, p.maintainer.Garbage()),
		Cached:  uint64(space.Cached), Repaired: uint64(space.Repaired),
		Damaged: uint64(space.Missing), FullIn: int64(space.FullIn.Seconds()),
		Verified: space.Verified,
	}
	v.Cold = coldVitals(space.Cold)
	return v, nil
}

func (p *Peer) consensusHealth(ctx context.Context) (v api.ConsensusVitals, err error) {
	status := p.consensus.Status()
	v = api.ConsensusVitals{Term: status.Term, Voter: status.Voter, Applied: status.Applied,
		LastContactMs: status.LastContact.Milliseconds(), StepDowns: p.consensus.Leadership.StepDowns()}
	if status.Leader != "" {
		v.Leader = status.Leader.String()
	}
	if len(status.Waiting) > 0 {
		v.Waiting = make(map[string]string)
	}
	for id, why := range status.Waiting {
		v.Waiting[id.String()] = why
	}
	v.Chosen, err = p.lead.IsChosen(ctx)
	if err != nil {
		return v, err
	}
	v.Spare, err = p.IsSpare(ctx)
	return v, err
}

// memory returns the resident memory reported by the kernel, matching the metrics and system tools.
// If that is unavailable, it uses the Go runtime's count.
func memory() api.MemoryVitals {
	m := api.MemoryVitals{Used: residentBytes()}
	if m.Used == 0 {
		samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"},
			{Name: "/memory/classes/heap/released:bytes"}}
		metrics.Read(samples)
		m.Used = samples[0].Value.Uint64() - samples[1].Value.Uint64()
	}
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		m.Limit = uint64(limit)
	}
	return m
}

// residentBytes returns the resident memory of this process in bytes, or 0 on systems without
// /proc.
func residentBytes() uint64 {
	text, err := os.ReadFile("/proc/self/statm")
	if fields := strings.Fields(string(text)); err == nil && len(fields) > 1 {
		// If this field from /proc is not a number, pages is 0, which means an unknown size.
		pages, _ := strconv.ParseUint(fields[1], 10, 64)
		return pages * uint64(os.Getpagesize())
	}
	return 0
}

// IsSpare reports whether this peer is a spare. A learner, which still waits for its vote, is not.
func (p *Peer) IsSpare(ctx context.Context) (bool, error) {
	spares, err := p.consensus.RaftConfig.Spares(ctx)
	if err != nil {
		return false, err
	}
	return slices.Contains(spares, p.ID()), nil
}

// Caution returns a warning that names the new members still missing a vote or their pins, or "".
// While there is a warning, no further disk may be replaced. Caution calls no other peer.
func (p *Peer) Caution(ctx context.Context) string {
	names, err := p.members.MemberNames(ctx)
	if err != nil {
		// A peer that is in no cluster returns no warning, because Peer.Ready reports that problem.
		return ""
	}
	spares, err := p.consensus.RaftConfig.Spares(ctx)
	if err != nil {
		return "do not replace another disk yet: " + err.Error()
	}
	voters := p.consensus.RaftConfig.Voters()
	called := make(map[string]int)
	for _, name := range names {
		called[name]++
	}
	var why []string
	for _, id := range slices.Sorted(maps.Keys(names)) {
		name := names[id]
		// Add the ID to a missing or ambiguous name. A replaced member and its successor share a name.
		if name == "" || called[name] > 1 {
			name = strings.TrimSpace(name + " (" + id.String() + ")")
		}
		votes := slices.Contains(voters, id)
		switch {
		case votes && len(voters) > 3 && len(voters)%2 == 0 && !p.members.Contacts.Alive(id):
			// An even number of voters suggests that this unresponsive voter's replacement already votes,
			// and that the old member has not been removed yet.
			why = append(why, name+" does not answer")
		case !votes && !slices.Contains(spares, id):
			why = append(why, name+" has no vote yet")
		case p.isFetching(id):
			why = append(why, name+" is still fetching its pins")
		}
	}
	if len(why) == 0 {
		return ""
	}
	return "do not replace another disk yet: " + strings.Join(why, ", ")
}

// isFetching reports whether a new member is still fetching its pins.
func (p *Peer) isFetching(id peer.ID) bool {
	if id == p.ID() {
		return p.startedEmpty && p.reconciler.Backfilling()
	}
	return p.members.Contacts.Fetching(id)
}

// Links lists the current connections of this peer and of its node. It calls no other peer.
func (p *Peer) Links(ctx context.Context) (api.Links, error) {
	found := api.Links{Node: p.node.Identity.String(), Peers: []string{}, Swarm: []string{}}
	names, err := p.MemberNames(ctx)
	if err != nil {
		return found, err
	}
	for id := range names {
		if id != p.ID() && p.members.Contacts.Responds(id) {
			found.Peers = append(found.Peers, id.String())
		}
	}
	swarm, err := p.connector.SwarmPeers(ctx)
	if err != nil {
		return found, fmt.Errorf("list the connections of the node: %w", err)
	}
	for _, id := range swarm {
		found.Swarm = append(found.Swarm, id.String())
	}
	return found, nil
}

// Stats are a peer's metrics for monitoring.
type Stats struct {
	Consensus consensus.Stats
	Pins      reconcile.Stats
	Members   members.Count
	Blocks    uint64 // size of the node's repository on the disk
	MaxBlocks uint64 // limit for the size of the repository
	Space     ipfs.Space
	// Disk is the space of the file system that has the data directory.
	Disk disk.Space
	// Public describes the node in the public IPFS network. It is nil if the node does not join it.
	Public      *api.PublicVitals
	Collections CollectionCount
	// Traffic on the private network, in bytes.
	Received, Sent int64
	// Messages is the number of messages sent on the private network, by protocol.
	Messages map[string]uint64
	IO       disk.IOCounts
}

// CollectionCount counts the finished garbage collections on this peer's node.
type CollectionCount struct {
	Runs, Freed uint64 // number of collections, and bytes freed
	Took        time.Duration
}

// Stats returns this peer's metrics, with 0 for each unknown value. It may be called until Close.
func (p *Peer) Stats() Stats {
	ctx := context.Background()
	traffic := p.bandwidth.GetBandwidthTotals()
	s := Stats{
		Consensus: p.consensus.Stats(), Pins: p.reconciler.Stats(), Members: p.members.Book.Count(ctx),
		Collections: CollectionCount{p.collections.runs.Load(), p.collections.freed.Load(),
			time.Duration(p.collections.nanoseconds.Load())},
		Received: traffic.TotalIn, Sent: traffic.TotalOut,
		Messages: p.bandwidth.Messages(), IO: p.disks.Counts(), Public: p.publicHealth(),
	}
	usage := p.usage.Get()
	s.Disk, s.Space = usage.volume, usage.blocks
	if c := s.Space.Cold; c != nil { // an outage of the place has alerts of its own
		s.Space.Free = max(0, c.Max-int64(usage.repo.RepoSize))
	}
	// The size of the cached blocks is never negative, so the conversion is safe.
	s.Blocks, s.MaxBlocks = usage.repo.RepoSize+uint64(s.Space.Cached), usage.repo.StorageMax
	return s
}

// RepoStat returns the size of the node's repository without cached blocks, and its maximum size.
func (p *Peer) RepoStat(ctx context.Context) (clusterapi.IPFSRepoStat, error) {
	return p.connector.RepoStat(ctx)
}

// Verify checks all blocks of this peer, and reports its progress. If repair is set, it then waits
// until the damaged blocks have been fetched from other peers, or until the fetching stalls. If
// cold is set, it also reads the cold packs from their place.
func (p *Peer) Verify(ctx context.Context, repair, cold bool, report func(api.BlockCheck)) error {
	id := p.ID().String()
	return p.maintainer.Verify(ctx, repair, cold, func(v ipfs.Verification) {
		report(api.BlockCheck{Peer: id, Checked: v.Checked, Total: v.Total, Damaged: v.Damaged,
			Repaired: v.Repaired})
	})
}
