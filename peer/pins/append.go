package pins

import (
	"context"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// This file recognizes an append to a linked log. The new entry goes to the holders of the previous
// one, because any other member would have to fetch the whole log. Many unrelated records may link
// to one pin too. So the entries form no family, and a crowded holder is not preferred.

const (
	// minLogBytes is the size from which a linked pin decides the holders of a new one.
	minLogBytes = 16 << 10
	// maxLogLinks bounds the links of a root among which the previous entry is looked for.
	maxLogLinks = 64
)

// logEntry is a pinned entry of a log.
type logEntry struct {
	cid     clusterapi.Cid
	bytes   uint64
	holders []peer.ID // that should get the next entry; empty if every peer holds the log
}

// previousEntry returns the pin that a stored root extends. The result is zero if there is none, or
// if all its holders are crowded.
func (p *Pinset) previousEntry(ctx context.Context, root cid.Cid) (logEntry, error) {
	e, err := p.largestLinkedPin(ctx, root)
	found := logEntry{cid: e.Cid, bytes: e.Bytes}
	if err != nil || len(e.Pin.Allocations) == 0 {
		return found, err
	}
	cluster, err := p.o.Cluster(ctx)
	if err != nil {
		return logEntry{}, err
	}
	found.holders = slices.DeleteFunc(slices.Clone(e.Pin.Allocations),
		func(id peer.ID) bool { return cluster.IsCrowded(id, e.Bytes) })
	if len(found.holders) == 0 {
		return logEntry{}, nil
	}
	return found, nil
}

// largestLinkedPin returns the largest recursive pin that a stored root links to, or a zero entry.
// The pin must have the root's codec, and half of the bytes that the links claim.
func (p *Pinset) largestLinkedPin(ctx context.Context, root cid.Cid) (found pinset.Entry, _ error) {
	links, err := p.o.Node.LocalLinks(blocks.WithoutOverflow(ctx), root)
	if err != nil { // the fetch gets the root, or reports the failure
		return found, nil
	}
	var claimed uint64
	for _, link := range links {
		claimed += link.Size
	}
	links = slices.DeleteFunc(links, func(link *ipld.Link) bool {
		return link.Cid.Type() != root.Type() || link.Size < claimed/2
	})
	for _, link := range links[:min(len(links), maxLogLinks)] {
		e, err := p.o.Consensus.Local().Entry(ctx, clusterapi.NewCid(link.Cid))
		if err != nil {
			return pinset.Entry{}, err
		}
		if size := recursiveSize(e); size >= minLogBytes && size > found.Bytes {
			found = e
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
