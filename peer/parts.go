package peer

import (
	"context"
	"crypto/tls"
	"net/http"
	"path/filepath"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/keystore"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/ahead"
	"github.com/underlay/underlay/peer/audit"
	"github.com/underlay/underlay/peer/events"
	"github.com/underlay/underlay/peer/files"
	"github.com/underlay/underlay/peer/found"
	"github.com/underlay/underlay/peer/moves"
	"github.com/underlay/underlay/peer/names"
	"github.com/underlay/underlay/peer/published"
	"github.com/underlay/underlay/peer/settings"
)

// API returns the cluster's Go API. It belongs to the peer.
func (p *Peer) API() API {
	return API{p.pinset, p.status, p.reconciler, p.others, p.placement, p.secrets, p}
}

// Replicated returns the state that all members share. It belongs to the peer.
func (p *Peer) Replicated() *consensus.Consensus { return p.consensus }

// nodeIDs lists the IDs of the members' nodes, as far as this peer has met them.
func (p *Peer) nodeIDs(ctx context.Context) []peer.ID {
	nodes := []peer.ID{p.node.Identity}
	for _, id := range p.consensus.Voters() {
		if node := p.others.LastKnown(ctx, id).IPFS; node != "" {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// AnswerDomains is the gateway's middleware for certificate challenges, domain checks and redirects
// to HTTPS.
func (p *Peer) AnswerDomains(next http.Handler) http.Handler {
	if next = p.domains.Wrap(next); p.certs != nil {
		return p.certs.Wrap(next)
	}
	return next
}

// TLS returns the configuration of the gateway's HTTPS listener. It needs Sites.HTTPS.
func (p *Peer) TLS() *tls.Config { return p.certs.TLS() }

// Audit returns the cluster's audit log.
func (p *Peer) Audit() *audit.Log { return audit.New(p.consensus) }

// IPNS returns the resolver of the cluster's names. It belongs to the peer.
func (p *Peer) IPNS() *names.Names { return p.names }

// Published returns the names under which people share content. They belong to the peer.
func (p *Peer) Published() *published.Published { return p.published }

// Node is the embedded IPFS node with its own local pins. It resolves and publishes names through
// the cluster. It belongs to the peer.
func (p *Peer) Node() *core.IpfsNode { return p.names.Node() }

// Keys returns the keystore of the cluster and the key called self, for the request of ctx. They
// include every change acknowledged before the call. If renames is set, the keystore renames a key
// atomically.
func (p *Peer) Keys(ctx context.Context, renames bool) (keystore.Keystore, crypto.PrivKey, error) {
	ring, err := p.keys.Open(ctx)
	if err != nil {
		return nil, nil, err
	}
	if renames {
		ring = ring.Renaming()
	}
	return ring.Keystore, ring.Self, nil
}

// MeansSelf reports whether a key's name is an alias of self, see [names.Names.MeansSelf].
func (p *Peer) MeansSelf(ctx context.Context, key string) bool {
	return p.names.MeansSelf(ctx, key)
}

// UncachedNames returns a name system without a cache, see [names.Names.Uncached].
func (p *Peer) UncachedNames() (namesys.NameSystem, error) { return p.names.Uncached() }

// HandOverKeys gives the keys and names of an account to another one, and counts them.
func (p *Peer) HandOverKeys(ctx context.Context, from string, to consensus.Owner) (int, error) {
	return p.keys.HandOverAll(ctx, from, to)
}

// FailedRenewals returns the gateway's certificates whose renewal has failed or is overdue.
func (p *Peer) FailedRenewals(ctx context.Context) ([]wire.Certificate, error) {
	if p.certs == nil {
		return nil, nil
	}
	return p.certs.FailedRenewals(ctx)
}

// Settings returns the shared settings of all peers' nodes.
func (p *Peer) Settings() *settings.Settings { return p.settings }

// Files returns this peer's part in the cluster's mutable file system. It belongs to the peer.
func (p *Peer) Files() *files.Files { return p.files }

// Found shows whether the public network finds content. It belongs to the peer.
func (p *Peer) Found() *found.Found { return p.found }

// Ahead copies running uploads to their future holders. It belongs to the peer.
func (p *Peer) Ahead() *ahead.Ahead { return p.ahead }

// Events returns the events of the cluster. They belong to the peer.
func (p *Peer) Events() *events.Feed {
	return events.New(events.Options{
		Log: p.consensus, Names: p.Names, Follow: p.status.Follow,
	})
}

// UnfinishedPins lists the outstanding work on this peer; see reconcile.Reconciler.
func (p *Peer) UnfinishedPins(filter api.TrackerStatus, from api.Cid, backward bool,
	limit int) (cids []api.Cid, scanning bool) {
	return p.reconciler.UnfinishedPins(filter, from, backward, limit)
}

// NewMoves returns this peer's adoptions and exports. Its only caller runs them alongside Serve.
func (p *Peer) NewMoves(buckets moves.Buckets) *moves.Moves {
	return moves.New(moves.Options{
		ID: p.ID(), Name: p.opts.Name, Dir: filepath.Join(p.opts.Dir, "moves"), Public: p.opts.Public,
		Dials: p.opts.Dials, State: p.consensus, Sealer: p.secrets, Node: p.node, Local: p.pins,
		Pinset: p.pinset, Keys: p.keys, Names: p.names, Published: p.published, Files: p.files,
		Settings: p.settings, Now: p.Now, Logger: p.logger, Recover: p.API().Recover,
		Account: p.opts.Sites.Account, Buckets: buckets, Connected: p.others.Connected,
	})
}
