package mirrors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

var errDenied = errors.New("on a denylist of this peer")

// stallClock decides when concurrent fetches give up. They share one line, so a fetch without a
// block has stalled only if the others get none either.
type stallClock struct {
	timeout   time.Duration
	lastBlock atomic.Pointer[time.Time]
}

func (s *stallClock) noteBlock() { s.lastBlock.Store(new(time.Now())) }

// check returns an error if a fetch should give up after the given time without a block.
func (s *stallClock) check(idle time.Duration) error {
	if last := s.lastBlock.Load(); idle < s.timeout || last != nil && time.Since(*last) < s.timeout {
		return nil
	}
	return fmt.Errorf("%w for %s", ipfs.ErrNoProgress, s.timeout)
}

// reader gets the blocks of lists, and the blocks that the leader opens. It works on a full peer
// too.
type reader struct {
	ipld.NodeGetter // a session
	pins            *ipfs.LocalPins
	denies          func(cid.Cid) bool
	clock           *stallClock
	// The providers of the source's root and of the item's root are asked too.
	top, root cid.Cid
}

// newReader returns a reader whose session ends with ctx.
func (m *Mirrors) newReader(ctx context.Context) reader {
	return reader{NodeGetter: merkledag.NewSession(ctx, m.peer.Node().DAG), pins: m.peer.LocalPins(),
		denies: m.o.DeniesBlock, clock: &stallClock{timeout: m.bounds.stallTime}}
}

// below returns the reader for the blocks below a root.
func (r reader) below(root cid.Cid) reader {
	r.root = root
	return r
}

// Get implements ipld.NodeGetter.
func (r reader) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if r.denies(c) {
		return nil, fmt.Errorf("%s is %w", c, errDenied)
	}
	ctx, cancel := context.WithCancelCause(r.pins.Below(blocks.ForReader(ctx), r.root, r.top))
	defer cancel(nil)
	defer syncs.RunAfter(ctx, r.clock.timeout, func(ctx context.Context) {
		for r.clock.check(r.clock.timeout) == nil && syncs.Tick(ctx, time.Second) {
		}
		cancel(ipfs.ErrNoProgress)
	})()
	node, err := r.NodeGetter.Get(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("fetch %s: %w", c, cmp.Or(context.Cause(ctx), err))
	}
	r.clock.noteBlock()
	return node, nil
}
