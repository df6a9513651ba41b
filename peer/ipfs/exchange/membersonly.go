package exchange

import (
	"context"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// MembersOnly returns an exchange that asks only the members. If none has a block, it is not found
// after one round trip, or after a few seconds if a member is slow. It lives as long as this
// exchange, and closing it does nothing.
func (x *Exchange) MembersOnly() exchange.SessionExchange {
	members := *x
	members.bitswap = emptyNetwork{x.bitswap}
	members.membersOnly = true
	return membersOnlyExchange{&members}
}

type membersOnlyExchange struct{ *Exchange }

// Close does nothing, because the outer exchange owns everything.
func (membersOnlyExchange) Close() error { return nil }

// emptyNetwork is a wider network without blocks. It only passes on notifications.
type emptyNetwork struct{ exchange.Interface }

// GetBlock implements exchange.Fetcher.
func (emptyNetwork) GetBlock(_ context.Context, c cid.Cid) (blocks.Block, error) {
	return nil, ipld.ErrNotFound{Cid: c}
}

// GetBlocks implements exchange.Fetcher.
func (emptyNetwork) GetBlocks(context.Context, []cid.Cid) (<-chan blocks.Block, error) {
	none := make(chan blocks.Block)
	close(none)
	return none, nil
}
