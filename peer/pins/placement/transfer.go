package placement

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/request"
)

// parallelTransfers is the number of concurrent transfers.
const parallelTransfers = 16

// transfer takes the copy of a pin from one holder to another.
type transfer struct {
	pin      api.Pin
	from, to peer.ID
	err      error // why the transfer failed
}

func (t transfer) event() wire.Move {
	event := wire.Move{Cid: t.pin.Cid.String(), Name: t.pin.Name, From: t.from.String(),
		To: t.to.String()}
	if t.err != nil {
		event.Error = t.err.Error()
	}
	return event
}

// runTransfers runs the transfers, and sets the error of each failed one.
func (p *Placement) runTransfers(ctx context.Context, transfers []transfer) {
	var all sync.WaitGroup
	places := make(chan struct{}, parallelTransfers)
	for i := range transfers {
		places <- struct{}{}
		all.Go(func() {
			defer func() { <-places }()
			transfers[i].err = request.Run(ctx, func() error { return p.runTransfer(ctx, transfers[i]) })
		})
	}
	all.Wait()
}

// errOvertaken reports a transfer that another change of the pin has made unsafe or needless.
var errOvertaken = errors.New("the pin has got other holders meanwhile")

// runTransfer adds the new holder, waits until it has the pin, and removes the old one. Both
// commits check the current holders, because other members transfer pins too. It does nothing for a
// pin that was removed meanwhile.
func (p *Placement) runTransfer(ctx context.Context, t transfer) error {
	pins, index, err := p.step(ctx, t, t.withNewHolder)
	if err != nil || len(pins) == 0 {
		return err
	}
	gone, err := p.o.Await(ctx, t.to, pins[0], index)
	if err != nil { // the target must not count as a holder
		_, _, undo := p.step(context.WithoutCancel(ctx), t, t.reversed().withoutOldHolder)
		return errors.Join(err, undo)
	}
	if gone {
		return nil
	}
	_, _, err = p.step(ctx, t, t.withoutOldHolder)
	return err
}

// step commits one half of a transfer. The error is errOvertaken if holders refuses it.
func (p *Placement) step(ctx context.Context, t transfer,
	holders func(api.Pin) (_ []peer.ID, ok bool)) (pins []api.Pin, index uint64, err error) {
	refused := false
	pins, index, err = p.Reassign(ctx, []api.Cid{t.pin.Cid}, func(pin api.Pin) []peer.ID {
		next, ok := holders(pin)
		refused = !ok
		if refused {
			return pin.Allocations
		}
		return next
	})
	if err == nil && refused && len(pins) > 0 {
		return nil, 0, errOvertaken
	}
	return pins, index, err
}

func (t transfer) reversed() transfer { return transfer{pin: t.pin, from: t.to, to: t.from} }

// withNewHolder adds the target of the transfer. It refuses a target that another transfer has
// added.
func (t transfer) withNewHolder(pin api.Pin) (_ []peer.ID, ok bool) {
	if !slices.Contains(pin.Allocations, t.from) || slices.Contains(pin.Allocations, t.to) {
		return nil, false
	}
	return append(slices.Clone(pin.Allocations), t.to), true
}

// withoutOldHolder removes the source of the transfer, if that leaves enough holders.
func (t transfer) withoutOldHolder(pin api.Pin) (_ []peer.ID, ok bool) {
	rest := slices.DeleteFunc(slices.Clone(pin.Allocations),
		func(id peer.ID) bool { return id == t.from })
	return rest, slices.Contains(rest, t.to) && len(rest) >= pin.ReplicationFactorMin
}
