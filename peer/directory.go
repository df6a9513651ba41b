package peer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs"
)

// AnnounceGateway adds the gateway's address to the addresses that the node announces in the public
// network. A nil addr removes it.
func (p *Peer) AnnounceGateway(addr ma.Multiaddr) { ipfs.AnnounceGateway(p.node, addr) }

// Directory answers queries from outside the cluster: which CIDs are pins, which nodes have a
// block, and where they are. It never queries the public network, and needs no leader.
type Directory struct{ p *Peer }

// Directory returns the cluster's Directory, which answers routing queries.
func (p *Peer) Directory() Directory { return Directory{p} }

// Holders returns the nodes of the live members that have a block. It returns none for the root of
// a private object. The object's other blocks are not hidden, but their CIDs can be learned only
// from the root.
func (d Directory) Holders(ctx context.Context, c cid.Cid) ([]peer.ID, error) {
	members, err := ipfs.Members(d.p.node)
	if err != nil {
		return nil, err
	}
	// Query the members even for a private block, so that the response time does not distinguish it
	// from an unknown block.
	nodes, err := members.Holders(ctx, c)
	if err != nil {
		return nil, err
	}
	if private, err := d.isPrivate(ctx, c); private || err != nil {
		return nil, err
	}
	return nodes, nil
}

// isPrivate reports whether a block is the root of a pin whose claims are all private. Blocks are
// stored by hash, so it checks the hash both as a raw CID and as a dag-pb CID.
func (d Directory) isPrivate(ctx context.Context, c cid.Cid) (bool, error) {
	var claims []pinset.Claim
	for _, codec := range []uint64{cid.Raw, cid.DagProtobuf} {
		entry, err := d.p.consensus.Local().Entry(ctx, clusterapi.NewCid(cid.NewCidV1(codec, c.Hash())))
		if err != nil && !errors.Is(err, state.ErrNotFound) {
			return false, fmt.Errorf("read the claims on %s: %w", c, err)
		}
		claims = append(claims, entry.Claims...)
	}
	return len(claims) > 0 && !slices.ContainsFunc(claims, isPublic), nil
}

// IsPin reports whether this peer's applied state has a pin with a public claim on either version
// of a CID.
func (d Directory) IsPin(ctx context.Context, c cid.Cid) (bool, error) {
	versions := []cid.Cid{c}
	if p := c.Prefix(); p.Version == 0 {
		versions = append(versions, cid.NewCidV1(cid.DagProtobuf, c.Hash()))
	} else if v0, err := cid.Cast(c.Hash()); err == nil && v0.Version() == 0 && v0.Type() == p.Codec {
		versions = append(versions, v0)
	}
	for _, version := range versions {
		entry, err := d.p.consensus.Local().Entry(ctx, clusterapi.NewCid(version))
		if err != nil {
			return false, fmt.Errorf("read the claims on %s: %w", version, err)
		}
		if slices.ContainsFunc(entry.Claims, isPublic) {
			return true, nil
		}
	}
	return false, nil
}

// Applied returns a number that changes after each change of this peer's applied state.
func (d Directory) Applied() uint64 { return d.p.consensus.Applied() }

// catchUpTimeout bounds CatchUp. It covers a usual election.
const catchUpTimeout = 3 * time.Second

// CatchUp waits until this peer has applied all acknowledged pins. Without a leader it returns nil,
// and the last known pins apply.
func (d Directory) CatchUp(ctx context.Context) error {
	if !d.p.consensus.HasLeader() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if err := d.p.consensus.Barrier(ctx); err != nil && d.p.consensus.HasLeader() {
		return fmt.Errorf("catch up with the pins: %w", err)
	}
	return nil
}

// Addrs returns the public addresses of a live member's node. It returns none for other nodes, or
// if this peer is not in the public network.
func (d Directory) Addrs(ctx context.Context, node peer.ID) (addrs []ma.Multiaddr) {
	p := d.p
	if !p.opts.Public {
		return nil
	}
	if node == p.node.Identity {
		return ma.FilterAddrs(ipfs.OwnAddrs(p.node), manet.IsPublicAddr)
	}
	// Outside a cluster Peers fails, and no address is returned.
	ids, _ := p.consensus.RaftConfig.Peers(ctx)
	for _, id := range ids {
		if known := p.members.LastKnown(ctx, id); known.IPFS == node && p.members.Contacts.Alive(id) {
			for _, full := range known.IPFSAddresses {
				if addr, _ := peer.SplitAddr(full.Value()); manet.IsPublicAddr(addr) {
					addrs = append(addrs, addr)
				}
			}
		}
	}
	return addrs
}

// Record returns the record that the cluster has published for a name, or nil.
func (d Directory) Record(ctx context.Context, name ipns.Name) ([]byte, error) {
	return d.p.ipns.OwnRecord(ctx, name)
}
