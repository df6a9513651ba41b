package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/streamrpc"
	"github.com/underlay/underlay/internal/syncs"
)

// leaderWatch caches the leader that this peer's raft knows. Calls wait for a leader through it,
// and fail as soon as the consensus closes.
type leaderWatch struct {
	raft     *raft.Raft
	diskHung func() bool // whether this peer's disk is hung
	opts     *Options
	closing  <-chan struct{} // closed before raft and this watch stop
	observer *raft.Observer
	events   chan raft.Observation
	stop     chan struct{}
	done     chan struct{}

	mu      sync.Mutex
	id      peer.ID // empty: no leader
	changed syncs.Broadcast
	// server is the leader that raft named last, and decoded is its peer ID. The ID is cached, because
	// most requests need it.
	server  raft.ServerID
	decoded peer.ID

	changes atomic.Uint64 // how often this peer has found a new leader
}

// watchLeader starts watching. The caller must call close.
func watchLeader(r *raft.Raft, hangs func() bool, o *Options,
	closing <-chan struct{}) *leaderWatch {
	w := &leaderWatch{
		raft: r, diskHung: hangs, opts: o, closing: closing,
		// One buffered event is enough, because refresh asks raft for the current leader.
		events: make(chan raft.Observation, 1),
		stop:   make(chan struct{}),
		done:   make(chan struct{}),
	}
	contacts := newContactLog(o.Logger)
	w.observer = raft.NewObserver(w.events, false, func(o *raft.Observation) bool {
		contacts.observe(o.Data)
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			return true
		}
		return false
	})
	r.RegisterObserver(w.observer)
	w.refresh()
	go w.run()
	return w
}

func (w *leaderWatch) run() {
	defer close(w.done)
	for {
		select {
		case <-w.events:
			w.refresh()
		case <-w.stop:
			return
		}
	}
}

func (w *leaderWatch) close() {
	w.raft.DeregisterObserver(w.observer)
	close(w.stop)
	<-w.done
}

// refresh returns the current leader and a channel that closes when it changes.
func (w *leaderWatch) refresh() (peer.ID, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, server := w.raft.LeaderWithID()
	if server != w.server {
		w.server = server
		w.decoded, _ = peer.Decode(string(server)) // an invalid ID counts as no leader
	}
	id := w.decoded
	if w.raft.State() == raft.Leader && w.diskHung() {
		// A leader with a hung disk does not count as the leader, although raft still names it.
		id = ""
	}
	if id != w.id {
		w.id = id
		if id == "" {
			w.opts.Logger.Warn("the cluster has no leader")
		} else {
			w.changes.Add(1)
			w.opts.Logger.Info("the cluster has a leader", "leader", id, "term", w.raft.CurrentTerm())
		}
		w.changed.Wake()
	}
	return w.id, w.changed.Next()
}

// leaderCheckInterval is how often a waiting call checks whether a leader is still expected.
const leaderCheckInterval = 250 * time.Millisecond

// wait returns the leader as soon as there is one. It fails with errNoMajority once the optional
// function expectsNoLeader returns true.
func (w *leaderWatch) wait(ctx context.Context,
	expectsNoLeader func() bool) (peer.ID, <-chan struct{}, error) {
	for {
		// Do not rely on the cached leader: raft's events arrive late, and a hung disk causes none.
		id, changed := w.refresh()
		if id != "" {
			return id, changed, nil
		}
		var again <-chan time.Time
		if expectsNoLeader != nil {
			if expectsNoLeader() {
				return "", nil, errNoMajority
			}
			again = time.After(leaderCheckInterval)
		}
		select {
		case <-changed:
		case <-again:
		case <-w.closing:
			return "", nil, ErrClosed
		case <-ctx.Done():
			return "", nil, ctx.Err()
		}
	}
}

// callLeader calls an idempotent method on the current leader, which may be this peer. It retries
// until the call succeeds, the leader refuses it with ErrInvalid, or ctx ends.
func callLeader[Q, A any](ctx context.Context, w *leaderWatch, method *streamrpc.Method[Q, A],
	in Q) (none A, _ error) {
	for {
		leader, changed, err := w.wait(ctx, w.opts.ExpectsNoLeader)
		if err != nil {
			return none, w.noLeader(err)
		}
		reply, err := callMember(ctx, w.opts.Host.ID(), method, leader, changed, in)
		if err == nil {
			return reply, nil
		}
		if httperr.CodeOf(err) == httperr.Invalid {
			return none, fmt.Errorf("%w: %s", ErrInvalid, err)
		}
		if err := w.pause(ctx, changed); err != nil {
			return none, w.noLeader(err)
		}
	}
}

// errNoMajority is ErrNoLeader with advice for the operator.
var errNoMajority = fmt.Errorf("%w; most of its peers must run and reach each other", ErrNoLeader)

// noLeader returns the error for a failed wait for a leader.
func (w *leaderWatch) noLeader(err error) error {
	if isClosed(w.closing) {
		return ErrClosed
	}
	if errors.Is(err, ErrNoLeader) {
		return err
	}
	if errors.Is(err, context.DeadlineExceeded) { // %.0w wraps err without printing its text
		return fmt.Errorf("%w%.0w", errNoMajority, err)
	}
	return fmt.Errorf("%w: %w", ErrNoLeader, err)
}

// leadingTerm returns the term in which this peer leads, if it does.
func (w *leaderWatch) leadingTerm() (term uint64, leads bool) {
	term = w.raft.CurrentTerm()
	return term, w.raft.State() == raft.Leader && w.raft.CurrentTerm() == term
}

// checkInCluster returns an error if no leader is known or expected. The error is ErrNotMember if
// this peer belongs to no cluster yet, and otherwise ErrNoLeader.
func (w *leaderWatch) checkInCluster() error {
	if leader, _ := w.refresh(); leader != "" {
		return nil
	}
	why := w.opts.NotMemberReason()
	switch {
	case errors.Is(why, ErrNotMember):
	case why != nil:
		why = fmt.Errorf("%w: %w", ErrNotMember, why)
	case w.opts.ExpectsNoLeader != nil && w.opts.ExpectsNoLeader():
		why = errNoMajority
	default:
		return nil
	}
	return httperr.With(http.StatusServiceUnavailable, why)
}

// pause waits for retryPause or until the leader changes.
func (w *leaderWatch) pause(ctx context.Context, changed <-chan struct{}) error {
	t := time.NewTimer(retryPause)
	defer t.Stop()
	select {
	case <-t.C:
	case <-changed:
	case <-w.closing:
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// contactLog logs once when a member stops responding to this leader, and once when it recovers.
type contactLog struct {
	log *slog.Logger

	mu          sync.Mutex
	unreachable map[raft.ServerID]bool
}

func newContactLog(log *slog.Logger) *contactLog {
	return &contactLog{log: log, unreachable: make(map[raft.ServerID]bool)}
}

// observe handles one raft observation.
func (c *contactLog) observe(data any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch o := data.(type) {
	case raft.FailedHeartbeatObservation:
		if !c.unreachable[o.PeerID] {
			c.unreachable[o.PeerID] = true
			c.log.Warn("a member does not answer", "peer", o.PeerID, "since",
				time.Since(o.LastContact).Round(time.Millisecond))
		}
	case raft.ResumedHeartbeatObservation:
		if c.unreachable[o.PeerID] {
			delete(c.unreachable, o.PeerID)
			c.log.Info("a member answers again", "peer", o.PeerID)
		}
	case raft.RaftState: // this peer's role has changed, so it forgets the silent members
		clear(c.unreachable)
	}
}
