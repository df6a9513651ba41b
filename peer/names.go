package peer

import (
	"context"
	"crypto/tls"
	"net/http"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/keystore"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/peer/audit"
	"github.com/underlay/underlay/peer/certs"
	"github.com/underlay/underlay/peer/domains"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/keys"
	"github.com/underlay/underlay/peer/names"
	"github.com/underlay/underlay/peer/published"
)

// openNames opens the keys and the names of the cluster, and the node that uses them.
func (p *Peer) openNames(context.Context) (err error) {
	note := p.opts.NoteFailure
	if note == nil {
		note = func(_ context.Context, err error) error { return err }
	}
	p.keys = keys.New(p.consensus, p.secrets)
	p.names, err = names.New(names.Options{
		Node: p.node, Values: p.consensus, Keys: p.keys, Note: note, Now: p.Now,
		Sites: p.opts.Sites.Domains.Sites, Nodes: p.nodeIDs,
		Follow: func(ctx context.Context, name ipns.Name, to path.Path, ops []consensus.Op) error {
			return p.published.Follow(ctx, name, to, ops)
		},
	})
	if err != nil {
		return err
	}
	p.connector = ipfs.NewConnector(p.Node(), p.pins, p.dir.IPFS())
	return nil
}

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

// Sites configure published names, their domains and their certificates.
type Sites struct {
	published.Outside
	Domains domains.Settings
	HTTPS   *certs.Settings // nil: the gateway serves no HTTPS
}

func (p *Peer) openPublished(context.Context) error {
	sites := p.opts.Sites
	hosts := domains.Options{Settings: sites.Domains, NameAt: p.names.At, Dials: p.opts.Dials}
	if sites.HTTPS != nil {
		p.certs = certs.Open(certs.Options{Settings: *sites.HTTPS, State: p.consensus,
			Sealer: p.secrets, Serves: domains.New(hosts).Serves, Now: p.Now, Logger: p.logger})
		p.onClose("certificates", p.certs.Close)
		hosts.Certs = p.certs
	}
	p.domains = domains.New(hosts)
	p.published = published.Open(published.Options{Outside: sites.Outside, State: p.consensus,
		Names: p.names, Keys: p.keys, Domains: p.domains, Pins: p.pinset, DAG: p.node.DAG,
		Locker: p.node.Blockstore, Now: p.Now, Logger: p.logger})
	p.onClose("published names", p.published.Close)
	return nil
}

func (p *Peer) nameDuties() []duty.Duty {
	duties := append(p.published.Duties(), p.names.Republishing(), p.names.RecordingNodes())
	if p.certs != nil {
		duties = append(duties, p.certs.Duties()...)
	}
	return duties
}

// AnswerDomains is the gateway's step for certificate challenges, domain checks and redirects to
// HTTPS.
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

// NameAt returns the published name at an address, see [names.Names.At].
func (p *Peer) NameAt(ctx context.Context, address string) (wire.Name, bool) {
	return p.names.At(ctx, address)
}

// Published returns the names under which people share content. They belong to the peer.
func (p *Peer) Published() *published.Published { return p.published }

// Node is the embedded IPFS node with its own local pins. It resolves and publishes names through
// the cluster. It belongs to the peer.
func (p *Peer) Node() *core.IpfsNode { return p.names.Node() }

// PublicNode is Node for read-only clients. Records that they store with its routing go only to the
// network, not into the state of the cluster.
func (p *Peer) PublicNode() *core.IpfsNode { return p.names.PublicNode() }

// NamesOver resolves the cluster's names by its records, and all other names by wider.
func (p *Peer) NamesOver(wider namesys.NameSystem) namesys.NameSystem { return p.names.Over(wider) }

// Keys returns the keystore of the cluster and the key called self, for the request of ctx. They
// have everything that was acknowledged before the call. With renames the keystore renames a key in
// one step.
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

// HandOverKeys gives the keys and names of an account to another one, and counts them.
func (p *Peer) HandOverKeys(ctx context.Context, from string, to consensus.Owner) (int, error) {
	return p.keys.HandOverAll(ctx, from, to)
}

// Held fetches blocks from the members' nodes only. They have pinned content, the shared files, and
// blocks that no collection has removed yet.
func (p *Peer) Held() exchange.Interface { return p.others.Blocks() }

// Unrenewed returns the gateway's certificates whose renewal has failed or is overdue.
func (p *Peer) Unrenewed(ctx context.Context) ([]wire.Certificate, error) {
	if p.certs == nil {
		return nil, nil
	}
	return p.certs.Unrenewed(ctx)
}
