package peer

import (
	"context"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/publicnet"
)

const (
	// announcers is the number of members that announce a pin to the public network.
	announcers = 2

	lookForPublic  = 10 * time.Second
	rememberPublic = time.Hour
)

func (p *Peer) openAnnouncements(context.Context) error {
	p.announcements = publicnet.NewMonitor(publicnet.MonitorOptions{Public: p.opts.Public,
		Node: p.node, Pins: p.localPins,
		Members: p, Mine: p.announces, Name: p.lookUpName, Logger: p.logger})
	return nil
}

// selectAnnounced sets the content that the node announces, as soon as this peer knows the members,
// the pins and the files.
func (p *Peer) selectAnnounced(ctx context.Context) error {
	select {
	case <-p.consensus.Ready(ctx):
		_ = p.files.CatchUp(ctx) // on failure the next round announces the rest
	case <-ctx.Done():
	}
	if ctx.Err() == nil {
		ipfs.Announce(p.node, ipfs.Announced{Files: p.files.Each, Mine: p.announces})
	}
	return nil
}

// servePublic keeps the node in the public network, and announces new pins there, until ctx ends.
func (p *Peer) servePublic(ctx context.Context) error {
	if !p.opts.Public {
		return p.selectAnnounced(ctx) // the operator may have a DHT of their own
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return p.selectAnnounced(ctx) })
	g.Go(func() error { return p.announcements.Serve(ctx) })
	g.Go(func() error {
		return publicnet.Serve(ctx, publicnet.Options{
			ID: p.ID(), Node: p.node, Values: p.consensus, Logger: logging.Named(p.logger, logging.Blocks),
			Look: lookForPublic, Remember: rememberPublic,
		})
	})
	g.Go(func() error {
		_ = p.reconciler.Follow(ctx, func(c reconcile.Change) error { // returns only when ctx ends
			if c.Status == api.TrackerStatusPinned && p.announces(c.Cid.Cid) {
				if err := ipfs.AnnounceNow(p.node, c.Cid.Cid); err != nil {
					p.logger.Debug("cannot announce a new pin; the next round will", "cid", c.Cid, "error", err)
				}
			}
			return nil
		})
		return nil
	})
	return g.Wait()
}

// announces reports whether this member announces a pin or a block of the files. All members
// compute the same result without communicating. Nobody announces private content.
func (p *Peer) announces(c cid.Cid) bool {
	if c.Prefix().MhType == multihash.IDENTITY { // the CID contains the content
		return false
	}
	ctx := context.Background() // the call reads local state only
	entry, err := p.consensus.Local().Entry(ctx, api.NewCid(c))
	if err != nil {
		entry = pinset.Entry{} // all storing members hold the files
	}
	isPublic := func(c pinset.Claim) bool { return !consensus.IsPrivate(c) }
	if len(entry.Claims) > 0 && !slices.ContainsFunc(entry.Claims, isPublic) {
		return false
	}
	holders, err := p.holdings.Holders(ctx, entry.Pin)
	if err != nil {
		return !p.opts.Edge // a second announcement is better than none
	}
	order := placement.Rank(c.KeyString(), holders)
	return slices.Contains(order[:min(announcers, len(order))], p.ID())
}
