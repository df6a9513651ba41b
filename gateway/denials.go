package gateway

import (
	"context"
	"slices"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/gateway/policy"
)

// allowedBlocks returns a view of a block service without the denied blocks. It wraps the
// blockstore and the exchange, because sessions bypass the service and use both directly.
func allowedBlocks(of blockservice.BlockService, p *policy.Policy) blockservice.BlockService {
	var o []blockservice.Option
	if bounded, ok := of.(blockservice.BoundedBlockService); ok {
		o = append(o, blockservice.WithAllowlist(bounded.Allowlist()))
	}
	return blockservice.New(allowedStore{of.Blockstore(), p},
		allowedExchange{of.Exchange(), of.Exchange(), p}, o...)
}

// allowedStore is a blockstore whose reads of denied blocks fail with [policy.Denied]. Has is not
// checked: boxo calls it only for only-if-cached, and package content does not forward that header.
type allowedStore struct {
	blockstore.Blockstore
	policy *policy.Policy
}

// Get implements blockstore.Blockstore. A request that reads many blocks yields here.
func (s allowedStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := s.policy.CheckBlock(c); err != nil {
		return nil, err
	}
	limits.Yield(ctx)
	return withBoxoStatus(s.Blockstore.Get(ctx, c))
}

// allowedExchange is an exchange, or a session of one, that never requests denied blocks.
type allowedExchange struct {
	exchange.Interface
	fetcher exchange.Fetcher // the exchange itself, or the session
	policy  *policy.Policy
}

// NewSession implements exchange.SessionExchange.
func (x allowedExchange) NewSession(ctx context.Context) exchange.Fetcher {
	if s, ok := x.Interface.(exchange.SessionExchange); ok {
		x.fetcher = s.NewSession(ctx)
	}
	return x
}

// GetBlock implements exchange.Fetcher.
func (x allowedExchange) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if err := x.policy.CheckBlock(c); err != nil {
		return nil, err
	}
	return withBoxoStatus(x.fetcher.GetBlock(ctx, c))
}

// GetBlocks implements exchange.Fetcher. Denied blocks are omitted, as if no peer had them.
func (x allowedExchange) GetBlocks(ctx context.Context,
	cids []cid.Cid) (<-chan blocks.Block, error) {
	return x.fetcher.GetBlocks(ctx, slices.DeleteFunc(slices.Clone(cids),
		func(c cid.Cid) bool { return x.policy.Block(c).Denied }))
}
