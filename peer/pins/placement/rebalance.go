package placement

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
)

// Rebalance transfers pins until the connected members hold equal numbers, give or take one. It
// calls each after every transfer, even a failed one. With dry it only lists the transfers. Pins
// that every member holds, or whose holders the user has chosen, stay. A holder drops a pin only
// after the new one has it.
func (p *Placement) Rebalance(ctx context.Context, dry bool, each func(wire.Move) error) error {
	pins, err := p.o.Pinset.Pins(ctx)
	if err != nil {
		return fmt.Errorf("rebalance: %w", err)
	}
	members, err := p.o.Pinset.Peers(ctx)
	if err != nil {
		return fmt.Errorf("rebalance: %w", err)
	}
	loads := make(load)
	for _, id := range members {
		if p.o.Connected(id) {
			loads[id] = 0
		}
	}
	if err := eachTransferable(ctx, pins, func(page []api.Pin) error {
		loads.count(page)
		return nil
	}); err != nil {
		return fmt.Errorf("rebalance: %w", err)
	}
	return eachTransferable(ctx, pins, func(page []api.Pin) error {
		transfers := loads.improve(page)
		if !dry {
			p.runTransfers(ctx, transfers)
		}
		for _, t := range transfers {
			if err := each(t.event()); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}

// eachTransferable calls f with pages of the pins whose holders the cluster chooses.
func eachTransferable(ctx context.Context, pins consensus.PinReader,
	f func([]api.Pin) error) error {
	return consensus.EachPage(ctx, pins, batch, func(pin api.Pin) bool {
		return pin.Type == api.DataType && !pin.IsPinEverywhere() && len(pin.Allocations) > 0 &&
			len(pin.UserAllocations) == 0
	}, f)
}

// load is the number of pins on each member.
type load map[peer.ID]int

func (l load) count(pins []api.Pin) {
	for _, pin := range pins {
		for _, id := range pin.Allocations {
			if _, member := l[id]; member {
				l[id]++
			}
		}
	}
}

// improve returns for each pin the transfer that balances the load most, if one does. It updates
// the load as if the transfers were made.
func (l load) improve(pins []api.Pin) (transfers []transfer) {
	ids := slices.Sorted(maps.Keys(l))
	for _, pin := range pins {
		var from, to peer.ID
		for _, id := range ids {
			switch holds := slices.Contains(pin.Allocations, id); {
			case holds && (from == "" || l[id] > l[from]):
				from = id
			case !holds && (to == "" || l[id] < l[to]):
				to = id
			}
		}
		if from == "" || to == "" || l[from]-l[to] < 2 {
			continue
		}
		l[from]--
		l[to]++
		transfers = append(transfers, transfer{pin: pin, from: from, to: to})
	}
	return transfers
}
