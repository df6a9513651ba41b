package pins

import (
	"context"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/pins/borrow"
)

// lentSpace is this peer's store, for a request on a member without room.
type lentSpace struct {
	p        *Pinset
	held     []api.Pin
	releases []func()
}

// Lend begins the loan of another member. Its blocks are protected like those of a local upload.
func (p *Pinset) Lend(ctx context.Context) borrow.Space {
	return &lentSpace{p: p, releases: []func(){p.o.Node.ProtectNew(ctx)}}
}

// Put implements borrow.Space.
func (s *lentSpace) Put(ctx context.Context, all []blocks.Block) error {
	nodes := make([]ipld.Node, len(all))
	for i, b := range all {
		nodes[i] = &merkledag.RawNode{Block: b}
	}
	return s.p.o.DAG.AddMany(ctx, nodes)
}

// Get implements borrow.Space.
func (s *lentSpace) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return s.p.o.Blocks.Get(ctx, c)
}

// Whole implements borrow.Space.
func (s *lentSpace) Whole(ctx context.Context, c api.Cid) (bool, error) { return s.p.Whole(ctx, c) }

// Hold implements borrow.Space.
func (s *lentSpace) Hold(ctx context.Context, pin api.Pin) (uint64, error) {
	p := s.p
	lock := p.lockPins(ctx)
	defer lock.release(ctx)
	if err := p.fetchMissing(ctx, pin, api.CidUndef, lock.pause); err != nil {
		return 0, err
	}
	bytes, whole, err := p.o.Node.Size(ctx, pin, 0)
	if err != nil {
		return 0, err
	}
	if !whole {
		return 0, fmt.Errorf("blocks of %s are missing or damaged; try again", pin.Cid)
	}
	if err := p.o.Node.SyncBlocks(ctx); err != nil {
		return 0, fmt.Errorf("sync blocks of %s: %w", pin.Cid, err)
	}
	s.held = append(s.held, pin)
	s.releases = append(s.releases, p.o.Node.Hold(pin))
	return bytes, nil
}

// End implements borrow.Space. The reconciler takes the held content over, like that of a local
// upload: it keeps it as a holder, until the holders confirm their copies, or not at all.
func (s *lentSpace) End(ctx context.Context, settled bool) {
	for _, release := range s.releases {
		defer release()
	}
	if len(s.held) == 0 {
		return
	}
	outcome := consensus.ErrUnknownOutcome
	if settled && s.p.o.Consensus.Barrier(ctx) == nil {
		outcome = nil
	}
	lock := s.p.lockPins(ctx)
	defer lock.release(ctx)
	for _, pin := range s.held {
		if err := s.pinLocally(ctx, pin); err != nil {
			outcome = consensus.ErrUnknownOutcome // protects the blocks without a local pin
		}
		s.p.rollBack(pin, outcome)
	}
}

// pinLocally adds a local pin. It never turns a recursive one into a direct one.
func (s *lentSpace) pinLocally(ctx context.Context, pin api.Pin) error {
	node := s.p.o.Node
	defer node.Lock(pin.Cid.Cid)()
	status, err := node.Status(ctx, pin.Cid.Cid)
	if err != nil || status == api.IPFSPinStatusRecursive {
		return err
	}
	return node.PinLocally(ctx, pin)
}
