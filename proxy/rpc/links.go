package rpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange/offline"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/link"
)

// Limits on one response to a links query.
const (
	linksBlocks = 4096
	linksBytes  = 16 << 20
)

// clusterLinks is a DAG that reads links from the blocks of all peers. It fetches and stores no
// block, so a walk over the pins of other peers does not transfer their content. A block that no
// peer has counts as one without links, so that one missing pin does not hide the others.
type clusterLinks struct {
	ipld.DAGService // with the blocks of all peers
	own             ipld.DAGService
	blocks          *clusterBlocks
	cold            *coldread.Reads
	// remoteLinks returns the links of a block and of some blocks below it. Each line is the CID of a
	// block, followed by the CIDs of its links.
	remoteLinks *link.Method[blockArg, []byte]
}

var _ ipld.LinkGetter = clusterLinks{}

func newClusterLinks(blocks *clusterBlocks, cold *coldread.Reads) clusterLinks {
	l := clusterLinks{DAGService: offlineDAG(blocks), blocks: blocks, cold: cold,
		own: coldDAG{offlineDAG(blocks.GCBlockstore), cold}}
	l.remoteLinks = link.NewMethod(blocks.peers, "/node/blocks/links", link.CallTimeout, l.handleLinks)
	return l
}

func offlineDAG(blocks blockstore.Blockstore) ipld.DAGService {
	return merkledag.NewDAGService(blockservice.New(blocks, offline.Exchange(blocks)))
}

// coldDAG is a DAG that reads no cold leaf for its links.
type coldDAG struct {
	ipld.DAGService
	cold *coldread.Reads
}

// GetLinks implements ipld.LinkGetter.
func (d coldDAG) GetLinks(ctx context.Context, c cid.Cid) ([]*ipld.Link, error) {
	if d.cold.IsColdLeaf(c) {
		return nil, nil
	}
	return ipld.GetLinks(ctx, d.DAGService, c)
}

// GetLinks implements ipld.LinkGetter.
func (l clusterLinks) GetLinks(ctx context.Context, c cid.Cid) ([]*ipld.Link, error) {
	links, err := ipld.GetLinks(ctx, l.own, c)
	if !ipld.IsNotFound(err) {
		return links, err
	}
	cache := optionsOf(ctx).links
	if cache == nil {
		cache = new(sync.Map)
	}
	if line, ok := cache.LoadAndDelete(c.String()); ok { // a walk reads each block once
		return parseLinks(line.(string))
	}
	lines, err := callOthers(ctx, l.blocks, errNoBlock,
		func(ctx context.Context, id peer.ID) ([]byte, error) {
			return l.remoteLinks.Call(ctx, id, blockArg{clusterapi.NewCid(c)})
		})
	if errors.Is(err, errNoBlock) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	first, rest, _ := strings.Cut(string(lines), "\n")
	for line := range strings.Lines(rest) {
		block, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		cache.Store(block, line)
	}
	return parseLinks(first)
}

// parseLinks returns the links in one line of a response.
func parseLinks(line string) (links []*ipld.Link, err error) {
	block, rest, _ := strings.Cut(line, " ")
	for text := range strings.FieldsSeq(rest) {
		c, err := cid.Decode(text)
		if err != nil {
			return nil, fmt.Errorf("read the links of %s from another peer: %w", block, err)
		}
		links = append(links, &ipld.Link{Cid: c})
	}
	return links, nil
}

// withLinkCache gives each request a cache for the lines that peers send in advance.
func withLinkCache(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, withOptions(r, func(o *callOptions) { o.links = new(sync.Map) }))
	})
}

// handleLinks fails if this peer is missing the first block.
func (l clusterLinks) handleLinks(ctx context.Context, root blockArg) (lines []byte, err error) {
	seen := cid.NewSet()
	size := 0
	for next := []cid.Cid{root.Cid.Cid}; len(next) > 0 && seen.Len() < linksBlocks &&
		size < linksBytes; next = next[1:] {
		if next[0].Type() == cid.Raw || !seen.Visit(next[0]) {
			continue
		}
		if l.cold.IsColdLeaf(next[0]) {
			lines = fmt.Appendln(lines, next[0])
			continue
		}
		node, err := l.own.Get(ctx, next[0])
		if err != nil && lines == nil {
			return nil, err
		}
		if err != nil { // the caller tries another peer
			continue
		}
		size += len(node.RawData())
		lines = append(lines, next[0].String()...)
		for _, link := range node.Links() {
			lines = append(lines, " "+link.Cid.String()...)
			next = append(next, link.Cid)
		}
		lines = append(lines, '\n')
	}
	return lines, nil
}
