package pins

import (
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// This file recognizes an append to a linked log. The new entry goes to the holders of the previous
// one, because any other member would have to fetch the whole log. The entries form no family: many
// unrelated records may link to one pin, and the mover must be able to spread them.

const (
	// minLogBytes is the size from which a linked pin decides the holders of a new one.
	minLogBytes = 16 << 10
	// maxLogLinks bounds the links of a root among which the previous entry is looked for.
	maxLogLinks = 64
)

// logEntry is a pinned entry of a log.
type logEntry struct {
	cid     clusterapi.Cid
	holders []peer.ID // empty: every peer
}

// previousEntry returns the largest recursive pin that a stored root links to, and that has the
// root's codec. The result is zero if there is none.
func (p *Pinset) previousEntry(ctx context.Context, root cid.Cid) (found logEntry, _ error) {
	if !ipfs.HasUnsizedLinks(root) {
		return found, nil
	}
	links, err := p.o.Node.LocalLinks(blocks.WithoutOverflow(ctx), root)
	if err != nil { // the fetch gets the root, or reports the failure
		return found, nil
	}
	links = slices.DeleteFunc(links, func(c cid.Cid) bool { return c.Type() != root.Type() })
	largest := uint64(minLogBytes - 1)
	for _, link := range links[:min(len(links), maxLogLinks)] {
		e, err := p.o.Consensus.Local().Entry(ctx, clusterapi.NewCid(link))
		if err != nil {
			return logEntry{}, err
		}
		if size := recursiveSize(e); size > largest {
			found, largest = logEntry{e.Cid, e.Pin.Allocations}, size
		}
	}
	return found, nil
}

// recursiveSize returns the recorded size of an entry; 0: it has none, or is no recursive pin.
func recursiveSize(e pinset.Entry) uint64 {
	if !e.Pin.Defined() || e.Pin.MaxDepth == 0 {
		return 0
	}
	return e.Bytes
}

// sizesIn returns the sizes that a pinset has recorded.
func sizesIn(local consensus.PinReader) ipfs.RecordedSize {
	return func(ctx context.Context, c cid.Cid) (uint64, error) {
		e, err := local.Entry(ctx, clusterapi.NewCid(c))
		return recursiveSize(e), err
	}
}
