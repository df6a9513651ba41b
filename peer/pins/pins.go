// Package pins changes the pins of the cluster: their claims, holders, expiry and quota charges.
//
// Promise: changes are compare-and-swap on the pin's revision, so no concurrent change is lost. The
// log entry contains the holders and the times, so all members agree on them. The blocks of a pin
// stay on this peer until the outcome of its commit is known. Content is replaced only when its
// successor has the copies that an acknowledgement needs.
//
// Not promised: that members follow the pinset. Package reconcile ensures that, and package
// mover transfers pins to other holders.
//
// Nouns:
//
//   - A claim is one owner's demand for a CID. A pin exists while it has claims. A pin's
//     entry is the pin with all its claims; see [pinset.Entry].
//   - The owner of ctx is the account that a call acts for; see [authz.OwnerOf].
//   - A value, or record, is a key with data in the replicated state, apart from the pins.
//   - A [Resource] is a kind of thing that accounts own, such as buckets. Its roots are the
//     references from its records to content.
//   - A holder is a member that must store the content of a pin.
//   - A write is one request that stores or fetches content, and commits claims on it; see [Write].
//   - To gather a pin is to bring all its blocks onto one member before the commit.
//   - A spill target is another member that stores the blocks of a write, within the write's spill;
//     see package spill.
//   - A successor is content that replaces other content in one commit, as in an overwrite.
//   - In a trial, a holder fetches content before the commit: a successor, or content for which the
//     holder seems too small.
//   - A hold protects the blocks below a CID from garbage collection, until it is released.
//   - A base is the local pin of an earlier version, whose blocks a fetch may skip. The versions of
//     some content are a family, and share their holders.
//   - A use is one reference from a record of a [Resource] to content. A counted claim has the
//     number of its owner's uses.
//   - A pin is in doubt while the outcome of its commit is unknown.
//   - A charge counts a pin toward an account's quota. It is unsettled until the pin is measured,
//     and provisional if it was settled without a size. To measure a pin is to find its size.
//   - A pin update is a new pin that inherits the options of the pin named in its field PinUpdate.
//   - To adopt a pin is to import it from another system; see [Pinset.Adopt].
//   - A hand-over moves claims and records from one account, the giver, to another, the receiver.
//   - A removal is a set of unpins that can be undone together. Its title record stores the
//     [Removal], and further records store the removed claims.
//   - A repair makes counted claims match their resources' records. It divides the claims into
//     partitions by a hash of their CIDs, and a tally compares a claim's use count with its roots.
//   - Sharded content was added by release 0.1 as several pins: a root, shards, and their list.
//   - The reconciler makes this peer's local pins follow the pinset; see package reconcile.
//
// Start reading at write.go, gather.go and commitClaim in commit.go; claim.go has the rules.
// nodepinset.go serves kubo's commands, upload.go the REST API, and store.go the features.
package pins

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/prefetch"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Options configure a Pinset. All are required.
type Options struct {
	ID         peer.ID
	Consensus  *consensus.Consensus
	Node       *ipfs.LocalPins       // the local pins of this peer's node
	DAG        ipld.DAGService       // the DAG service of this peer's node
	Blocks     blockstore.Blockstore // the blockstore of this peer's node
	Transport  http.RoundTripper     // sends a request to the member whose ID is the URL's host
	Prefetcher *prefetch.Prefetcher
	Reconciler *reconcile.Reconciler
	Holdings   *holdings.Holdings

	// MemberBlocks gets blocks from other members only.
	MemberBlocks exchange.Fetcher
	// PrefetchHolders selects the holders that fetch an upload while it runs.
	PrefetchHolders func(holders []peer.ID) []peer.ID
	// SizeOn asks another member for the size of a pin; see Pinset.LocalSize.
	SizeOn func(ctx context.Context, member peer.ID, c clusterapi.Cid) (uint64, error)

	Policy  *replication.Policy
	Cluster func(context.Context) (placement.Cluster, error)
	Alive   func(peer.ID) bool // reports whether a member replies
	// ReserveSpace reserves space for a pin's bytes on its new holders.
	ReserveSpace func(holders []peer.ID, bytes uint64)
	Now          func() time.Time // the cluster's time, from all members' clocks

	AckReplicas func() int // how many holders must have a pin before it is acknowledged
	// AckTimeout is how long a write waits for a holder that makes no progress.
	AckTimeout func() time.Duration
	Logger     *slog.Logger
}

// Pinset changes pins on behalf of the owner of each call's context, see authz.OwnerOf. Its
// methods and its exported parts may be called from any goroutine. No part refers back to it.
type Pinset struct {
	Allocator *Allocator
	Resources *Registry
	Accounts  *AccountPins
	Policy    *replication.Policy

	o        Options
	gatherer *gatherer
	meter    *sizeMeter
}

// New returns the pinset. Serve must run while it is used.
func New(o Options) *Pinset {
	allocator := &Allocator{self: o.ID, local: o.Consensus.Local(), node: o.Node,
		holdings: o.Holdings, policy: o.Policy, cluster: o.Cluster, alive: o.Alive, sizeOn: o.SizeOn,
		reserve: o.ReserveSpace, now: o.Now, ackReplicas: o.AckReplicas}
	inDoubt := &inDoubtPins{state: o.Consensus, node: o.Node, reconciler: o.Reconciler,
		holdings: o.Holdings}
	accounts := &AccountPins{state: o.Consensus, allocator: allocator}
	resources := &Registry{state: o.Consensus, accounts: accounts}
	return &Pinset{
		Allocator: allocator, Resources: resources, Accounts: accounts, Policy: o.Policy, o: o,
		gatherer: &gatherer{self: o.ID, state: o.Consensus, node: o.Node, reconciler: o.Reconciler,
			inDoubt: inDoubt, cluster: o.Cluster, ackTimeout: o.AckTimeout},
		meter: &sizeMeter{self: o.ID, state: o.Consensus, node: o.Node, reconciler: o.Reconciler,
			allocator: allocator, resources: resources, logger: o.Logger},
	}
}

// Serve runs until ctx ends. It measures pins for quotas, and releases the holds on in-doubt pins
// once they are resolved.
func (p *Pinset) Serve(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return p.meter.settleSizes(ctx) })
	g.Go(func() error { return p.gatherer.inDoubt.serve(ctx) })
	return g.Wait()
}

// State returns the pinset as the owner of ctx may see it. It includes every change acknowledged
// before the call on any peer.
func (p *Pinset) State(ctx context.Context) (state.ReadOnly, error) {
	return p.o.Consensus.VisiblePins(ctx)
}

// ScanPins calls f with the pins that a query selects, see consensus.PinReader. The state includes
// every change acknowledged before the call. Closing the peer waits for f, so f must honour ctx.
func (p *Pinset) ScanPins(ctx context.Context, q pinset.Query,
	f func(clusterapi.Pin) error) (next string, err error) {
	pins, err := p.o.Consensus.VisiblePins(ctx)
	if err != nil {
		return "", err
	}
	return pins.Scan(ctx, q, f)
}

// PinGet returns the pin of a CID in either CID version, because `ipfs add` pins a CIDv0 and a
// browser shows the CIDv1. The error is state.ErrNotFound when there is no pin.
func (p *Pinset) PinGet(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, error) {
	pin, _, err := p.PinRevision(ctx, c)
	if other, ok := parse.OtherCIDVersion(c.Cid); ok && errors.Is(err, state.ErrNotFound) {
		pin, _, err = p.PinRevision(ctx, clusterapi.NewCid(other))
	}
	return pin, err
}

// PinRevision returns the pin of exactly this CID with its revision, for RepinAt and Remove.
func (p *Pinset) PinRevision(ctx context.Context,
	c clusterapi.Cid) (clusterapi.Pin, uint64, error) {
	entry, err := p.currentEntry(ctx, c)
	if err == nil && !authz.OwnerOf(ctx).Sees(entry) {
		return clusterapi.Pin{}, 0, state.ErrNotFound
	}
	return p.visiblePin(ctx, entry), entry.Revision, err
}

// visiblePin returns a pin as the owner of ctx sees it.
func (p *Pinset) visiblePin(ctx context.Context, e pinset.Entry) clusterapi.Pin {
	who := authz.OwnerOf(ctx)
	return who.Mask(e).SeenBy(who.Name, p.o.Now())
}

// currentEntry returns a pin with its claims. It includes every acknowledged change. The error is
// state.ErrNotFound when there is none.
func (p *Pinset) currentEntry(ctx context.Context, c clusterapi.Cid) (pinset.Entry, error) {
	pins, err := p.o.Consensus.Pins(ctx)
	if err != nil {
		return pinset.Entry{}, err
	}
	entry, err := pins.Entry(ctx, c)
	if err == nil && !entry.Pin.Defined() {
		err = state.ErrNotFound
	}
	return entry, err
}

// Claims returns the claims on a CID that the owner of ctx may see. The error is state.ErrNotFound
// when there is no pin.
func (p *Pinset) Claims(ctx context.Context, c clusterapi.Cid) ([]pinset.Claim, error) {
	return p.visibleClaims(ctx, c, authz.KindClaim)
}

// Owners returns the claims on a CID without their options. It includes all accounts whose pins the
// owner of ctx may see.
func (p *Pinset) Owners(ctx context.Context, c clusterapi.Cid) ([]pinset.Claim, error) {
	claims, err := p.visibleClaims(ctx, c, authz.KindPin)
	for i := range claims {
		claims[i].Pin = clusterapi.Pin{}
	}
	return claims, err
}

func (p *Pinset) visibleClaims(ctx context.Context, c clusterapi.Cid,
	as authz.ResourceKind) ([]pinset.Claim, error) {
	entry, err := p.currentEntry(ctx, c)
	who := authz.OwnerOf(ctx)
	if err == nil && !who.Sees(entry) {
		return nil, state.ErrNotFound
	}
	return slices.DeleteFunc(entry.Claims, func(c pinset.Claim) bool {
		return !who.May(authz.See, as, authz.AccountOf(c))
	}), err
}

// Summaries returns for each CID the status of its pin on the members that should hold it; see
// holdings.Holdings.
func (p *Pinset) Summaries(ctx context.Context,
	cids []clusterapi.Cid) ([]pinstatus.Summary, error) {
	return p.o.Holdings.Summarize(ctx, cids, p.o.AckReplicas())
}

// Pin pins a CID with the given options.
func (p *Pinset) Pin(ctx context.Context, c clusterapi.Cid,
	opts clusterapi.PinOptions) (clusterapi.Pin, error) {
	return p.PinWith(ctx, Write{}, c, opts)
}

// PinWith is like Pin, but runs as part of the given Write.
func (p *Pinset) PinWith(ctx context.Context, w Write, c clusterapi.Cid,
	opts clusterapi.PinOptions) (clusterapi.Pin, error) {
	done, err := p.commitClaim(ctx, w, c, p.withOptions(ctx, c, opts))
	return done.SeenBy(authz.OwnerOf(ctx).Name, p.o.Now()), err
}

// Unpin removes the claim of the owner of ctx, and returns the pin as it was. The cluster holds the
// content while there are other claims. Unlike PinGet, Unpin does not try the other CID version (v0
// or v1), so a repeated request cannot remove a second pin.
func (p *Pinset) Unpin(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, error) {
	pin, _, err := p.endClaim(ctx, c)
	return pin, err
}
