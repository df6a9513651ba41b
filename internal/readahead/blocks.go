package readahead

import (
	"context"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/syncs"
)

// observe returns a block service that reports to the reader or the ticket of each call.
func observe(from blockservice.BlockService) blockservice.BlockService {
	var options []blockservice.Option
	if bounded, ok := from.(blockservice.BoundedBlockService); ok {
		options = append(options, blockservice.WithAllowlist(bounded.Allowlist()))
	}
	x := from.Exchange()
	if x != nil {
		x = joiningExchange{x, x, from.Blockstore()}
	}
	return blockservice.New(observedStore{from.Blockstore()}, x, options...)
}

// observedStore sees every block of a reader: a block service first looks in its store, and then
// stores the block that it has fetched.
type observedStore struct{ blockstore.Blockstore }

// Get implements blockstore.Blockstore.
func (s observedStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	r := optionsOf(ctx).reader
	if r != nil && r.service.isCold(c) {
		r.noteCold(c)
	}
	b, err := s.Blockstore.Get(ctx, c)
	switch {
	case r == nil:
	case err == nil:
		r.NoteRead(c, b.RawData())
	case ipld.IsNotFound(err):
		r.noteMissing(c)
	}
	return b, err
}

// Put implements blockstore.Blockstore.
func (s observedStore) Put(ctx context.Context, b blocks.Block) error {
	o := optionsOf(ctx)
	if o.ticket != nil && !o.ticket.admit(len(b.RawData())) {
		return ErrDropped
	}
	if o.reader != nil {
		o.reader.noteReceived(b)
	}
	return s.Blockstore.Put(ctx, b)
}

// joiningExchange is an exchange, or a session of one, that waits for the blocks that are being
// read ahead. A second request would transfer them twice.
type joiningExchange struct {
	exchange.Interface
	fetcher exchange.Fetcher // the exchange itself, or the session
	store   blockstore.Blockstore
}

// NewSession implements exchange.SessionExchange.
func (x joiningExchange) NewSession(ctx context.Context) exchange.Fetcher {
	if sessions, ok := x.Interface.(exchange.SessionExchange); ok {
		x.fetcher = sessions.NewSession(ctx)
	}
	return x
}

// GetBlock implements exchange.Fetcher.
func (x joiningExchange) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	r := optionsOf(ctx).reader
	f := r.fetchOf(c)
	if f == nil {
		return x.fetcher.GetBlock(ctx, c)
	}
	if f.await(ctx) {
		b, err := x.store.Get(ctx, c)
		if !ipld.IsNotFound(err) {
			return b, err
		}
		r.stop() // the store is full, so each block would be fetched twice
	}
	// A session of bitswap can lose a want that is repeated at once, so this one gets its own.
	return x.Interface.GetBlock(ctx, c)
}

// maxJoins bounds the started blocks that one call waits for, and may have to fetch again.
const maxJoins = 32

// GetBlocks implements exchange.Fetcher.
func (x joiningExchange) GetBlocks(ctx context.Context,
	cids []cid.Cid) (<-chan blocks.Block, error) {
	r := optionsOf(ctx).reader
	var started, others []cid.Cid
	for _, c := range cids {
		if r.fetchOf(c) != nil {
			started = append(started, c)
		} else {
			others = append(others, c)
		}
	}
	fetched, err := x.fetcher.GetBlocks(ctx, others)
	if err != nil || len(started) == 0 {
		return fetched, err
	}
	out := make(chan blocks.Block)
	go func() { // ends with ctx
		defer close(out)
		var senders errgroup.Group
		senders.SetLimit(1 + maxJoins)
		senders.Go(func() error {
			for b := range fetched {
				_ = syncs.Send(ctx, out, b)
			}
			return nil
		})
		for _, c := range started {
			senders.Go(func() error {
				b, err := x.GetBlock(ctx, c)
				if err != nil {
					return err
				}
				return syncs.Send(ctx, out, b)
			})
		}
		_ = senders.Wait() // the caller counts the received blocks
	}()
	return out, nil
}
