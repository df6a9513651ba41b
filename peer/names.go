package peer

import (
	"context"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/keystore"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/audit"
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
		Sites: p.opts.Sites,
	})
	if err != nil {
		return err
	}
	p.connector = ipfs.NewConnector(p.Node(), p.pins, p.dir.IPFS())
	return nil
}

func (p *Peer) openPublished(context.Context) error {
	p.published = published.Open(published.Options{State: p.consensus, Names: p.names, Keys: p.keys,
		Pins: p.pinset, Locker: p.node.Blockstore,
		Now: p.Now, Sites: p.opts.Sites, Logger: p.logger})
	p.onClose("published names", p.published.Close)
	return nil
}

// Audit returns the cluster's audit log.
func (p *Peer) Audit() *audit.Log { return audit.New(p.consensus) }

// PublishedAt reports whether a label or host name leads to a published name, and the name of its
// file if that is a single one.
func (p *Peer) PublishedAt(ctx context.Context, address string) (file string, ok bool) {
	return p.names.PublishedAt(ctx, address)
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

// HandOverKeys gives the keys and names of an account to another one, and counts them.
func (p *Peer) HandOverKeys(ctx context.Context, from string, to consensus.Owner) (int, error) {
	return p.keys.HandOverAll(ctx, from, to)
}

// Held fetches blocks from the members' nodes only. They have pinned content, the shared files, and
// blocks that no collection has removed yet.
func (p *Peer) Held() exchange.Interface { return p.others.Blocks() }
