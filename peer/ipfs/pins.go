package ipfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/golang-lru/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/internal/readahead"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// ErrNoProgress reports a fetch that has received no new block for too long.
var ErrNoProgress = httperr.Refusal(http.StatusGatewayTimeout,
	errors.New("no peer has sent a missing block"))

const (
	// stallTimeout bounds the time without a new block.
	stallTimeout = time.Minute
	// watchEvery is the interval at which FetchOnto calls its watch function.
	watchEvery = 400 * time.Millisecond
	// redialPause is longer than the 5 s for which libp2p refuses to repeat a failed dial.
	redialPause = 6 * time.Second
)

// GiveUpWhenStalled is the default watch function for FetchOnto. It aborts the fetch after a
// minute without a new block.
func GiveUpWhenStalled(idle time.Duration) error {
	if idle > stallTimeout {
		return fmt.Errorf("%w for %s", ErrNoProgress, stallTimeout)
	}
	return nil
}

// LocalPins are the embedded node's local pins, which protect blocks from garbage collection. The
// reconciler and the API's pinner keep them in sync with the pinset.
type LocalPins struct {
	node       *core.IpfsNode
	local      ipld.DAGService // the local blocks only
	readAhead  *readahead.Service
	cold       *coldread.Reads
	pinner     *localPinner
	store      blockStore
	guard      *protectedStore
	originRule reach.Rule // restricts which origins the node dials
	locks      cidLocks
	proofs     *proofs
	reads      *lru.Cache[cid.Cid, time.Time] // see Distrust
	refetch    func()                         // see OnDamage

	protected  []Roots
	mayCollect func() error // see CollectOnlyIf
}

// NewLocalPins returns the local pins of a node that Open has opened. named restricts which pin
// origins the node dials.
func NewLocalPins(node *core.IpfsNode, named reach.Rule) (*LocalPins, error) {
	local, ok := node.Pinning.(*localPinner)
	if !ok {
		return nil, fmt.Errorf("the node's pins are kept by a %T, which does not follow the pinset",
			node.Pinning)
	}
	guard, ok := node.Blockstore.(*protectedStore)
	if !ok {
		return nil, fmt.Errorf("the node's blocks are in a %T, which protects no request",
			node.Blockstore)
	}
	guard.syncPins = local.table.sync
	reads, _ := lru.New[cid.Cid, time.Time](maxReads) // fails only without a size
	p := &LocalPins{
		node: node, pinner: local, store: guard.store, guard: guard, originRule: named,
		cold: ColdReads(node), reads: reads,
		local: dags.LocalDAG(node.Blockstore), proofs: newProofs(), refetch: func() {},
		readAhead: readahead.New(node.Blocks, nil), mayCollect: func() error { return nil },
	}
	stop := func(cid.Cid, clusterapi.IPFSPinStatus) error { return fs.SkipAll }
	if p.Each(context.Background(), stop) == nil { // a node without pins has none to check
		p.proofs.setAll(p.Losses())
	}
	return p, nil
}

// Adopted returns the node's adopted repositories, or nil if its store cannot adopt any.
func (p *LocalPins) Adopted() *blocks.AdoptedRepos { return p.store.adopted() }

// SyncBlocks syncs all stored blocks to the disk.
func (p *LocalPins) SyncBlocks(ctx context.Context) error { return p.pinner.syncBlocks(ctx) }

// OnStoreFailure sets the function that is called when a pin finds that the node can no longer
// store blocks, because a sync has failed.
func (p *LocalPins) OnStoreFailure(f func(error)) { p.pinner.onFailure.Store(&f) }

// Status returns how the node pins c itself: recursively, directly or not. Indirect pins do not
// count.
func (p *LocalPins) Status(ctx context.Context, c cid.Cid) (clusterapi.IPFSPinStatus, error) {
	found, err := p.pinner.table.Get(ctx, c)
	if err != nil {
		return clusterapi.IPFSPinStatusError, err
	}
	return statusOf(found.Mode), nil
}

func statusOf(mode pin.Mode) clusterapi.IPFSPinStatus {
	switch mode {
	case pin.Recursive:
		return clusterapi.IPFSPinStatusRecursive
	case pin.Direct:
		return clusterapi.IPFSPinStatusDirect
	default:
		return clusterapi.IPFSPinStatusUnpinned
	}
}

func wantedMode(wanted clusterapi.Pin) pin.Mode {
	if wanted.MaxDepth == 0 {
		return pin.Direct
	}
	return pin.Recursive
}

// IsSingleStoredBlock reports whether all of a pin's blocks are local, using one read. It may
// return false although they are.
func (p *LocalPins) IsSingleStoredBlock(ctx context.Context, wanted clusterapi.Pin) (bool, error) {
	if err := p.cold.CheckSuspect(ctx, wanted.Cid.Cid); err != nil {
		return false, err
	}
	if c := wanted.Cid.Cid; c.Type() == cid.Raw {
		if _, err := p.store.Stored(c.Hash()); err == nil {
			return true, nil
		}
	}
	root, err := p.local.Get(ctx, wanted.Cid.Cid)
	if ipld.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read block %s: %w", wanted.Cid, err)
	}
	return wanted.MaxDepth == 0 || len(root.Links()) == 0, nil
}

// FetchOptions are the inputs of a fetch. Each may be zero.
type FetchOptions struct {
	// Base comes from [LocalPins.Base]. The fetch skips the blocks that it finds there.
	Base clusterapi.Cid
	// Linked lets the fetch skip the local pins that it meets. It skips none for an Inspector, or for
	// a command that counts the blocks.
	Linked *LinkedBases
	// Progress counts the blocks, and may be read meanwhile.
	Progress *merkledag.ProgressTracker
	// Watch is called several times a second with the time since the last new block. An error aborts
	// the fetch. The default is GiveUpWhenStalled.
	Watch func(idle time.Duration) error
	// OnMissing is called once, before the fetch waits for the first missing block below the root.
	OnMissing func()
	// Sharing gets the blocks that no member has.
	Sharing Sharing
	// Inspector sees each block of the pin that is not skipped for Base.
	Inspector Inspector
	// MembersOnly keeps the fetch out of the wider network. It gets all blocks that the members have,
	// and then fails with a [MissingError] if there are others. Sharing must be nil.
	MembersOnly bool
}

// FetchOnto fetches the missing blocks of a pin: of its whole DAG, or one block for a direct pin.
// It also counts them in the tracker of ctx, if there is one. The caller protects the blocks with
// Hold until PinOnto has pinned them.
func (p *LocalPins) FetchOnto(ctx context.Context, pin clusterapi.Pin, o FetchOptions) error {
	if o.Progress == nil {
		o.Progress = new(merkledag.ProgressTracker)
	}
	if o.Watch == nil {
		o.Watch = GiveUpWhenStalled
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ctx = exchange.Bulk(ctx)
	if len(pin.Origins) > 0 {
		ctx = exchange.WithoutReuse(ctx)
	}
	private := authz.IsPrivate(pinset.Claim{Pin: pin})
	if private {
		ctx = exchange.WithoutGateways(ctx)
	}

	var helpers sync.WaitGroup
	if o.Sharing != nil {
		get := o.Sharing.Get
		if pin.MaxDepth != 0 && !private {
			get = p.withAncestors([]cid.Cid{pin.Cid.Cid}, get)
		}
		ctx = exchange.WithDownloader(ctx, get)
	}
	if o.MembersOnly {
		ctx, pin.Origins = exchange.WithDownloader(ctx, p.reportMissing()), nil
	}
	helpers.Go(func() { cancel(watchProgress(ctx, o.Progress, o.Watch)) })
	for _, origin := range pin.Origins {
		helpers.Go(func() { p.dialRepeatedly(ctx, origin.Value()) })
	}
	err := p.fetch(ctx, pin, o)
	if err != nil && context.Cause(ctx) != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		p.reads.Remove(pin.Cid.Cid) // the next attempt is a repair
	}
	cancel(nil)
	helpers.Wait()
	// A caller with an inspector is already taking content in pieces.
	if errors.Is(err, syscall.ENOSPC) && pin.MaxDepth != 0 && !private && o.Inspector == nil {
		err = fmt.Errorf("%w; if it fits on no peer, unpin it, and run \"underlay gc\" and "+
			"\"underlay mirror %s\"", err, pin.Cid)
	}
	if err != nil {
		return fmt.Errorf("fetch %s: %w", pin.Cid, err)
	}
	return nil
}

func (p *LocalPins) fetch(ctx context.Context, pin clusterapi.Pin, o FetchOptions) error {
	session := sharedGetter{merkledag.NewDAGService(p.readAhead.Blocks).Session(ctx), o.Sharing}
	cold := p.cold
	if p.isRepair(pin.Cid.Cid) {
		cold = nil
	}
	if err := cold.CheckSuspect(ctx, pin.Cid.Cid); err != nil {
		return err
	}
	var root ipld.Node
	_, _, err := inspect(o.Inspector, pin.Cid.Cid, func() (_ []*ipld.Link, _ int, err error) {
		if root, err = session.Get(ctx, pin.Cid.Cid); err != nil {
			return nil, 0, err
		}
		return root.Links(), len(root.RawData()), nil
	})
	if pin.MaxDepth == 0 || err != nil {
		return err
	}
	visits := p.newVisits()
	defer visits.Close()
	f := &countedFetch{session: session, store: p.store, progress: o.Progress, client: trackerOf(ctx),
		base: newBaseDiff(p.local, visits, pin.Cid.Cid, o.Base.Cid), cold: cold,
		local: p.node.Blockstore, onMissing: o.OnMissing, workers: make(chan struct{}, fetchWorkers)}
	if o.Linked != nil && o.Inspector == nil && f.client == nil {
		f.skip = func(ctx context.Context, c cid.Cid) (bool, error) {
			return o.Linked.skip(ctx, p, pin, c)
		}
	}
	links, err := f.follow(ctx, root)
	if err != nil {
		return err
	}
	window := fetchWindow{fetch: f, tickets: p.readAhead, inspector: o.Inspector}
	if err := visits.WalkParallel(ctx, links, window.admit); err != nil {
		return err
	}
	return f.missing.err()
}

// newVisits returns an empty set for a walk.
func (p *LocalPins) newVisits() *dags.Visits { return &dags.Visits{Dir: p.node.Repo.Path()} }

// dialRepeatedly dials an origin up to three times during a fetch. One dial is not enough: kubo's
// client dials the peers at the same moment, and two crossing dials can both fail.
func (p *LocalPins) dialRepeatedly(ctx context.Context, origin ma.Multiaddr) {
	for _, pause := range []time.Duration{0, redialPause, 2 * redialPause} {
		if pause > 0 && !syncs.Sleep(ctx, pause) {
			return
		}
		p.dial(ctx, origin)
	}
}

// dial connects to an origin of a pin, unless it is connected. A failure only costs time.
func (p *LocalPins) dial(ctx context.Context, origin ma.Multiaddr) {
	if _, id := peer.SplitAddr(origin); id == "" { // libp2p needs an ID to dial
		return
	}
	allowed, err := p.originRule.Resolve(ctx, p.node.DNSResolver, origin)
	if err != nil {
		return
	}
	// This fails if a name has an address without an ID. In that case nothing is dialled.
	nodes, _ := peer.AddrInfosFromP2pAddrs(allowed...)
	for _, node := range nodes {
		_ = p.node.PeerHost.Connect(ctx, node)
	}
}

// watchProgress calls watch until it fails or ctx ends.
func watchProgress(ctx context.Context, progress *merkledag.ProgressTracker,
	watch func(time.Duration) error) (err error) {
	seen := progress.Value()
	since := time.Now()
	for err == nil && syncs.Sleep(ctx, watchEvery) {
		if now := progress.Value(); now != seen {
			seen = now
			since = time.Now()
		}
		err = watch(time.Since(since))
	}
	return err
}

// Unpin removes the local pin if there is one. The caller holds the CID's lock.
func (p *LocalPins) Unpin(ctx context.Context, c cid.Cid) error {
	if err := p.pinner.table.remove(ctx, c); err != nil {
		return err
	}
	p.proofs.forget(c)
	return nil
}

// Each calls f for every recursive and direct local pin until f fails.
func (p *LocalPins) Each(ctx context.Context,
	f func(cid.Cid, clusterapi.IPFSPinStatus) error) error {
	return p.pinner.table.Each(ctx, func(found pin.Pinned) error {
		return f(found.Key, statusOf(found.Mode))
	})
}
