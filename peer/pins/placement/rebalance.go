package placement

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/request"
)

// moveParallel is the number of concurrent moves.
const moveParallel = 16

// relocation moves a pin from one holder to another.
type relocation struct {
	pin      api.Pin
	from, to peer.ID
	err      error // why the move failed
}

func (m relocation) event() wire.Move {
	move := wire.Move{Cid: m.pin.Cid.String(), Name: m.pin.Name, From: m.from.String(),
		To: m.to.String()}
	if m.err != nil {
		move.Error = m.err.Error()
	}
	return move
}

// Rebalance moves pins until the connected members hold equal numbers, give or take one. It calls
// each after every move, even a failed one. With dry it only lists the moves. Pins that every
// member holds, or whose holders the user has chosen, stay. A holder drops a pin only after the new
// one has it.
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
	if err := eachMovable(ctx, pins, func(page []api.Pin) error {
		loads.count(page)
		return nil
	}); err != nil {
		return fmt.Errorf("rebalance: %w", err)
	}
	return eachMovable(ctx, pins, func(page []api.Pin) error {
		moves := loads.improve(page)
		if !dry {
			p.runMoves(ctx, moves)
		}
		for _, m := range moves {
			if err := each(m.event()); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}

// runMoves makes the moves, and sets the error of each failed one.
func (p *Placement) runMoves(ctx context.Context, moves []relocation) {
	var all sync.WaitGroup
	places := make(chan struct{}, moveParallel)
	for i := range moves {
		places <- struct{}{}
		all.Go(func() {
			defer func() { <-places }()
			moves[i].err = request.Run(ctx, func() error { return p.relocate(ctx, moves[i]) })
		})
	}
	all.Wait()
}

// errOvertaken reports a move that another change of the pin has made unsafe or needless.
var errOvertaken = errors.New("the pin has got other holders meanwhile")

// relocate adds the new holder, waits until it has the pin, and removes the old one. Both commits
// check the current holders, because other members move pins too. It does nothing for a pin that
// was removed meanwhile.
func (p *Placement) relocate(ctx context.Context, m relocation) error {
	pins, index, err := p.step(ctx, m, m.withNewHolder)
	if err != nil || len(pins) == 0 {
		return err
	}
	gone, err := p.o.Await(ctx, m.to, pins[0], index)
	if err != nil { // the target must not count as a holder
		_, _, undo := p.step(context.WithoutCancel(ctx), m, m.reversed().withoutOldHolder)
		return errors.Join(err, undo)
	}
	if gone {
		return nil
	}
	_, _, err = p.step(ctx, m, m.withoutOldHolder)
	return err
}

// step commits one half of a move. The error is errOvertaken if holders refuses it.
func (p *Placement) step(ctx context.Context, m relocation,
	holders func(api.Pin) (_ []peer.ID, ok bool)) (pins []api.Pin, index uint64, err error) {
	refused := false
	pins, index, err = p.Reassign(ctx, []api.Cid{m.pin.Cid}, func(pin api.Pin) []peer.ID {
		next, ok := holders(pin)
		if refused = !ok; refused {
			return pin.Allocations
		}
		return next
	})
	if err == nil && refused && len(pins) > 0 {
		return nil, 0, errOvertaken
	}
	return pins, index, err
}

func (m relocation) reversed() relocation { return relocation{pin: m.pin, from: m.to, to: m.from} }

// withNewHolder adds the target of the move. It refuses a target that another move has added.
func (m relocation) withNewHolder(pin api.Pin) (_ []peer.ID, ok bool) {
	if !slices.Contains(pin.Allocations, m.from) || slices.Contains(pin.Allocations, m.to) {
		return nil, false
	}
	return append(slices.Clone(pin.Allocations), m.to), true
}

// withoutOldHolder removes the source of the move, if that leaves enough holders.
func (m relocation) withoutOldHolder(pin api.Pin) (_ []peer.ID, ok bool) {
	rest := slices.DeleteFunc(slices.Clone(pin.Allocations),
		func(id peer.ID) bool { return id == m.from })
	return rest, slices.Contains(rest, m.to) && len(rest) >= pin.ReplicationFactorMin
}

// eachMovable calls f with pages of the pins whose holders the cluster chooses.
func eachMovable(ctx context.Context, pins consensus.PinReader, f func([]api.Pin) error) error {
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

// improve returns for each pin the move that balances the load most, if one does. It updates the
// load as if the moves were made.
func (l load) improve(pins []api.Pin) (moves []relocation) {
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
		moves = append(moves, relocation{pin: pin, from: from, to: to})
	}
	return moves
}
