// Package dags reads the links of blocks and walks DAGs. It does not import kubo, so its importers
// and their tests link quickly.
//
// Promise: a walk with [Visits] visits each block once. Its memory does not grow with the number of
// blocks, but only with the links that it has yet to follow along its current paths.
//
// Not promised: [DecodeLinks] knows only raw blocks, dag-pb, and the codecs that the program has
// registered with go-ipld-prime.
package dags

import (
	"context"
	"slices"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange/offline"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	prime "github.com/ipld/go-ipld-prime"
	cidlink "github.com/ipld/go-ipld-prime/linking/cid"
	"github.com/ipld/go-ipld-prime/multicodec"
	"github.com/ipld/go-ipld-prime/traversal"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/pbscan"
)

// LocalDAG returns the nodes in a store. It never fetches a block.
func LocalDAG(store blockstore.Blockstore) ipld.DAGService {
	return merkledag.NewDAGService(blockservice.New(store, offline.Exchange(store)))
}

// Links returns the targets of a node's links.
func Links(node ipld.Node) (targets []cid.Cid) {
	for _, link := range node.Links() {
		targets = append(targets, link.Cid)
	}
	return targets
}

// IsInline reports whether a CID contains its block.
func IsInline(c cid.Cid) bool { return c.Prefix().MhType == multihash.IDENTITY }

// DecodeLinks returns the links in a block.
func DecodeLinks(b blocks.Block) (links []cid.Cid, err error) {
	switch b.Cid().Type() {
	case cid.Raw:
		return nil, nil
	case cid.DagProtobuf:
		if links, ok := canonicalLinks(b.RawData()); ok {
			return links, nil
		}
		node, err := merkledag.DecodeProtobufBlock(b)
		if err != nil {
			return nil, err
		}
		return Links(node), nil
	}
	decoder, err := multicodec.LookupDecoder(b.Cid().Type())
	if err != nil {
		return nil, err
	}
	node, err := prime.Decode(b.RawData(), decoder)
	if err != nil {
		return nil, err
	}
	found, err := traversal.SelectLinks(node)
	if err != nil {
		return nil, err
	}
	for _, link := range found {
		links = append(links, link.(cidlink.Link).Cid)
	}
	return links, nil
}

// canonicalLinks returns the links of a dag-pb block in its usual form.
func canonicalLinks(data []byte) ([]cid.Cid, bool) {
	return pbscan.Links(data, func(l pbscan.Link) cid.Cid { return l.Cid })
}

// Walk visits the blocks at and below root, depth first. It skips a block and its descendants
// unless wanted returns true. visit returns the links to follow. Unlike boxo's walk it does not
// recurse, so no DAG is too deep for it.
func Walk(ctx context.Context, root cid.Cid, wanted func(cid.Cid) bool,
	visit func(cid.Cid) ([]cid.Cid, error)) error {
	loop := loops.Of(ctx)
	for next := []cid.Cid{root}; len(next) > 0 && ctx.Err() == nil; loop.Advance() {
		c := next[len(next)-1]
		next = next[:len(next)-1]
		if !wanted(c) {
			continue
		}
		links, err := visit(c)
		if err != nil {
			return err
		}
		for _, link := range slices.Backward(links) {
			next = append(next, link)
		}
	}
	return ctx.Err()
}
