package ipfs

import (
	"context"
	"errors"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// errNoMemberHasBlock ends a walk at a block that no member sends.
var errNoMemberHasBlock = errors.New("no member has the block")

// MissingBytes estimates the space that some pins need here together. Blocks that count as Garbage
// count as missing, because their space counts as free. Like EstimateSize it trusts the sizes in
// links to small subtrees. It reads absent blocks with links from the members, and stores none.
//
// It stops counting when the free space is exceeded. known is false if no member sends a block.
func (m *packMaintainer) MissingBytes(ctx context.Context,
	pins []clusterapi.Pin) (bytes uint64, known bool, err error) {
	members, err := Members(m.node)
	if err != nil {
		return 0, false, err
	}
	free, err := m.store.FreeSpace()
	if err != nil {
		return 0, false, err
	}
	m.garbage.mu.Lock()
	w := missingWalk{packMaintainer: m, source: members.NewSource(), found: m.garbage.found,
		free: uint64(free + m.garbage.found.bytes), seen: m.pins.newVisits()}
	m.garbage.mu.Unlock()
	defer w.seen.Close()
	w.seen.AnyVersion = true
	ctx = blocks.CacheOnly(ctx) // so that a read does not mark the block as used
	for _, pin := range pins {
		err := w.pin(ctx, pin)
		if errors.Is(err, errNoMemberHasBlock) {
			return 0, false, nil
		}
		if err != nil {
			return 0, false, fmt.Errorf("measure the room that %s needs: %w", pin.Cid, err)
		}
	}
	return w.bytes, true, nil
}

// missingWalk adds up the missing blocks of pins.
type missingWalk struct {
	*packMaintainer
	source      *exchange.Source
	found       foundGarbage
	free, bytes uint64
	seen        *dags.Visits
}

func (w *missingWalk) pin(ctx context.Context, pin clusterapi.Pin) error {
	fits := func(cid.Cid) bool { return w.bytes <= w.free }
	return dags.Walk(ctx, pin.Cid.Cid, fits, func(c cid.Cid) ([]cid.Cid, error) {
		if pin.MaxDepth != 0 {
			if first, err := w.seen.Add(c); !first {
				return nil, err
			}
		}
		has, leaf := w.has(c), c.Type() == cid.Raw || pin.MaxDepth == 0
		if has && leaf {
			return nil, nil
		}
		b, err := w.read(ctx, c)
		if err != nil {
			return nil, err
		}
		if !has {
			w.bytes += uint64(len(b.RawData()))
		}
		if leaf {
			return nil, nil
		}
		return w.largeLinks(b)
	})
}

// largeLinks counts the small parts below a block, and returns the links to the others.
func (w *missingWalk) largeLinks(b block.Block) (large []cid.Cid, err error) {
	if b.Cid().Type() != cid.DagProtobuf {
		return dags.DecodeLinks(b)
	}
	node, err := merkledag.DecodeProtobufBlock(b)
	if err != nil {
		return nil, err
	}
	for _, link := range node.Links() {
		if link.Size == 0 || link.Size > maxTrustedLinkSize {
			large = append(large, link.Cid)
		} else if first, err := w.seen.Add(link.Cid); err != nil {
			return nil, err
		} else if first && !w.has(link.Cid) {
			w.bytes += link.Size
		}
	}
	return large, nil
}

// has reports whether a block counts in the used space. One that cannot be looked up does not.
func (w *missingWalk) has(c cid.Cid) bool {
	var since uint32
	if w.found.blocks != nil && w.found.blocks.has(c.Hash()) {
		since = w.found.generation
	}
	unused, err := w.store.UnusedSince(c.Hash(), since)
	return dags.IsInline(c) || err == nil && !unused
}

func (w *missingWalk) read(ctx context.Context, c cid.Cid) (block.Block, error) {
	b, err := w.node.Blockstore.Get(ctx, c)
	if !ipld.IsNotFound(err) {
		return b, err
	}
	b, _, err = w.source.Get(ctx, c)
	if b == nil && err == nil {
		return nil, errNoMemberHasBlock
	}
	return b, err
}
