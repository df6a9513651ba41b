package consensus

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/lease"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
)

// readBarriers makes reads linearizable, and records the leases that they grant. Callers that
// arrive while a round runs share the next one. They never share the running one, because a write
// may have been acknowledged since it began.
type readBarriers struct {
	id          peer.ID
	opts        *Options
	raft        *raft.Raft
	entries     raft.LogStore
	guard       *raftguard.Guard
	machine     *pinset.Machine
	leaders     *leaderWatch
	config      *RaftConfig
	methods     *methods
	waitApplied func(ctx context.Context, index uint64) error
	life        *lifetime

	barrierTerm atomic.Uint64 // last term in which this peer completed raft's Barrier as leader
	grants      lease.Grants  // the leases that this peer has granted as the leader

	mu      sync.Mutex
	running bool
	next    *readRound
}

// readRound is one request for a read index, which several barriers share.
type readRound struct {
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

// Barrier waits until this peer has applied every operation committed before the call. A read of
// Local that follows is linearizable, whichever peer acknowledged the write. Any goroutine may call
// it. It retries until ctx ends or CommitTimeout expires, then fails with ErrNoLeader, ErrClosed or
// ctx's error. A peer without a cluster fails immediately with ErrNotMember. With WithStale or
// within InReadSnapshot it returns immediately and fails only with ErrClosed.
func (c *Consensus) Barrier(ctx context.Context) error {
	if IsStale(ctx) || c.machine.HasReadSnapshot(ctx) {
		if c.life.isClosing() {
			return ErrClosed
		}
		return nil
	}
	return c.reads.barrier(ctx)
}

// barrier is Barrier, but calls the leader even if ctx allows stale reads or is within
// InReadSnapshot.
func (b *readBarriers) barrier(ctx context.Context) error {
	if err := b.leaders.checkInCluster(); err != nil {
		return err
	}
	defer request.NoteWait(ctx, "the leader", time.Now())
	reply, err := b.currentReadIndex(ctx)
	if err != nil {
		return err
	}
	err = b.awaitAgreement(ctx, reply.term)
	if err == nil {
		err = b.waitApplied(ctx, reply.index)
	}
	if errors.Is(err, errLeaderLost) {
		return b.leaders.noLeader(err)
	}
	return err
}

// currentReadIndex returns a read index that was determined after the call.
func (b *readBarriers) currentReadIndex(ctx context.Context) (readIndex, error) {
	if index, ok := b.readIndexAsSoleVoter(); ok && ctx.Err() == nil {
		return readIndex{index: index}, nil
	}
	r, err := b.joinRound()
	if err != nil {
		return readIndex{}, err
	}
	if err := b.awaitRound(ctx, r); err != nil {
		return readIndex{}, err
	}
	return r.reply, nil
}

// readIndexAsSoleVoter is readIndexAsLeader for a leader that is a majority by itself, and has
// completed raft's barrier in its term. Such a leader waits for nothing, so its reads need no
// round. In any other case ok is false.
func (b *readBarriers) readIndexAsSoleVoter() (index uint64, ok bool) {
	term := b.barrierTerm.Load()
	leader, _ := b.leaders.refresh() // empty if the disk is hung
	if leader != b.id || b.raft.CurrentTerm() != term || !b.config.isSoleVoter() {
		return 0, false
	}
	if !b.life.gate.Enter() {
		return 0, false
	}
	defer b.life.gate.Leave()
	b.grants.Record(term, b.id)
	index, err := b.lastCommittedChange(term)
	if err != nil { // the round reports a lasting failure
		return 0, false
	}
	now, leads := b.leaders.leadingTerm()
	return index, leads && now == term
}

// awaitRound waits for a round, but at most CommitTimeout. The limit is needed because the round
// starts only after the previous one, which may itself wait CommitTimeout for a leader.
func (b *readBarriers) awaitRound(ctx context.Context, r *readRound) error {
	if syncs.Await(ctx, r.done, b.opts.CommitTimeout) {
		return r.err
	}
	switch leader, _ := b.leaders.refresh(); {
	case b.life.isClosing():
		return ErrClosed
	case errors.Is(ctx.Err(), context.Canceled), ctx.Err() != nil && leader != "":
		return ctx.Err()
	}
	return b.leaders.noLeader(context.DeadlineExceeded)
}

func (b *readBarriers) joinRound() (*readRound, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = &readRound{done: make(chan struct{})}
	}
	r := b.next
	if !b.running {
		if !b.life.background.Go(b.runRounds) {
			b.next = nil
			return nil, ErrClosed
		}
		b.running = true
	}
	return r, nil
}

// runRounds runs rounds until no caller is waiting.
func (b *readBarriers) runRounds() {
	syncs.GrowStack()
	for {
		// Yield, so that other runnable goroutines can join this round with their barriers.
		runtime.Gosched()
		b.mu.Lock()
		r := b.next
		b.next = nil
		if r == nil {
			b.running = false
			b.mu.Unlock()
			return
		}
		b.mu.Unlock()
		ctx, cancel := context.WithTimeout(b.life.ctx, b.opts.CommitTimeout)
		// The term must be read after the last caller has joined the round; see confirmLeadership.
		r.reply, r.err = callLeader(ctx, b.leaders, b.methods.readIndex, b.raft.CurrentTerm())
		cancel()
		close(r.done)
	}
}

// readIndexAsLeader returns an index that covers every committed operation. A raft barrier, once
// per term, applies the operations of earlier leaders. The reply also grants the calling member a
// lease. callerTerm is that member's term after its reads began, or 0 if unknown.
func (b *readBarriers) readIndexAsLeader(_ context.Context, caller peer.ID,
	callerTerm uint64) (readIndex, error) {
	if !b.life.gate.Enter() {
		return readIndex{}, errStopping
	}
	defer b.life.gate.Leave()
	term := b.raft.CurrentTerm()
	if b.barrierTerm.Load() != term {
		if err := b.raft.Barrier(enqueueTimeout).Error(); err != nil {
			return readIndex{}, errNotLeader
		}
		b.barrierTerm.Store(term)
		b.guard.AnnounceCommit()
	}
	b.grants.Record(term, caller)
	index, err := b.lastCommittedChange(term)
	if err != nil {
		return readIndex{}, err
	}
	inTerm := []raft.ServerID{raft.ServerID(b.id.String())}
	if callerTerm == term && caller != b.id {
		inTerm = append(inTerm, raft.ServerID(caller.String()))
	}
	if err := b.confirmLeadership(term, inTerm); err != nil {
		return readIndex{}, err
	}
	if caller == b.id {
		return readIndex{index: index}, nil
	}
	return readIndex{index: index, term: term}, nil
}

// lastCommittedChange returns the index of the last committed entry with operations. The leader's
// applied index may be lower than an entry that a read has already seen. Raft's commit index may be
// an entry that the state machine skips. All entries before the given term must be applied.
func (b *readBarriers) lastCommittedChange(term uint64) (uint64, error) {
	for index := b.raft.CommitIndex(); index > b.machine.Applied(); index-- {
		var entry raft.Log
		err := b.entries.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) { // it is in a snapshot, and thus applied
			break
		}
		if err != nil {
			return 0, fmt.Errorf("read entry %d of the log: %w", index, err)
		}
		if entry.Term < term {
			break
		}
		if pinset.HasOperations(&entry) {
			return index, nil
		}
	}
	return b.machine.Applied(), nil
}

// confirmLeadership returns errNotLeader unless this peer leads in term, and no later leader
// existed when a read began. The proof is a majority of voters that were still in that term after
// the read began, because a later leader needs the vote of one of them.
//
// inTerm lists the members for which that is known already. The others are sent heartbeats, but
// only if the listed members are no majority.
func (b *readBarriers) confirmLeadership(term uint64, inTerm []raft.ServerID) error {
	since := b.guard.NextSeq()
	for {
		// If this peer lost and regained the leadership meanwhile, another leader may have acknowledged
		// operations in between.
		if now, leads := b.leaders.leadingTerm(); !leads || now != term {
			return errNotLeader
		}
		if b.guard.MajorityAcknowledged(b.config.servers(), term, since, inTerm...) {
			return nil
		}
		b.guard.ReleaseHeartbeats()
		if err := b.raft.VerifyLeader().Error(); err != nil {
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

// InReadSnapshot calls f with a context under which all reads of pins, claims, charges and values
// see one state. That state has every change that was acknowledged before the call. A nested call
// uses the outer read snapshot. The context must not be used for reads after f has returned.
//
// f may take minutes, and blocks nothing. Its reads fail with ErrReadSnapshotEnded when this peer
// installs a raft snapshot, and with ErrClosed. Commits, transactions, Usage and Sums ignore the
// read snapshot, and use the current state.
func (c *Consensus) InReadSnapshot(ctx context.Context, f func(context.Context) error) error {
	if c.machine.HasReadSnapshot(ctx) {
		return f(ctx)
	}
	if err := c.Barrier(ctx); err != nil {
		return fmt.Errorf("read the current state: %w", err)
	}
	ctx, release, err := c.machine.OpenReadSnapshot(ctx)
	if err != nil {
		return fmt.Errorf("read the current state: %w", err)
	}
	defer release()
	return f(ctx)
}

// WithoutReadSnapshot returns a context for reads of the current state, even within InReadSnapshot.
func WithoutReadSnapshot(ctx context.Context) context.Context {
	return pinset.WithoutReadSnapshot(ctx)
}

// errLeaderLost is a timeout and not ErrNoLeader, because the caller may have committed a change.
var errLeaderLost = fmt.Errorf("this peer has lost contact with the leader%.0w",
	context.DeadlineExceeded)

// WaitApplied waits until this peer has applied the log up to an index. It fails with ErrClosed or
// ctx's error, and times out if this peer has no leader.
func (c *Consensus) WaitApplied(ctx context.Context, index uint64) error {
	if c.machine.Applied() >= index {
		return nil
	}
	return c.leaders.whileLeaderIsKnown(ctx,
		func(ctx context.Context) error { return c.machine.WaitApplied(ctx, index) })
}

// awaitAgreement waits until this peer's log matches the leader's log in a term. Until then its
// state may hold divergent entries.
func (b *readBarriers) awaitAgreement(ctx context.Context, term uint64) error {
	agrees := func() bool { return b.guard.AgreedTerm() >= term || b.raft.State() == raft.Leader }
	if agrees() {
		return nil
	}
	return b.leaders.whileLeaderIsKnown(ctx, func(ctx context.Context) (err error) {
		for err == nil && !agrees() {
			err = b.leaders.pause(ctx, nil)
		}
		return err
	})
}

// whileLeaderIsKnown calls wait for CommitTimeout at a time, and gives up if no leader is known
// afterwards. Catching up may take long, but a peer that is removed or cut off would wait forever.
func (w *leaderWatch) whileLeaderIsKnown(ctx context.Context,
	wait func(context.Context) error) error {
	for {
		limited, cancel := context.WithTimeout(ctx, w.opts.CommitTimeout)
		err := wait(limited)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return err
		}
		if leader, _ := w.refresh(); leader == "" {
			return errLeaderLost
		}
	}
}
