package peer

import (
	"context"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/keystore"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/events"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/members/secrets"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/prefetch"
	"github.com/underlay/underlay/peer/publicnet"
	"github.com/underlay/underlay/peer/shared/files"
	"github.com/underlay/underlay/peer/shared/ipns"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/peer/shared/settings"
)

// The peer owns the parts that the methods in this file return. Callers must not close them.

// API returns the cluster's Go API.
func (p *Peer) API() API {
	return API{p.pinset, p.holdings, p.reconciler, p.members, p.secrets, p}
}

// Replicated returns the state that all members share.
func (p *Peer) Replicated() *consensus.Consensus { return p.consensus }

// Options returns the options that the peer was opened with.
func (p *Peer) Options() Options { return p.opts }

// Pinset returns the cluster's pins.
func (p *Peer) Pinset() *pins.Pinset { return p.pinset }

// LocalPins returns the local pins of this peer's node.
func (p *Peer) LocalPins() *ipfs.LocalPins { return p.localPins }

// Secrets returns the cluster's secret, and the keys that encrypt sealed values.
func (p *Peer) Secrets() *secrets.Secrets { return p.secrets }

// SharedKeys returns the private keys of the cluster's IPNS names.
func (p *Peer) SharedKeys() *keys.Keys { return p.keys }

// nodeIDs lists the IDs of the members' nodes. It omits members that have sent no hello yet.
func (p *Peer) nodeIDs(ctx context.Context) []peer.ID {
	nodes := []peer.ID{p.node.Identity}
	// Outside a cluster Peers fails, and only this peer's node is listed.
	ids, _ := p.consensus.RaftConfig.Peers(ctx)
	for _, id := range ids {
		if node := p.members.LastKnown(ctx, id).IPFS; node != "" {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Audit returns the cluster's audit log.
func (p *Peer) Audit() *events.AuditLog { return events.NewAuditLog(p.consensus) }

// IPNS returns the resolver of the cluster's names.
func (p *Peer) IPNS() *ipns.Service { return p.ipns }

// Node returns the embedded IPFS node. Its pins are this peer's local pins, but it resolves and
// publishes names through the cluster.
func (p *Peer) Node() *core.IpfsNode { return p.ipns.Node() }

// Keys returns the cluster's keystore and the IPNS key "self", as the account of ctx sees them.
// They include every change acknowledged before the call. If renames is set, the keystore renames a
// key atomically.
func (p *Peer) Keys(ctx context.Context, renames bool) (keystore.Keystore, crypto.PrivKey, error) {
	ring, err := p.keys.Open(ctx)
	if err != nil {
		return nil, nil, err
	}
	if renames {
		ring = ring.ForRename()
	}
	return ring.Keystore, ring.Self, nil
}

// MeansSelf reports whether a command's key option is an alias of the cluster's IPNS key "self",
// see [ipns.Service.MeansSelf].
func (p *Peer) MeansSelf(ctx context.Context, key string) bool {
	return p.ipns.MeansSelf(ctx, key)
}

// UncachedNames returns a name system without a cache, see [ipns.Service.Uncached].
func (p *Peer) UncachedNames() (namesys.NameSystem, error) { return p.ipns.Uncached() }

// Settings returns the shared settings of all peers' nodes.
func (p *Peer) Settings() *settings.Settings { return p.settings }

// Files returns this peer's copy of the cluster's mutable file system.
func (p *Peer) Files() *files.Files { return p.files }

// Public returns the service that connects this peer to the public IPFS network.
func (p *Peer) Public() *publicnet.Service { return p.public }

// Prefetcher returns the service that copies running uploads to their future holders.
func (p *Peer) Prefetcher() *prefetch.Prefetcher { return p.prefetcher }

// Events returns the feed of the cluster's events.
func (p *Peer) Events() *events.Feed {
	return events.NewFeed(events.FeedOptions{
		Log: p.consensus, MemberNames: p.MemberNames, Follow: p.holdings.Follow,
	})
}

// UnfinishedPins lists the CIDs whose pinning or unpinning on this peer has not finished; see
// reconcile.Reconciler.
func (p *Peer) UnfinishedPins(filter clusterapi.TrackerStatus, from clusterapi.Cid, backward bool,
	limit int) (cids []clusterapi.Cid, scanning bool) {
	return p.reconciler.UnfinishedPins(filter, from, backward, limit)
}
