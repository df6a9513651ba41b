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
	roll.grace = p.o.RepinAfter()
	members, err := p.o.Pinset.Peers(ctx)
	if err != nil {
		return err
	}
	due := roll.update(time.Now(), members, p.o.Connected)
	if !due && (roll.unplaced == 0 || slices.Equal(roll.withRoom, p.withRoom(ctx))) {
		return nil
	}
	withRoom := p.withRoom(ctx)
	reassigned, unplaced, err := p.repinLost(ctx, roll.present)
	if reassigned > 0 {
		p.o.Logger.Info("replaced lost holders of pins", "pins", reassigned)
	}
	if err != nil {
		return err
	}
	if unplaced > 0 {
		p.o.Logger.Warn("too few peers have room to replace the lost holders of pins", "pins", unplaced)
	}
	roll.due = time.Now().Add(repinCheck)
	roll.unplaced = unplaced
	roll.withRoom = withRoom
	return nil
}

// withRoom lists the members that can take new pins, in a fixed order.
func (p *Placement) withRoom(ctx context.Context) []peer.ID {
	return slices.Sorted(slices.Values(Rank("", p.o.Candidates(ctx))))
}

// absences tracks which members are lost, and when to check the pins.
type absences struct {
	grace   time.Duration         // 0: a member is never lost
	missing map[peer.ID]time.Time // when each member was first missing
	present []peer.ID             // members that are not lost
	due     time.Time

	// The last check left unplaced pins with too few holders. It is repeated when other members
	// than withRoom have room.
	unplaced int
	withRoom []peer.ID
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
		case r.grace > 0 && now.Sub(since) > r.grace:
			continue
		}
		present = append(present, id)
	}
	slices.Sort(present)
	if !slices.Equal(present, r.present) {
		r.present = present
		r.due = now
	}
	return !now.Before(r.due)
}

// repinLost gives new holders to every pin that has too few among the present members. It counts
// the reassigned pins, and the unplaced ones that still have too few.
func (p *Placement) repinLost(ctx context.Context,
	present []peer.ID) (reassigned, unplaced int, err error) {
	pins, err := p.o.Pinset.Pins(ctx)
	if err != nil {
		return 0, 0, fmt.Errorf("find pins with lost holders: %w", err)
	}
	lost := func(pin api.Pin) bool { return underReplicated(pin, present) }
	err = consensus.EachPage(ctx, pins, batch, lost, func(page []api.Pin) error {
		changed, err := p.replaceHolders(ctx, page, present)
		for _, pin := range changed {
			if lost(pin) {
				unplaced++
			} else {
				reassigned++
			}
		}
		return err
	})
	if err != nil {
		return reassigned, unplaced, fmt.Errorf("find pins with lost holders: %w", err)
	}
	return reassigned, unplaced, nil
}

// underReplicated reports whether a pin has too few holders among the present members, and could
// have more.
func underReplicated(pin api.Pin, present []peer.ID) bool {
	if pin.Type != api.DataType || pin.IsPinEverywhere() {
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

// replaceHolders gives pins new holders among the present members, and returns the changed pins.
func (p *Placement) replaceHolders(ctx context.Context, pins []api.Pin,
	present []peer.ID) ([]api.Pin, error) {
	if len(pins) == 0 {
		return nil, nil
	}
	all := p.o.Candidates(ctx)
	changed, _, err := p.Reassign(ctx, cidsOf(pins), func(pin api.Pin) []peer.ID {
		return newHolders(pin, Rank(pin.Cid.KeyString(), all), present)
	})
	return changed, err
}

// newHolders returns the new holders of a pin: its present holders, then others in the given order,
// up to its maximum. Lost holders stay while nobody can replace them, because they may return. It
// returns the current holders if a concurrent change has given it enough.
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
	for _, id := range pin.Allocations {
		if len(holders) < pin.ReplicationFactorMin && gone(id) {
			holders = append(holders, id)
		}
	}
	return holders
}
