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

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// Space is the part of a spill target's disk that one request of another member uses. It gets one
// call at a time.
type Space interface {
	Put(context.Context, []block.Block) error
	Get(context.Context, cid.Cid) (block.Block, error)
	// Whole reports whether the target has all blocks below a CID.
	Whole(context.Context, clusterapi.Cid) (bool, error)
	// Hold fetches the missing blocks of a pin, syncs all its blocks, and returns their size. They
	// count toward the quota of the authz.Owner in ctx. idleTimeout, unless 0, shortens the wait
	// for a block.
	Hold(ctx context.Context, pin clusterapi.Pin, idleTimeout time.Duration) (Size, error)
	// End ends the spill. If settled is false, the source may still commit a pin of held content.
	End(ctx context.Context, settled bool)
}

// Handler serves the spills of other members at Path. It calls newSpace at the start of each spill.
func Handler(newSpace func() Space) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := http.NewResponseController(w)
		if err := conn.EnableFullDuplex(); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		var reading sync.WaitGroup
		defer reading.Wait()
		// On return, an expired deadline unblocks the goroutine that reads the commands.
		defer func() { _ = conn.SetReadDeadline(time.Now()) }()
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		source, commands := newMessages(r.Body, w), make(chan command)
		reading.Go(func() {
			defer cancel() // cancels a running fetch when the source disconnects
			defer close(commands)
			readCommands(ctx, source, commands)
		})
		// Write errors are ignored: the source is then gone, which closes the channel of commands.
		_ = conn.Flush()
		serve(ctx, newSpace(), commands, func(r reply) {
			_ = source.writeReply(r)
			_ = conn.Flush()
		})
	})
}

func readCommands(ctx context.Context, from messages, to chan<- command) {
	for {
		cmd, err := from.readCommand()
		if err != nil || syncs.Send(ctx, to, cmd) != nil {
			return
		}
	}
}

// serve carries out the commands of one source, and ends its spill.
func serve(ctx context.Context, space Space, commands <-chan command, send func(reply)) {
	for cmd := range commands {
		if cmd.Verb == verbEnd {
			space.End(ctx, true)
			send(reply{})
			return
		}
		r, err := execute(ctx, space, cmd)
		if err != nil {
			r = errorReply(err)
		}
		send(r)
	}
	space.End(context.WithoutCancel(ctx), false)
}

func execute(ctx context.Context, space Space, cmd command) (reply, error) {
	switch {
	case cmd.Verb == verbPut && len(cmd.Cids) == len(cmd.Data):
		return reply{}, put(ctx, space, cmd)
	case cmd.Verb == verbGet && len(cmd.Cids) == 1:
		found, err := space.Get(ctx, cmd.Cids[0])
		if ipld.IsNotFound(err) {
			return reply{Missing: true}, nil
		}
		if err != nil {
			return reply{}, err
		}
		return reply{Data: found.RawData()}, nil
	case cmd.Verb == verbHas && len(cmd.Cids) == 1:
		whole, err := space.Whole(ctx, clusterapi.NewCid(cmd.Cids[0]))
		return reply{Missing: !whole}, err
	case cmd.Verb == verbHold && len(cmd.Cids) == 1:
		return hold(ctx, space, cmd)
	}
	return reply{}, fmt.Errorf("invalid order %q with %d CIDs", cmd.Verb, len(cmd.Cids))
}

func hold(ctx context.Context, space Space, cmd command) (reply, error) {
	var opts clusterapi.PinOptions
	if cmd.Direct {
		opts.Mode = clusterapi.PinModeDirect
	}
	// the CID stays undefined without an earlier version
	opts.PinUpdate, _ = clusterapi.CastCid(cmd.Previous)
	ctx = authz.WithOwner(ctx, authz.Owner{Name: cmd.Account, MaxBytes: cmd.MaxBytes})
	if cmd.NoGateways {
		ctx = exchange.WithoutGateways(ctx)
	}
	size, err := space.Hold(ctx, clusterapi.PinWithOpts(clusterapi.NewCid(cmd.Cids[0]), opts),
		cmd.IdleTimeout)
	return reply{Bytes: size.Bytes, Estimated: size.Estimated}, err
}

func put(ctx context.Context, space Space, cmd command) (err error) {
	all := make([]block.Block, len(cmd.Cids))
	for i, c := range cmd.Cids {
		all[i], err = block.NewBlockWithCid(cmd.Data[i], c)
		if err != nil {
			return err
		}
	}
	return space.Put(ctx, all)
}
