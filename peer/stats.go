package peer

import (
	"context"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/reconcile"
)

// Stats are a peer's figures for monitoring.
type Stats struct {
	Consensus   consensus.Stats
	Pins        reconcile.Stats
	Members     members.Count
	Blocks      uint64 // size of the node's repository on the disk
	MaxBlocks   uint64 // its greatest size
	Space       ipfs.Space
	Disk        DiskSpace
	Public      PublicCount
	Collections CollectionCount
	// Traffic on the private network, in bytes.
	Received, Sent int64
}

// PublicCount is the node's state in the public IPFS network: whether it should join, and how many
// nodes it can ask.
type PublicCount struct {
	Joins   bool
	Known   int
	Overdue int64 // pins that it has failed to announce in time
}

// DiskSpace is the space of the data directory's file system, in bytes.
type DiskSpace struct{ Size, Free uint64 }

// CollectionCount counts the finished garbage collections on this peer's node.
type CollectionCount struct {
	Runs, Freed uint64 // Freed is in bytes
	Took        time.Duration
}

// statsTimeout bounds the calls of Stats to the node.
const statsTimeout = 2 * time.Second

// Stats may be called until Close. Unknown figures are 0.
func (p *Peer) Stats() Stats {
	ctx, cancel := context.WithTimeout(context.Background(), statsTimeout)
	defer cancel()
	traffic := p.bandwidth.GetBandwidthTotals()
	s := Stats{
		Consensus: p.consensus.Stats(), Pins: p.reconciler.Stats(), Members: p.others.Count(ctx),
		Disk: diskSpace(p.opts.Dir),
		Collections: CollectionCount{p.collections.runs.Load(), p.collections.freed.Load(),
			time.Duration(p.collections.nanoseconds.Load())},
		Received: traffic.TotalIn, Sent: traffic.TotalOut,
	}
	s.Space, _ = p.keeper.Space()
	s.Public.Joins, s.Public.Overdue = p.opts.Public, p.found.Overdue()
	s.Public.Known, _ = ipfs.PublicPeers(p.node, 0)
	if repo, err := p.connector.RepoStat(ctx); err == nil {
		s.Blocks, s.MaxBlocks = repo.RepoSize+uint64(s.Space.Cached), repo.StorageMax // not negative
	}
	return s
}

// RepoStat returns the size of the node's repository without cached blocks, and its greatest size.
func (p *Peer) RepoStat(ctx context.Context) (api.IPFSRepoStat, error) {
	return p.connector.RepoStat(ctx)
}

func diskSpace(dir string) DiskSpace {
	s, _ := disk.Measure(dir) // zero if unknown
	return DiskSpace{Size: uint64(s.Size), Free: uint64(s.Free)}
}
