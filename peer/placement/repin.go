package placement

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
)

const (
	// absenceInterval is how often the leader checks which members are connected.
	absenceInterval = time.Second
	// repinCheck is how often the leader checks all pins even if no member came or went. An earlier
	// pass may have missed some.
	repinCheck = time.Hour
)

// Repinning returns the duty that replaces lost holders. A holder is lost when it was removed from
// the cluster, or has been away for Options.RepinAfter. Only pins with fewer holders than their
// minimum get new ones.
func (p *Placement) Repinning() duty.Duty {
	var roll *absences
	return duty.Duty{Name: "replace lost holders of pins", Every: absenceInterval,
		Begin: func() { roll = newAbsences(0) },
		Do:    func(ctx context.Context) (more bool, err error) { return false, p.repin(ctx, roll) }}
}

func (p *Placement) repin(ctx context.Context, roll *absences) error {
	if roll.grace = p.o.RepinAfter(); roll.grace <= 0 {
		*roll = *newAbsences(0)
		return nil
	}
	members, err := p.o.Pinset.Peers(ctx)
	if err != nil || !roll.update(time.Now(), members, p.o.Connected) {
		return err
	}
	moved, err := p.repinLost(ctx, roll.present)
	if moved > 0 {
		p.o.Logger.Info("replaced lost holders of pins", "pins", moved)
	}
	if err == nil {
		roll.due = time.Now().Add(repinCheck)
	}
	return err
}

// absences tracks which members are lost, and when to check the pins.
type absences struct {
	grace   time.Duration
	missing map[peer.ID]time.Time // when each member was first missing
	present []peer.ID             // members that are not lost
	due     time.Time
}

func newAbsences(grace time.Duration) *absences {
	return &absences{grace: grace, missing: make(map[peer.ID]time.Time)}
}

// update updates the lists and reports whether the pins are due for a check.
func (r *absences) update(now time.Time, members []peer.ID, connected func(peer.ID) bool) bool {
	var present []peer.ID
	for _, id := range members {
		since, missing := r.missing[id]
		switch {
		case connected(id):
			delete(r.missing, id)
		case !missing:
			r.missing[id] = now
		case now.Sub(since) > r.grace:
			continue
		}
		present = append(present, id)
	}
	slices.Sort(present)
	if !slices.Equal(present, r.present) {
		r.present, r.due = present, now
	}
	return !now.Before(r.due)
}

// repinLost gives new holders to every pin that has too few among the present members.
func (p *Placement) repinLost(ctx context.Context, present []peer.ID) (moved int, err error) {
	pins, err := p.o.Pinset.Pins(ctx)
	if err != nil {
		return 0, fmt.Errorf("find pins with lost holders: %w", err)
	}
	lost := func(pin api.Pin) bool { return underReplicated(pin, present) }
	err = consensus.EachPage(ctx, pins, batch, lost, func(page []api.Pin) error {
		n, err := p.replaceHolders(ctx, page, present)
		moved += n
		return err
	})
	if err != nil {
		return moved, fmt.Errorf("find pins with lost holders: %w", err)
	}
	return moved, nil
}

// underReplicated reports whether a pin has too few holders among the present members, and could
// have more.
func underReplicated(pin api.Pin, present []peer.ID) bool {
	if pin.Type != api.DataType || pin.IsPinEverywhere() || len(pin.Allocations) == 0 {
		return false
	}
	held := 0
	for _, id := range pin.Allocations {
		if slices.Contains(present, id) {
			held++
		}
	}
	return held < pin.ReplicationFactorMin && held < len(present)
}

// replaceHolders gives pins new holders among the present members, and returns their number.
func (p *Placement) replaceHolders(ctx context.Context, pins []api.Pin,
	present []peer.ID) (int, error) {
	if len(pins) == 0 {
		return 0, nil
	}
	all := p.o.Candidates(ctx)
	moved, _, err := p.Reassign(ctx, cidsOf(pins), func(pin api.Pin) []peer.ID {
		return newHolders(pin, Rank(pin.Cid.KeyString(), all), present)
	})
	for _, pin := range moved {
		if len(pin.Allocations) < pin.ReplicationFactorMin {
			p.o.Logger.Warn("too few peers can hold a pin", "cid", pin.Cid, "holders",
				len(pin.Allocations), "least", pin.ReplicationFactorMin)
		}
	}
	return len(moved), err
}

// newHolders returns the new holders of a pin: its present holders, then others in the given order,
// up to its maximum. It returns the current holders if a concurrent change has given it enough.
func newHolders(pin api.Pin, order, present []peer.ID) []peer.ID {
	if !underReplicated(pin, present) {
		return pin.Allocations
	}
	gone := func(id peer.ID) bool { return !slices.Contains(present, id) }
	holders := slices.DeleteFunc(slices.Clone(pin.Allocations), gone)
	for _, id := range order {
		if len(holders) < pin.ReplicationFactorMax && !gone(id) && !slices.Contains(holders, id) {
			holders = append(holders, id)
		}
	}
	return holders
}
