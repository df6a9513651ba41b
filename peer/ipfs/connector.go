package ipfs

import (
	"context"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	kubopath "github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/coreapi"
	"github.com/ipfs/kubo/core/corerepo"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// Connector describes the embedded node in the types of IPFS Cluster.
type Connector struct {
	node *core.IpfsNode
	pins *LocalPins
	dir  string // the directory of the blocks, whose free space is measured
}

// NewConnector returns a connector to the node whose repository is in dir.
func NewConnector(node *core.IpfsNode, pins *LocalPins, dir string) *Connector {
	return &Connector{node: node, pins: pins, dir: dir}
}

// SwarmPeers lists the peers that the node is connected to.
func (c *Connector) SwarmPeers(context.Context) ([]peer.ID, error) {
	return c.node.PeerHost.Network().Peers(), nil
}

// RepoUsage describes the space of a repository, in bytes.
type RepoUsage struct {
	// RepoSize is without cached blocks. StorageMax is kubo's setting, or the space that the limits
	// and the file system allow, whichever is less. An outage of the cold place does not lower it.
	clusterapi.IPFSRepoStat
	// Free is the space that new blocks may take now.
	Free uint64
}

// Room returns the space that pins may take, if so many bytes of RepoSize are garbage. That frees
// no space while only the disk takes new blocks.
func (u RepoUsage) Room(garbage uint64) uint64 {
	if u.RepoSize+u.Free < u.StorageMax {
		return u.Free
	}
	return u.StorageMax - min(u.RepoSize-min(u.RepoSize, garbage), u.StorageMax)
}

// Usage measures the repository. Its free space decides how many pins this peer gets.
func (c *Connector) Usage(ctx context.Context) (u RepoUsage, err error) {
	size, err := corerepo.RepoSize(ctx, c.node)
	if err != nil {
		return u, fmt.Errorf("measure IPFS repository and its limit Datastore.StorageMax: %w", err)
	}
	volume, err := disk.Measure(c.dir)
	if err != nil {
		return u, err
	}
	free, cached, err := c.pins.store.freeSpace(volume)
	if err != nil {
		return u, err
	}
	u.RepoSize = size.RepoSize - min(size.RepoSize, uint64(cached))
	u.StorageMax = min(size.StorageMax, u.RepoSize+uint64(free))
	if capacity, ok := c.pins.store.Capacity(); ok {
		u.StorageMax = min(size.StorageMax, uint64(capacity))
	}
	u.Free = min(uint64(free), u.StorageMax-min(u.RepoSize, u.StorageMax))
	return u, nil
}

// RepoStat returns the sizes of Usage.
func (c *Connector) RepoStat(ctx context.Context) (clusterapi.IPFSRepoStat, error) {
	u, err := c.Usage(ctx)
	return u.IPFSRepoStat, err
}

// Resolve returns the CID at a client's IPFS or IPNS path. A bare CID is a path too.
func (c *Connector) Resolve(ctx context.Context, path string) (clusterapi.Cid, error) {
	found, err := c.resolve(ctx, path)
	if err != nil {
		return found, httperr.OfInput(err)
	}
	return found, nil
}

func (c *Connector) resolve(ctx context.Context, path string) (clusterapi.Cid, error) {
	p, err := kubopath.NewPath(path)
	if err != nil {
		p, err = kubopath.NewPath("/ipfs/" + path)
		if err != nil {
			return clusterapi.CidUndef, fmt.Errorf("parse path %q: %w", path, err)
		}
	}
	core, err := coreapi.NewCoreAPI(c.node)
	if err != nil {
		return clusterapi.CidUndef, fmt.Errorf("resolve %q: %w", path, err)
	}
	resolved, rest, err := core.ResolvePath(blocks.ForReader(ctx), p) // a full peer resolves too
	if err != nil {
		return clusterapi.CidUndef, fmt.Errorf("resolve %q: %w", path, err)
	}
	if len(rest) > 0 {
		return clusterapi.CidUndef, fmt.Errorf("resolve %q: it ends inside a block, and only "+
			"whole blocks can be pinned", path)
	}
	return clusterapi.NewCid(resolved.RootCid()), nil
}

// Addrs lists the addresses of a node, each with its ID at the end.
func Addrs(node *core.IpfsNode) []clusterapi.Multiaddr {
	return FullAddrs(node.Identity, OwnAddrs(node))
}

// FullAddrs returns a peer's addresses, each with its ID at the end.
func FullAddrs(id peer.ID, addrs []ma.Multiaddr) []clusterapi.Multiaddr {
	full, err := peer.AddrInfoToP2pAddrs(&peer.AddrInfo{ID: id, Addrs: addrs})
	if err != nil {
		return nil
	}
	out := make([]clusterapi.Multiaddr, len(full))
	for i, addr := range full {
		out[i] = clusterapi.NewMultiaddrWithValue(addr)
	}
	return out
}
