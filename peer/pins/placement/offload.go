package placement

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// offloadInterval is how often to check. It leaves time to measure the space after a move.
	offloadInterval = time.Minute
	// offloadBatch is the number of pins per move.
	offloadBatch = 128
	// roomFactor is how many times more room another member must have, so that pins do not move back.
	roomFactor = 4
)

// Serve moves pins to members with much more room while this peer is nearly full. It returns nil
// when ctx ends.
func (p *Placement) Serve(ctx context.Context) error {
	for syncs.Sleep(ctx, offloadInterval) {
		if crowded, err := p.o.NearlyFull(); err != nil || !crowded {
			continue // the node logs the error
		}
		moved, err := p.offload(ctx)
		if moved > 0 || err != nil {
			p.o.Logger.Info("the disk is nearly full; moved pins to members with more room", "pins", moved,
				"error", err)
		}
	}
	return nil
}

// offload moves some pins and returns their number.
func (p *Placement) offload(ctx context.Context) (moved int, err error) {
	others := p.withMoreRoom(ctx)
	if len(others) == 0 {
		return 0, nil
	}
	pins, err := p.o.Pinset.Pins(ctx)
	if err != nil {
		return 0, fmt.Errorf("find pins to move: %w", err)
	}
	var moves []relocation
	enough := errors.New("enough pins")
	err = eachMovable(ctx, pins, func(page []api.Pin) error {
		moves = append(moves, handOver(page, p.o.ID, others)...)
		if len(moves) >= offloadBatch {
			return enough
		}
		return nil
	})
	if err != nil && !errors.Is(err, enough) {
		return 0, fmt.Errorf("find pins to move: %w", err)
	}
	p.runMoves(ctx, moves)
	err = nil
	for _, m := range moves {
		if m.err == nil {
			moved++
		} else if err == nil {
			err = fmt.Errorf("move the pin of %s: %w", m.pin.Cid, m.err)
		}
	}
	return moved, err
}

// handOver assigns each pin of a member to one of the others that does not hold it.
func handOver(pins []api.Pin, from peer.ID, others []peer.ID) (moves []relocation) {
	for _, pin := range pins {
		if !slices.Contains(pin.Allocations, from) {
			continue
		}
		for i := range others {
			to := others[(i+len(moves))%len(others)] // in turn
			if !slices.Contains(pin.Allocations, to) {
				moves = append(moves, relocation{pin: pin, from: from, to: to})
				break
			}
		}
	}
	return moves
}

// withMoreRoom lists the connected members with much more room than this peer.
func (p *Placement) withMoreRoom(ctx context.Context) (others []peer.ID) {
	free := p.o.Room(ctx)
	for id, bytes := range free {
		if id != p.o.ID && p.o.Connected(id) && bytes > roomFactor*max(free[p.o.ID], 1<<30) {
			others = append(others, id)
		}
	}
	slices.Sort(others)
	return others
}
