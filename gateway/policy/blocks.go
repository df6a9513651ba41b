package policy

import (
	"context"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// Blocks returns a view of a block service in which reads of denied blocks fail with [Denied]. It
// wraps the blockstore and the exchange, because sessions bypass the service and use both directly.
func (p *Policy) Blocks(of blockservice.BlockService) blockservice.BlockService {
	var o []blockservice.Option
	if bounded, ok := of.(blockservice.BoundedBlockService); ok {
		o = append(o, blockservice.WithAllowlist(bounded.Allowlist()))
	}
	var wider exchange.Interface
	if x := of.Exchange(); x != nil {
		wider = allowedExchange{x, p}
	}
	return blockservice.New(allowedStore{of.Blockstore(), p}, wider, o...)
}

// CheckBlock returns an error with [Denied] if a block is denied.
func (p *Policy) CheckBlock(c cid.Cid) error {
	if v := p.Block(c); v.Denied {
		return p.refuse(c.String(), v)
	}
	return nil
}

// allowedStore is a blockstore without the denied blocks.
type allowedStore struct {
	blockstore.Blockstore
	policy *Policy
}

// Has implements blockstore.Blockstore.
func (s allowedStore) Has(ctx context.Context, c cid.Cid) (bool, error) {
	if err := s.policy.CheckBlock(c); err != nil {
		return false, err
	}
	return s.Blockstore.Has(ctx, c)
}

// Get implements blockstore.Blockstore.
func (s allowedStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := s.policy.CheckBlock(c); err != nil {
		return nil, err
	}
	return s.Blockstore.Get(ctx, c)
}

// GetSize implements blockstore.Blockstore.
func (s allowedStore) GetSize(ctx context.Context, c cid.Cid) (int, error) {
	if err := s.policy.CheckBlock(c); err != nil {
		return -1, err
	}
	return s.Blockstore.GetSize(ctx, c)
}

// allowedExchange is an exchange that never requests denied blocks.
type allowedExchange struct {
	exchange.Interface
	policy *Policy
}

// NewSession implements exchange.SessionExchange.
func (x allowedExchange) NewSession(ctx context.Context) exchange.Fetcher {
	if s, ok := x.Interface.(exchange.SessionExchange); ok {
		return allowedFetcher{s.NewSession(ctx), x.policy}
	}
	return allowedFetcher{x.Interface, x.policy}
}

// GetBlock implements exchange.Fetcher.
func (x allowedExchange) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return allowedFetcher{x.Interface, x.policy}.GetBlock(ctx, c)
}

// GetBlocks implements exchange.Fetcher.
func (x allowedExchange) GetBlocks(ctx context.Context,
	cids []cid.Cid) (<-chan blocks.Block, error) {
	return allowedFetcher{x.Interface, x.policy}.GetBlocks(ctx, cids)
}

type allowedFetcher struct {
	exchange.Fetcher
	policy *Policy
}

// GetBlock implements exchange.Fetcher.
func (f allowedFetcher) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := f.policy.CheckBlock(c); err != nil {
		return nil, err
	}
	return f.Fetcher.GetBlock(ctx, c)
}

// GetBlocks implements exchange.Fetcher. Denied blocks are omitted, as if no peer had them.
func (f allowedFetcher) GetBlocks(ctx context.Context,
	cids []cid.Cid) (<-chan blocks.Block, error) {
	allowed := make([]cid.Cid, 0, len(cids))
	for _, c := range cids {
		if !f.policy.Block(c).Denied {
			allowed = append(allowed, c)
		}
	}
	return f.Fetcher.GetBlocks(ctx, allowed)
}
