package pins

import (
	"context"
	"fmt"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/spill"
)

// spillSpace is the target's side of a spill: this peer's store, used by a write on another member.
type spillSpace struct {
	gatherer *gatherer
	dag      ipld.DAGService
	blocks   blockstore.Blockstore
	held     []gatheredPin
	releases []func()
	uploaded bool // blocks have arrived, and are protected until End
}

// NewSpillSpace returns a store for the blocks that another member spills to this peer. They are
// protected from garbage collection like those of a local upload.
func (p *Pinset) NewSpillSpace() spill.Space {
	return &spillSpace{gatherer: p.gatherer, dag: p.o.DAG, blocks: p.o.Blocks}
}

// Put implements spill.Space.
func (s *spillSpace) Put(ctx context.Context, all []blocks.Block) error {
	if !s.uploaded {
		s.uploaded = true
		s.releases = append(s.releases, s.gatherer.node.ProtectNew())
	}
	nodes := make([]ipld.Node, len(all))
	for i, b := range all {
		nodes[i] = &merkledag.RawNode{Block: b}
	}
	return s.dag.AddMany(ctx, nodes)
}

// Get implements spill.Space.
func (s *spillSpace) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return s.blocks.Get(ctx, c)
}

// Whole implements spill.Space.
func (s *spillSpace) Whole(ctx context.Context, c clusterapi.Cid) (bool, error) {
	return s.gatherer.hasDAG(ctx, c)
}

// Hold implements spill.Space.
func (s *spillSpace) Hold(ctx context.Context, pin clusterapi.Pin,
	idleTimeout time.Duration) (size spill.Size, err error) {
	// Take the hold before checking the base, so that shared blocks survive an unpin of the base.
	release := s.gatherer.node.Hold(pin.Cid.Cid)
	defer func() {
		if err != nil {
			release()
		}
	}()
	base, err := s.gatherer.baseOf(ctx, pin)
	if err != nil {
		return size, err
	}
	err = s.gatherer.fetchMissing(ctx, authz.OwnerOf(ctx), pin, ipfs.FetchOptions{Base: base,
		Watch: func(idle time.Duration) error {
			if idleTimeout > 0 && idle > idleTimeout {
				return ipfs.ErrNoProgress
			}
			return ipfs.GiveUpWhenStalled(idle)
		}})
	if err != nil {
		return size, err
	}
	size, err = s.measure(ctx, pin, base)
	if err != nil {
		return spill.Size{}, err
	}
	// A source that has left commits nothing on this copy, so the copy is not in doubt.
	if err := ctx.Err(); err != nil {
		return spill.Size{}, err
	}
	s.held = append(s.held, gatheredPin{pin: pin, bases: []clusterapi.Cid{base}})
	s.releases = append(s.releases, release)
	return size, nil
}

// measure checks and syncs fetched content, and returns its size. It skips the blocks shared with
// an earlier version, unless a quota needs the exact size.
func (s *spillSpace) measure(ctx context.Context, pin clusterapi.Pin,
	base clusterapi.Cid) (size spill.Size, err error) {
	node, whole := s.gatherer.node, true
	if base.Defined() && authz.OwnerOf(ctx).MaxBytes == 0 {
		still, err := s.gatherer.baseOf(ctx, pin)
		size.Estimated = err == nil && still == base
	}
	if size.Estimated {
		size.Bytes, err = node.EstimateSizeWith(ctx, pin, sizesIn(s.gatherer.state.Local()))
		whole = size.Bytes > 0
	} else {
		size.Bytes, whole, err = node.Size(ctx, pin, 0)
	}
	if err != nil {
		return size, err
	}
	if !whole {
		return size, fmt.Errorf("blocks of %s are missing or damaged; try again", pin.Cid)
	}
	if err := node.SyncBlocks(ctx); err != nil {
		return size, fmt.Errorf("sync blocks of %s: %w", pin.Cid, err)
	}
	return size, nil
}

// End implements spill.Space. The reconciler then treats the fetched content like a local upload.
// If this peer is not a holder, it keeps the content only until the holders confirm their copies.
// The content is removed if no pin was committed.
func (s *spillSpace) End(ctx context.Context, settled bool) {
	for _, release := range s.releases {
		defer release()
	}
	if len(s.held) == 0 {
		return
	}
	outcome := consensus.ErrUnknownOutcome
	if settled && s.knowsOutcome(ctx) {
		outcome = nil
	}
	for _, g := range s.held {
		if err := s.pinLocally(ctx, g.pin, g.bases); err != nil {
			// The blocks have no local pin, so protect them as an in-doubt pin.
			outcome = consensus.ErrUnknownOutcome
		}
		s.gatherer.inDoubt.recheckLocalPin(g.pin, outcome)
	}
}

// outcomeTimeout bounds the wait for the log in End, which delays the source's client.
const outcomeTimeout = 5 * time.Second

// knowsOutcome reports whether this peer has applied all commits of the source.
func (s *spillSpace) knowsOutcome(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, outcomeTimeout)
	defer cancel()
	return s.gatherer.state.CaughtUp() && s.gatherer.state.Barrier(ctx) == nil
}

// pinLocally adds a local pin. It never turns a recursive one into a direct one.
func (s *spillSpace) pinLocally(ctx context.Context, pin clusterapi.Pin,
	bases []clusterapi.Cid) error {
	node := s.gatherer.node
	defer node.LockAll([]clusterapi.Cid{pin.Cid}, bases...)()
	status, err := node.Status(ctx, pin.Cid.Cid)
	if err != nil || status == clusterapi.IPFSPinStatusRecursive {
		return err
	}
	return node.PinOnto(ctx, pin, bases...)
}
