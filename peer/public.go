package peer

import (
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/publicnet"
)

func (p *Peer) openPublic(context.Context) (err error) {
	p.public, err = publicnet.New(publicnet.Options{
		Public: p.opts.Public, Node: p.node, Pins: p.localPins, Values: p.consensus, Members: p,
		Names: p.ipns, Logger: logging.Named(p.logger, logging.Blocks), Alive: p.members.Contacts.Alive,
		Stores: p.members.StoringMembers, Holders: p.publicHolders, Trees: p.files.HeldRoots,
		Site: p.lookUpName, NoSelfChecks: p.opts.Volunteer,
	})
	return err
}

// servePublic keeps the node in the public network, and announces content there or in a private
// one, until ctx ends.
func (p *Peer) servePublic(ctx context.Context) error {
	if !p.public.HasWork() {
		return p.selectAnnounced(ctx)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return p.selectAnnounced(ctx) })
	g.Go(func() error {
		p.public.Serve(ctx, p.consensus.Ready(ctx))
		return nil
	})
	g.Go(func() error {
		// Follow returns only when ctx ends, so its error is not a failure.
		_ = p.reconciler.Follow(ctx, func(c reconcile.Change) error {
			if c.Status == clusterapi.TrackerStatusPinned {
				p.public.Pinned(c.Cid.Cid)
			}
			return nil
		})
		return nil
	})
	return g.Wait()
}

// selectAnnounced chooses the content that kubo announces daily in the DHT. It first waits until
// this peer knows the members, the pins and the files.
func (p *Peer) selectAnnounced(ctx context.Context) error {
	select {
	case <-p.consensus.Ready(ctx):
		// If the files cannot be fetched now, their missing blocks are included in one of kubo's later
		// daily announcements.
		_ = p.files.CatchUp(ctx)
	case <-ctx.Done():
	}
	if ctx.Err() == nil {
		ipfs.Announce(p.node, ipfs.AnnounceSelection{Mine: p.public.Announces,
			Files: func(ctx context.Context, f func(cid.Cid) error) error {
				return ipfs.EachStored(ctx, p.node.Blockstore, p.public.Trees(ctx), f)
			}})
	}
	return nil
}

// publicHealth describes the node in the public IPFS network. It returns nil if the node does not
// join that network.
func (p *Peer) publicHealth() *api.PublicVitals {
	if !p.opts.Public {
		return nil
	}
	v := p.public.Health()
	v.Unpublished = p.ipns.Unpublished()
	return &v
}

// publicHolders lists the holders of a pin. It returns none if the pin has no public claim.
func (p *Peer) publicHolders(ctx context.Context, c cid.Cid) ([]peer.ID, error) {
	entry, err := p.consensus.Local().Entry(ctx, clusterapi.NewCid(c))
	if err != nil || !slices.ContainsFunc(entry.Claims, isPublic) {
		return nil, err
	}
	return p.holdings.Holders(ctx, entry.Pin)
}

func isPublic(c pinset.Claim) bool { return !authz.IsPrivate(c) }
