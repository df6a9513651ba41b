// Package peerstate decides which requests a peer may answer in each of its states. Every listener
// asks it.
//
// Promise: a peer that does not know the cluster's credentials and denials answers only requests
// about itself. A peer that knows them keeps serving content without a majority.
//
// Start reading at [State.Refuses]; peer/state.go determines the state.
package peerstate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
)

// Phase is the name of a state. Each phase answers at least the requests of those before it.
type Phase int

// The phases.
const (
	Starting   Phase = iota // the data directory is not open yet
	Joining                 // has never caught up on this disk, and has no leader
	Removed                 // an operator has removed it from its cluster
	CatchingUp              // may have missed changes, and expects to get them soon
	Restored                // runs on a copied disk, and no majority can replace it
	NoMajority              // has known no leader for longer than an election takes
	Electing                // has just lost its leader
	Ready
)

// Need is the knowledge that a request needs for a correct response.
type Need int

// The needs.
const (
	// Self is enough for requests about this peer, such as its status and metrics.
	Self Need = iota
	// Rules are the cluster's credentials and denials, as this peer last knew them. They are enough
	// for content and for stale reads.
	Rules
	// Leader is needed for changes and consistent reads. They wait for an election.
	Leader
)

// State is a peer's state at one moment.
type State struct {
	Phase Phase
	// Reason explains the phase to the operator, and may name addresses and files. Without it, a phase
	// before Restored is expected to end within moments.
	Reason error
}

// Refuses reports whether a peer in this state must refuse requests with this need.
func (s *State) Refuses(need Need) bool {
	switch need {
	case Self:
		return s.Phase < Joining
	case Rules:
		return s.Phase < Restored
	}
	return s.Phase < Electing
}

// PublicError returns the reason for a refusal, without details about the cluster.
func (s *State) PublicError() error {
	var reason string
	switch s.Phase {
	case Starting:
		reason = "starting: this peer is not open yet"
	case Joining:
		reason = "starting: this peer has not joined its cluster yet"
	case Removed:
		reason = "this peer was removed from its cluster"
	case CatchingUp:
		reason = "starting: this peer is catching up with the cluster"
	case Restored:
		reason = "this peer runs on a restored disk"
	default:
		return httperr.WithCode(httperr.NoLeader, errors.New("the cluster has no leader; "+advice))
	}
	return errors.New(reason + "; " + advice)
}

// PrivateError returns the reason for a refusal, for the private APIs.
func (s *State) PrivateError() error {
	if s.Reason == nil {
		return s.PublicError()
	}
	return fmt.Errorf("%w; %s", s.Reason, advice)
}

const advice = "use another peer, or retry later"

// Tracker holds a peer's current state. Any goroutine may call its methods.
type Tracker struct {
	current atomic.Pointer[State]
	changed syncs.Broadcast

	withdrawnUntil atomic.Pointer[time.Time] // health checks fail before this time
	sickness       atomic.Pointer[error]
}

// New returns a tracker in the given phase.
func New(phase Phase) *Tracker {
	t := &Tracker{}
	t.Set(State{Phase: phase})
	return t
}

// OrReady returns t or, if it is nil, a tracker that is always ready.
func OrReady(t *Tracker) *Tracker { return cmp.Or(t, New(Ready)) }

// Now returns the current state with one atomic load. The caller must not change it.
func (t *Tracker) Now() *State { return t.current.Load() }

// Set replaces the state.
func (t *Tracker) Set(s State) {
	t.current.Store(&s)
	t.changed.Wake()
}

// Withdraw makes the health checks fail for a while, so that load balancers choose other peers.
// Requests are answered as before.
func (t *Tracker) Withdraw(duration time.Duration) {
	t.withdrawnUntil.Store(new(time.Now().Add(duration)))
}

// SetSickness is Withdraw for a sick disk, until it is called with nil. The reason is public.
func (t *Tracker) SetSickness(reason error) { t.sickness.Store(&reason) }

// Withdrawn returns the reason for the health checks after Withdraw or SetSickness, or nil.
func (t *Tracker) Withdrawn() error {
	if reason := t.sickness.Load(); reason != nil && *reason != nil {
		return *reason
	}
	if until := t.withdrawnUntil.Load(); until != nil && time.Now().Before(*until) {
		return errors.New("draining: this peer is about to leave the cluster")
	}
	return nil
}

// IsLeaving reports whether clients should use another peer, because this one is withdrawn or
// removed.
func (t *Tracker) IsLeaving() bool { return t.Withdrawn() != nil || t.Now().Phase == Removed }

// admitTimeout bounds how long a request waits for a phase that is about to end.
const admitTimeout = 3 * time.Second

// Admit returns nil if the peer may answer a request with this need, and otherwise the state that
// refuses it. It waits briefly while the peer starts normally, so that a script can send its first
// request as soon as the port is open.
func (t *Tracker) Admit(ctx context.Context, need Need) (refusing *State) {
	if !t.Now().Refuses(need) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, admitTimeout)
	defer cancel()
	for {
		changed := t.changed.Next()
		s := t.Now()
		if !s.Refuses(need) {
			return nil
		}
		if s.Reason != nil || !s.Refuses(Rules) {
			return s
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return s
		}
	}
}
