package spill

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// Space is the part of a lender's disk that one borrower uses. It gets one call at a time.
type Space interface {
	Put(context.Context, []block.Block) error
	Get(context.Context, cid.Cid) (block.Block, error)
	// Whole reports whether the lender has all blocks below a CID.
	Whole(context.Context, clusterapi.Cid) (bool, error)
	// Hold fetches the missing blocks of a pin, syncs all its blocks, and returns their size. They
	// count toward the quota of the consensus.Owner in ctx. patience, unless 0, shortens the wait for
	// a block.
	Hold(ctx context.Context, pin clusterapi.Pin, patience time.Duration) (Size, error)
	// End ends the loan. If settled is false, the borrower may still commit a pin of held content.
	End(ctx context.Context, settled bool)
}

// Handler serves the loans of other members at Path. It calls lend at the start of each loan.
func Handler(lend func() Space) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := http.NewResponseController(w)
		if err := conn.EnableFullDuplex(); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		var reading sync.WaitGroup
		defer reading.Wait()
		// On return, an expired deadline unblocks the goroutine that reads the orders.
		defer func() { _ = conn.SetReadDeadline(time.Now()) }()
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		w.Header().Set("Content-Type", mediaType)
		borrower, orders := newMessages(r.Body, w), make(chan order)
		reading.Go(func() {
			defer cancel() // cancels a running fetch when the borrower disconnects
			defer close(orders)
			readOrders(ctx, borrower, orders)
		})
		// Write errors are ignored: the borrower is then gone, which closes the channel of orders.
		_ = conn.Flush()
		serve(ctx, lend(), orders, func(r reply) {
			_ = borrower.writeReply(r)
			_ = conn.Flush()
		})
	})
}

func readOrders(ctx context.Context, from messages, to chan<- order) {
	for {
		o, err := from.readOrder()
		if err != nil || syncs.Send(ctx, to, o) != nil {
			return
		}
	}
}

// serve carries out the orders of one borrower, and ends its loan.
func serve(ctx context.Context, space Space, orders <-chan order, send func(reply)) {
	for o := range orders {
		if o.Verb == verbEnd {
			space.End(ctx, true)
			send(reply{})
			return
		}
		r, err := carryOut(ctx, space, o)
		if err != nil {
			r = replyTo(err)
		}
		send(r)
	}
	space.End(context.WithoutCancel(ctx), false)
}

func carryOut(ctx context.Context, space Space, o order) (reply, error) {
	switch {
	case o.Verb == verbPut && len(o.Cids) == len(o.Data):
		return reply{}, put(ctx, space, o)
	case o.Verb == verbGet && len(o.Cids) == 1:
		found, err := space.Get(ctx, o.Cids[0])
		if ipld.IsNotFound(err) {
			return reply{Missing: true}, nil
		}
		if err != nil {
			return reply{}, err
		}
		return reply{Data: found.RawData()}, nil
	case o.Verb == verbHas && len(o.Cids) == 1:
		whole, err := space.Whole(ctx, clusterapi.NewCid(o.Cids[0]))
		return reply{Missing: !whole}, err
	case o.Verb == verbHold && len(o.Cids) == 1:
		return hold(ctx, space, o)
	}
	return reply{}, fmt.Errorf("invalid order %q with %d CIDs", o.Verb, len(o.Cids))
}

func hold(ctx context.Context, space Space, o order) (reply, error) {
	var opts clusterapi.PinOptions
	if o.Direct {
		opts.Mode = clusterapi.PinModeDirect
	}
	// the CID stays undefined without an earlier version
	opts.PinUpdate, _ = clusterapi.CastCid(o.Previous)
	ctx = consensus.WithOwner(ctx, consensus.Owner{Name: o.Account, MaxBytes: o.MaxBytes})
	if o.NoGateways {
		ctx = exchange.WithoutGateways(ctx)
	}
	size, err := space.Hold(ctx, clusterapi.PinWithOpts(clusterapi.NewCid(o.Cids[0]), opts),
		o.Patience)
	return reply{Bytes: size.Bytes, Estimated: size.Estimated}, err
}

func put(ctx context.Context, space Space, o order) (err error) {
	all := make([]block.Block, len(o.Cids))
	for i, c := range o.Cids {
		all[i], err = block.NewBlockWithCid(o.Data[i], c)
		if err != nil {
			return err
		}
	}
	return space.Put(ctx, all)
}
