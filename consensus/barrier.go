package consensus

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

// rounds coalesces concurrent barriers: callers that arrive while a round runs share the next one.
// They cannot share the running one, because a write may have been acknowledged since it began.
type rounds struct {
	mu      sync.Mutex
	running bool
	next    *round
}

// round is one request for a read index, which several barriers share.
type round struct {
	done  chan struct{} // closed when reply and err are set
	reply readIndex
	err   error
}

// readIndex is the log index that a peer must have applied before a linearizable read.
type readIndex struct {
	index uint64
	// term is the replying leader's term. It is 0 if this peer is the leader, which need not wait for
	// its log to match another peer's.
	term uint64
}

// Barrier waits until this peer has applied every operation acknowledged before the call. A read of
// Local that follows is linearizable, whichever peer acknowledged the write. Any goroutine may call
// it. It retries until ctx ends or CommitTimeout expires, then fails with ErrNoLeader, ErrClosed or
// ctx's error. A peer without a cluster fails immediately with ErrNotMember. With WithStale or
// within AtOneMoment it returns immediately and fails only with ErrClosed.
func (c *Consensus) Barrier(ctx context.Context) error {
	if IsStale(ctx) || c.machine.IsFrozen(ctx) {
		if c.isClosing() {
			return ErrClosed
		}
		return nil
	}
	return c.barrier(ctx)
}

// barrier is Barrier, but asks the leader even if ctx allows stale reads or is within AtOneMoment.
func (c *Consensus) barrier(ctx context.Context) error {
	if err := c.checkInCluster(); err != nil {
		return err
	}
	r, err := c.joinRound()
	if err != nil {
		return err
	}
	if err := c.awaitRound(ctx, r); err != nil {
		return err
	}
	err = c.awaitAgreement(ctx, r.reply.term)
	if err == nil {
		err = c.WaitApplied(ctx, r.reply.index)
	}
	if errors.Is(err, errLeaderLost) {
		return c.noLeader(err)
	}
	return err
}

// awaitRound waits for a round, but at most CommitTimeout. The limit is needed because the round
// starts only after the previous one, which may itself wait CommitTimeout for a leader.
func (c *Consensus) awaitRound(ctx context.Context, r *round) error {
	timeout := time.NewTimer(c.opts.CommitTimeout)
	defer timeout.Stop()
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
	case <-timeout.C:
	}
	switch leader, _ := c.leaders.refresh(); {
	case c.isClosing():
		return ErrClosed
	case errors.Is(ctx.Err(), context.Canceled), ctx.Err() != nil && leader != "":
		return ctx.Err()
	}
	return c.noLeader(context.DeadlineExceeded)
}

func (c *Consensus) joinRound() (*round, error) {
	c.rounds.mu.Lock()
	defer c.rounds.mu.Unlock()
	if c.rounds.next == nil {
		c.rounds.next = &round{done: make(chan struct{})}
	}
	r := c.rounds.next
	if !c.rounds.running {
		if !c.background.Go(c.runRounds) {
			c.rounds.next = nil
			return nil, ErrClosed
		}
		c.rounds.running = true
	}
	return r, nil
}

// runRounds runs rounds until no caller is waiting.
func (c *Consensus) runRounds() {
	for {
		// Yield, so that other runnable goroutines can join this round with their barriers.
		runtime.Gosched()
		c.rounds.mu.Lock()
		r := c.rounds.next
		c.rounds.next = nil
		if r == nil {
			c.rounds.running = false
			c.rounds.mu.Unlock()
			return
		}
		c.rounds.mu.Unlock()
		ctx, cancel := context.WithTimeout(c.ctx, c.opts.CommitTimeout)
		// The term must be read after the last caller has joined the round; see confirmLeadership.
		r.reply, r.err = askLeader(ctx, c, c.methods.readIndex, c.raft.CurrentTerm())
		cancel()
		close(r.done)
	}
}

// readIndexAsLeader returns this leader's applied index, after making sure that the index covers
// every acknowledged operation. This leader applies operations before it acknowledges them. A raft
// barrier, once per term, applies the operations of earlier leaders. The reply also grants the
// asking member a lease. askingTerm is that member's term after its reads began, or 0 if unknown.
func (c *Consensus) readIndexAsLeader(_ context.Context, asking peer.ID,
	askingTerm uint64) (readIndex, error) {
	if !c.gate.Enter() {
		return readIndex{}, errStopping
	}
	defer c.gate.Leave()
	term := c.raft.CurrentTerm()
	if c.barrierTerm.Load() != term {
		if err := c.raft.Barrier(enqueueTimeout).Error(); err != nil {
			return readIndex{}, errNotLeader
		}
		c.barrierTerm.Store(term)
		c.guard.announce()
	}
	c.grants.Record(term, asking)
	index := c.machine.Applied()
	inTerm := []raft.ServerID{raft.ServerID(c.id.String())}
	if askingTerm == term && asking != c.id {
		inTerm = append(inTerm, raft.ServerID(asking.String()))
	}
	if err := c.confirmLeadership(term, inTerm); err != nil {
		return readIndex{}, err
	}
	if asking == c.id {
		return readIndex{index: index}, nil
	}
	return readIndex{index: index, term: term}, nil
}

// confirmLeadership returns errNotLeader unless this peer leads in term, and no later leader
// existed when a read began. The proof is a majority of voters that were still in that term after
// the read began, because a later leader needs the vote of one of them.
//
// inTerm lists the members for which that is known already. The others are sent heartbeats, but
// only if the listed members are no majority.
func (c *Consensus) confirmLeadership(term uint64, inTerm []raft.ServerID) error {
	since := c.guard.acks.nextSeq()
	for {
		// If this peer lost and regained the leadership meanwhile, another leader may have acknowledged
		// operations in between.
		if now, leads := c.leadingTerm(); !leads || now != term {
			return errNotLeader
		}
		if c.guard.acks.majority(c.servers(), term, since, inTerm...) {
			return nil
		}
		c.guard.notices.hurry()
		if err := c.raft.VerifyLeader().Error(); err != nil {
			return errNotLeader
		}
	}
}

type staleKey struct{}

// WithStale returns a context for reads that do not contact the leader. Barrier and Pins then
// return immediately, and the state may lag behind the cluster.
func WithStale(ctx context.Context) context.Context {
	return context.WithValue(ctx, staleKey{}, true)
}

// IsStale reports whether ctx comes from WithStale.
func IsStale(ctx context.Context) bool {
	stale, _ := ctx.Value(staleKey{}).(bool)
	return stale
}
