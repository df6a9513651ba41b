package files

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	stored "github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/coldread"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// errInconclusive reports a missing block that a peer may still have, because not all peers have
// responded.
var errInconclusive = errors.New("not all peers could be asked for a block")

// store reads the blocks of this peer, and then those of the members. It never asks other nodes.
type store struct {
	blockstore.GCBlockstore
	members *exchange.Exchange
	cold    *coldread.Reads
	// isStoredLeaf is ipfs.LocalPins.IsStoredLeaf.
	isStoredLeaf func(cid.Cid) bool
}

// checkingLeaves returns a store whose links reads the leaves of dag-pb too, and so finds damage.
func (s *store) checkingLeaves() *store {
	checking := *s
	checking.isStoredLeaf = func(cid.Cid) bool { return false }
	return &checking
}

// links returns the links of a local block.
func (s *store) links(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
	if c.Type() == cid.Raw || s.cold.IsColdLeaf(c) || s.isStoredLeaf(c) {
		has, err := s.Has(ctx, c)
		if err == nil && !has {
			err = ipld.ErrNotFound{Cid: c}
		}
		return nil, err
	}
	block, err := s.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	return dags.DecodeLinks(block)
}

// linksAnywhere is links for a block that may have to be fetched from a member. Its errors are
// those of fetch.
func (s *store) linksAnywhere(ctx context.Context, source *exchange.Source, quorum int,
	c cid.Cid) ([]cid.Cid, error) {
	links, err := s.links(ctx, c)
	if !ipld.IsNotFound(err) {
		return links, err
	}
	block, err := fetch(ctx, source, quorum, c)
	if err == nil {
		err = s.Put(forStoring(ctx, block), block)
	}
	if err != nil {
		return nil, err
	}
	return s.links(ctx, c)
}

// forStoring returns the context for storing blocks. A full peer still accepts directories, because
// removing a file changes them.
func forStoring(ctx context.Context, all ...blocks.Block) context.Context {
	if slices.ContainsFunc(all, func(b blocks.Block) bool { return !dags.IsDirectory(b) }) {
		return ctx
	}
	return stored.WithOvershoot(ctx)
}

// fetch gets a block from the members. The error satisfies ipld.IsNotFound when quorum members,
// this one included, are missing the block. It is errInconclusive when another peer may have it.
func fetch(ctx context.Context, source *exchange.Source, quorum int,
	c cid.Cid) (blocks.Block, error) {
	block, absent, err := source.Get(ctx, c)
	switch {
	case errors.Is(err, packs.ErrCannotRead):
		return nil, fmt.Errorf("%w: %w", errInconclusive, err)
	case err != nil || block != nil:
		return block, err
	case absent+1 < quorum:
		return nil, errInconclusive
	}
	return nil, ipld.ErrNotFound{Cid: c}
}
