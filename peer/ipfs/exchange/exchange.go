package exchange

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/blockhash"
	ipfsblocks "github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/coldread"
)

// Exchange asks the nodes of members for blocks, and then the wider network's exchange for the
// missing ones. It is safe for concurrent use. Create it with New, and release it with Close.
type Exchange struct {
	*members
	bitswap        exchange.Interface
	membersOnly    bool         // bitswap is an emptyNetwork
	sessionLimiter *tokenBucket // limits new sessions in the wider network
	wantLimiter    *wantLimiter
	idleSessions   *sessionPool
	orphans        *orphanSweeper
	blocks         blockstore.Blockstore
	cold           *coldread.Reads
	server         *server
	sync           func(context.Context) error // see Options.SyncBlocks
}

var _ exchange.SessionExchange = (*Exchange)(nil)

// New returns an exchange that serves members from store, and stores the blocks that it gets from
// them. It owns bitswap. It has no members before Admit.
func New(h host.Host, store blockstore.Blockstore, bitswap exchange.Interface,
	o Options) *Exchange {
	x := &Exchange{bitswap: bitswap, blocks: store, sync: o.SyncBlocks, cold: o.Cold,
		members:        &members{host: h, known: make(map[peer.ID]member), reuseBuffers: o.ReuseBuffers},
		sessionLimiter: newTokenBucket(sessionRate, sessionBurst),
		wantLimiter:    newWantLimiter(), idleSessions: new(sessionPool)}
	x.orphans = newOrphanSweeper(bitswap, x.sessionLimiter.limiter)
	x.gateways.Store(&gatewayList{replaced: make(chan struct{})})
	x.server = newServer(store, x.Admitted, x.storeOffers)
	x.server.listen(h)
	return x
}

// UseFallbackHost gives the exchange another host, for members whose nodes are not connected to
// this one. It is called once, before Admit. The host may close before the exchange.
func (x *Exchange) UseFallbackHost(h host.Host) {
	x.server.listen(h)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.fallbackHost = h
}

// Expel undoes Admit, and cancels all requests to and from that node.
func (x *Exchange) Expel(node peer.ID) {
	x.server.drop(x.members.expel(node))
	x.server.drop(node)
}

// Close implements exchange.Interface. It cancels all requests and waits for them.
func (x *Exchange) Close() error {
	x.host.RemoveStreamHandler(Protocol)
	x.host.RemoveStreamHandler(offerProtocol)
	x.members.close()
	x.server.close()
	x.orphans.close()
	for _, g := range x.gateways.Load().all {
		g.client.CloseIdleConnections()
	}
	return x.bitswap.Close()
}

// NotifyNewBlocks implements exchange.Interface. Members are not notified, because they ask.
func (x *Exchange) NotifyNewBlocks(ctx context.Context, fresh ...blocks.Block) error {
	if f := optionsOf(ctx).onStored; f != nil {
		f(fresh)
	}
	if w := ipfsblocks.WriteOf(ctx); w != nil {
		w.NoteStored(fresh)
	}
	if len(fresh) == 1 && x.isScratch(ctx, fresh[0]) { // it is the only block of its context
		return x.notifyOfScratch(ctx, fresh[0])
	}
	return x.bitswap.NotifyNewBlocks(ctx, fresh...)
}

// GetBlock implements exchange.Fetcher.
func (x *Exchange) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return (&session{Exchange: x}).GetBlock(ctx, c)
}

// GetBlocks implements exchange.Fetcher.
func (x *Exchange) GetBlocks(ctx context.Context, cids []cid.Cid) (<-chan blocks.Block, error) {
	return (&session{Exchange: x}).GetBlocks(ctx, cids)
}

// NewSession implements exchange.SessionExchange.
func (x *Exchange) NewSession(ctx context.Context) exchange.Fetcher {
	return &session{Exchange: x, lifetime: ctx}
}

var errMismatch = errors.New("the content does not hash to the CID")

// verify checks received data against the CID and returns the block.
func verify(ctx context.Context, c cid.Cid, data []byte) (blocks.Block, error) {
	if !blockhash.Matches(ctx, c, data) {
		return nil, fmt.Errorf("block %s: %w", c, errMismatch)
	}
	return blocks.NewBlockWithCid(data, c)
}
