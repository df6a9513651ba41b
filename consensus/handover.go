package consensus

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
)

// Handover transfers leadership to another voter. It does nothing if this peer does not lead or is
// the only voter. It retries until ctx ends. Call it before Close, so that the cluster need not
// wait for a timeout. The first attempt passes over the voters in avoid.
func (l *Leadership) Handover(ctx context.Context, avoid ...peer.ID) error {
	for l.raft.State() == raft.Leader && len(l.config.Voters()) > 1 {
		err := l.transfer(func(id peer.ID) bool { return !slices.Contains(avoid, id) })
		avoid = nil
		if err == nil || errors.Is(err, raft.ErrNotLeader) {
			if !l.winsAgain(ctx) {
				return nil
			}
			err = errors.New("this peer won the election itself")
		}
		if pauseErr := l.leaders.pause(ctx, nil); pauseErr != nil {
			return fmt.Errorf("hand over leadership: %w: %w", pauseErr, err)
		}
	}
	return nil
}

// winsAgain reports whether this peer wins the election after a transfer. It waits until a leader
// is known, the quorum is lost or ctx ends.
func (l *Leadership) winsAgain(ctx context.Context) bool {
	for {
		leader, changed := l.leaders.refresh()
		if leader != "" {
			return leader == l.id
		}
		if _, quorum := l.config.electionRank(""); !quorum || l.leaders.pause(ctx, changed) != nil {
			return false
		}
	}
}

// moveBeats is for how many Heartbeats MoveLead retries, and minMoveTime is the least such time.
// Writes wait during each attempt.
const (
	moveBeats   = 3
	minMoveTime = 5 * time.Second
)

// MoveLead asks the leader to hand over to a voter. It returns the term in which that voter leads,
// and does nothing if it leads already.
func (l *Leadership) MoveLead(ctx context.Context, to peer.ID) (term uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(minMoveTime, moveBeats*l.opts.Heartbeat))
	defer cancel()
	term, err = callLeader(ctx, l.leaders, l.methods.moveLead, to)
	if leader, _ := l.leaders.refresh(); errors.Is(err, context.DeadlineExceeded) && leader != "" {
		return 0, httperr.With(http.StatusServiceUnavailable, fmt.Errorf("peer %s has not taken the "+
			"lead in time; check that it reaches the leader and has caught up", to))
	}
	return term, err
}

// moveLeadAsLeader succeeds only on the requested leader. Any other one attempts a transfer, and
// fails, so that the caller repeats its request with the next leader.
func (l *Leadership) moveLeadAsLeader(_ context.Context, _, to peer.ID) (term uint64, _ error) {
	term = l.raft.CurrentTerm()
	switch leader, _ := l.leaders.refresh(); {
	case leader != l.id:
		return 0, errNotLeader
	case to == l.id:
		return term, nil
	}
	if err := l.transfer(func(id peer.ID) bool { return id == to && l.canLead(id) }); err != nil {
		return 0, err
	}
	return 0, errNotLeader
}

// BeginStop tells the consensus that this peer will close soon, so that it is not given the lead.
func (l *Leadership) BeginStop() { l.stopping.Store(true) }

// UnfitReason returns the reason why this peer should not be given the lead now, or "". It can
// still win an election.
func (l *Leadership) UnfitReason() string {
	switch {
	case l.stopping.Load():
		return "it is stopping"
	case l.disk.isHung():
		return "its disk does not answer"
	}
	return l.diskProblem()
}

// canLead asks a member whether it may be given the lead, see UnfitReason.
func (l *Leadership) canLead(id peer.ID) bool {
	ctx, cancel := context.WithTimeout(l.life.ctx, max(time.Second, l.opts.Heartbeat))
	defer cancel()
	fit, err := l.methods.canLead.Call(ctx, id, struct{}{})
	return err == nil && fit
}

// StepDownWindow is the period that [Leadership.StepDowns] covers.
const StepDownWindow = 10 * time.Minute

// stepDowns has the times at which timeouts have ended this peer's leadership.
type stepDowns struct {
	mu    sync.Mutex
	times []time.Time
}

// update adds times, forgets those from before the window, and returns how many remain.
func (s *stepDowns) update(add ...time.Time) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.times = slices.DeleteFunc(append(s.times, add...), func(at time.Time) bool {
		return time.Since(at) > StepDownWindow
	})
	return len(s.times)
}

// StepDowns returns how often this peer has recently lost the lead although a majority was
// connected. A longer Heartbeat prevents such losses. Handovers and full disks do not count.
func (l *Leadership) StepDowns() int { return l.stepDowns.update() }

// countStepDowns runs until the consensus closes.
func (l *Leadership) countStepDowns() {
	for {
		leader, changed := l.leaders.refresh()
		term := l.raft.CurrentTerm()
		select {
		case <-changed:
		case <-l.life.closing:
			return
		}
		if leader != l.id || l.attemptedIn.Load() == term || l.disk.abstains() {
			continue
		}
		if _, quorum := l.config.electionRank(""); quorum {
			l.stepDowns.update(time.Now())
		}
	}
}
