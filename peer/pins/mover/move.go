package mover

import (
	"errors"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
)

// The reasons why a move fails. A later round tries again.
var (
	errPinChanged = errors.New("the pin has changed meanwhile")
	errFull       = errors.New("the new holder has no room for it")
	errHolderDown = errors.New("a holder does not answer")
	errNoCopy     = errors.New("no holder has all its blocks")
	errStalled    = errors.New("its holders make no progress")
)

// move is a planned change of one pin's holders.
type move struct {
	// Entry has the current number of copies, and the holders before the step.
	pinset.Entry
	step          placement.Step
	copiesChanged bool      // the pin's number of copies differs from the stored one
	failing       []peer.ID // holders on which the pin does not fit
	gains         []uint64  // upper bound of the bytes added to each new holder
	frees         uint64    // upper bound of the bytes freed on a former holder
	postponed     bool      // the move waits until the members' disk reports include other moves

	replies map[peer.ID]CopyReply // each holder's latest reply
	polls   int
}

func (mv *move) empty() bool { return mv.step.Reason == placement.Nothing && !mv.copiesChanged }

func (mv *move) reason() placement.Reason {
	if mv.step.Reason == placement.Nothing {
		return placement.Trim
	}
	return mv.step.Reason
}

// bytesToCopy returns the most bytes that the move copies.
func (mv *move) bytesToCopy() (bytes uint64) {
	for _, gain := range mv.gains {
		bytes += gain
	}
	return bytes
}

// eachUsageChange calls f with the largest change of each member's use.
func (mv *move) eachUsageChange(f func(id peer.ID, bytes int64)) {
	for i, id := range mv.step.Add {
		f(id, int64(mv.gains[i]))
	}
	for _, id := range mv.step.Drop {
		if !slices.Contains(mv.failing, id) {
			f(id, -int64(mv.frees))
		}
	}
}

// project applies the move's expected effect to the members' disk use.
func (mv *move) project(c placement.Cluster) {
	mv.eachUsageChange(func(id peer.ID, bytes int64) { project(c, id, bytes) })
}

// staying returns the holders after the move.
func (mv *move) staying() []peer.ID { return mv.step.Apply(mv.Pin.Allocations) }

// unconfirmed lists the live holders that have not confirmed their copy. Leaving holders are
// included only after the first poll.
func (mv *move) unconfirmed(c placement.Cluster) []peer.ID {
	ids := mv.staying()
	if mv.polls > 0 {
		ids = append(ids, mv.step.Drop...)
	}
	return slices.DeleteFunc(ids, func(id peer.ID) bool {
		m, _ := c.Member(id)
		return m.Presence != placement.Alive || mv.replies[id].Copy == Held
	})
}

// evaluate returns the holders that may be dropped now. ended is false while the move must wait.
func (mv *move) evaluate(c placement.Cluster) (drop []peer.ID, ended bool, err error) {
	held, fetching := 0, 0
	for _, id := range mv.staying() {
		m, _ := c.Member(id)
		added := slices.Contains(mv.step.Add, id)
		switch state := mv.replies[id].Copy; {
		case state == Unlisted:
			return nil, true, errPinChanged
		case m.Presence != placement.Alive && added:
			return nil, true, errHolderDown
		case state == Full && added:
			return nil, true, errFull
		case m.Presence != placement.Alive, state == Full:
		case state == Held:
			held++
		default:
			fetching++
		}
	}
	arrived := !slices.ContainsFunc(mv.step.Add,
		func(id peer.ID) bool { return mv.replies[id].Copy != Held })
	switch {
	case arrived && (len(mv.step.Drop) == 0 || held >= max(1, mv.Pin.ReplicationFactorMin)):
		return mv.step.Drop, true, nil
	case mv.polls > 1 && mv.hasNoCopy():
		return mv.withoutCopy(c), true, errNoCopy
	case fetching == 0:
		return nil, true, errHolderDown
	}
	return nil, false, nil
}

// hasNoCopy reports whether no holder that replies has the pin.
func (mv *move) hasNoCopy() bool {
	if mv.Pin.IsPinEverywhere() {
		return mv.Bytes == 0
	}
	for _, id := range mv.step.ApplyAdds(mv.Pin.Allocations) {
		if reply, queried := mv.replies[id]; queried && (reply.Copy == Held || reply.Copy == Unknown) {
			return false
		}
	}
	return true
}

// withoutCopy lists the leaving holders without a complete copy. Full holders stay, so that a pin
// that fits nowhere does not return to them.
func (mv *move) withoutCopy(c placement.Cluster) []peer.ID {
	if !mv.step.Reason.Needed() {
		return nil // a later round drops a holder, and this move does not count as progress
	}
	return slices.DeleteFunc(slices.Clone(mv.step.Drop), func(id peer.ID) bool {
		m, member := c.Member(id)
		state := mv.replies[id].Copy
		return member && state != Fetching && (state != Full || !m.Draining)
	})
}
