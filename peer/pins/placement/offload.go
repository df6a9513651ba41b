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
	// offloadInterval is how often to check. It leaves time to measure the space after a round.
	offloadInterval = time.Minute
	// offloadBatch is the number of pins per round.
	offloadBatch = 128
	// roomFactor is how many times more room another member must have, so that pins do not return.
	roomFactor = 4
)

// Serve transfers pins to members with much more room while this peer is nearly full. It returns
// nil when ctx ends.
func (p *Placement) Serve(ctx context.Context) error {
	for syncs.Sleep(ctx, offloadInterval) {
		if crowded, err := p.o.NearlyFull(); err != nil || !crowded {
			continue // the node logs the error
		}
		transferred, err := p.offload(ctx)
		if transferred > 0 || err != nil {
			p.o.Logger.Info("the disk is nearly full; moved pins to members with more room", "pins",
				transferred,
				"error", err)
		}
	}
	return nil
}

// offload transfers some pins and returns their number.
func (p *Placement) offload(ctx context.Context) (transferred int, err error) {
	others := p.withMoreRoom(ctx)
	if len(others) == 0 {
		return 0, nil
	}
	pins, err := p.o.Pinset.Pins(ctx)
	if err != nil {
		return 0, fmt.Errorf("find pins to transfer: %w", err)
	}
	var transfers []transfer
	enough := errors.New("enough pins")
	err = eachTransferable(ctx, pins, func(page []api.Pin) error {
		transfers = append(transfers, handOver(page, p.o.ID, others)...)
		if len(transfers) >= offloadBatch {
			return enough
		}
		return nil
	})
	if err != nil && !errors.Is(err, enough) {
		return 0, fmt.Errorf("find pins to transfer: %w", err)
	}
	p.runTransfers(ctx, transfers)
	err = nil
	for _, t := range transfers {
		if t.err == nil {
			transferred++
		} else if err == nil {
			err = fmt.Errorf("transfer the pin of %s: %w", t.pin.Cid, t.err)
		}
	}
	return transferred, err
}

// handOver assigns each pin of a member to one of the others that does not hold it.
func handOver(pins []api.Pin, from peer.ID, others []peer.ID) (transfers []transfer) {
	for _, pin := range pins {
		if !slices.Contains(pin.Allocations, from) {
			continue
		}
		for i := range others {
			to := others[(i+len(transfers))%len(others)] // in turn
			if !slices.Contains(pin.Allocations, to) {
				transfers = append(transfers, transfer{pin: pin, from: from, to: to})
				break
			}
		}
	}
	return transfers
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
