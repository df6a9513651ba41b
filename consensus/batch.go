package consensus

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
)

// proposer packs waiting calls into log entries, and has the leader append them. Each entry keeps
// its sequence number through all retries, so it is applied at most once. An idle proposer sends a
// call immediately; under load, calls queued behind in-flight entries share the next entry.
type proposer struct {
	id      peer.ID
	opts    *Options
	raft    *raft.Raft
	guard   *raftguard.Guard
	disk    *diskWatch
	leaders *leaderWatch
	methods *methods
	life    *lifetime

	client  pinset.ClientID
	queue   *queue
	window  *seqWindow
	ctx     context.Context // cancels entries in flight
	cancel  context.CancelFunc
	workers sync.WaitGroup
}

// start runs the workers. The caller must call close.
func (p *proposer) start() {
	// crypto/rand never fails on the supported systems.
	_, _ = rand.Read(p.client[:])
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.window = newSeqWindow()
	for range p.opts.InFlight {
		p.workers.Add(1)
		go p.work()
	}
}

func (p *proposer) work() {
	defer p.workers.Done()
	for {
		select {
		case <-p.queue.wake:
		case <-p.queue.closing:
			return
		}
		// Without a leader, calls stay in the queue, where they can still be withdrawn.
		if _, _, err := p.leaders.wait(p.ctx, nil); err != nil {
			p.queue.signal()
			continue // the proposer is closing, or there is still no leader
		}
		// Yield, so that other runnable goroutines can add their calls to this entry.
		runtime.Gosched()
		if calls, ops := p.queue.take(p.opts.BatchOps, batchBytes); len(calls) > 0 {
			p.send(calls, ops)
		}
	}
}

// send proposes one entry and gives each call its results.
func (p *proposer) send(calls []*call, ops int) {
	p.opts.Observe.Batch(float64(ops))
	seq := p.window.begin()
	defer p.window.end(seq)
	bodies, of := make([][]byte, len(calls)), make(requests, len(calls))
	for i, c := range calls {
		bodies[i], of[i] = c.body, c.ctx
	}
	w := of.begin("propose")
	ctx, cancel := context.WithTimeout(p.ctx, p.opts.CommitTimeout)
	defer cancel()
	var errs []error
	o, err := p.sendToLeader(ctx, pinset.EncodeEntry(p.client, seq, bodies...), w.requests)
	if err == nil {
		errs, err = pinset.UnpackResults(o.packed, ops)
	}
	w.end(err)
	for _, c := range calls {
		if err != nil {
			c.done <- callResult{err: err}
			continue
		}
		c.done <- callResult{commit: Commit{Index: o.index, Errs: errs[:c.count:c.count]}}
		errs = errs[c.count:]
	}
}

// close fails the waiting calls and waits for the workers. Entries in flight are cancelled when ctx
// ends.
func (p *proposer) close(ctx context.Context) {
	p.queue.close()
	if err := syncs.Wait(ctx, p.workers.Wait); err != nil {
		p.cancel()
		p.workers.Wait()
	}
	p.cancel()
}

// seqWindow assigns sequence numbers to entries. It blocks while the oldest unfinished entry is
// pinset.ClientWindow numbers behind the next one, because the state machine would otherwise forget
// that entry's outcome.
type seqWindow struct {
	mu     sync.Mutex
	ended  *sync.Cond
	next   uint64
	active map[uint64]struct{}
}

func newSeqWindow() *seqWindow {
	w := &seqWindow{next: 1, active: make(map[uint64]struct{})}
	w.ended = sync.NewCond(&w.mu)
	return w
}

func (w *seqWindow) begin() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.full() {
		w.ended.Wait()
	}
	seq := w.next
	w.next++
	w.active[seq] = struct{}{}
	return seq
}

func (w *seqWindow) full() bool {
	for seq := range w.active {
		if pinset.OutsideWindow(w.next, seq) {
			return true
		}
	}
	return false
}

func (w *seqWindow) end(seq uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.active, seq)
	w.ended.Broadcast()
}

// CommitOptions are the options of Commit and Transact.
type CommitOptions struct {
	// Atomic applies all operations or none. If one fails, because of its condition or because it
	// unpins an absent CID, the others have the result ErrNotApplied.
	Atomic bool
	// OnLeader waits only until the leader has applied the entry. Every read after a Barrier then sees
	// it, on any peer, but Local may not yet.
	OnLeader bool
	// Maintenance marks a change that the cluster makes on its own, such as assigning new holders. It
	// is attributed to authz.ByCluster. Unlike other commits, it does not settle the charges of pins
	// of unknown size, so a quota can still remove such pins.
	Maintenance bool
	// Payer is the account that the pins are charged to; nil means the context's owner.
	Payer *authz.Owner
	// Interim marks the new pins of an atomic commit as interim. They are refused with ErrOverPins
	// only if all pins of the payer together would exceed MaxPins by more than ExtraPins.
	Interim   bool
	ExtraPins uint64
}

// PayerFor returns the Payer, or the owner of ctx if there is none.
func (o CommitOptions) PayerFor(ctx context.Context) authz.Owner {
	if o.Payer != nil {
		return *o.Payer
	}
	return authz.OwnerOf(ctx)
}

// Commit is the result of Consensus.Commit.
type Commit struct {
	// Index of the log entry that holds the operations.
	Index uint64
	// Errs has one result for each operation, nil for success. Unpinning a CID that is not pinned
	// yields state.ErrNotFound; a failed condition yields ErrConflict.
	Errs []error
}

// Err returns the error of the operation that made an atomic call fail, or nil.
func (c Commit) Err() error {
	for _, err := range c.Errs {
		if err != nil && !errors.Is(err, ErrNotApplied) {
			return err
		}
	}
	return nil
}

// Commit changes the pinset. Any goroutine of any peer may call it. All operations of one call are
// in one log entry, in order. It returns when the entry is committed on a majority and applied on
// this peer, so a read of Local sees it. It waits for a leader as long as ctx and CommitTimeout
// allow. A change of a leased value also waits for the members' leases, see package lease.
//
// Nothing was changed if the error is only ErrNoLeader, ErrNotMember, ErrOverloaded, ErrDiskFull,
// ErrInvalid, authz.ErrNoOwner, ErrClosed or ctx's error. ErrUnknownOutcome, alone or joined with
// one of them, means that the operations may or may not take effect. Each operation can fail too:
// see Commit.Errs.
func (c *Consensus) Commit(ctx context.Context, o CommitOptions, ops ...pinset.Op) (Commit, error) {
	defer request.NoteWait(ctx, "a commit", time.Now())
	r, err := c.submit(ctx, o, ops)
	if o.OnLeader {
		return r, err
	}
	if err != nil {
		return Commit{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.opts.CommitTimeout)
	defer cancel()
	ctx, span := request.Start(ctx, "wait until applied")
	err = c.machine.WaitApplied(ctx, r.Index)
	span.Done(err)
	if err != nil {
		return Commit{}, fmt.Errorf("%w: committed as entry %d, but not applied here: %w",
			ErrUnknownOutcome, r.Index, err)
	}
	return r, nil
}

// submit queues the operations for the leader, on any peer, and counts the outcome.
func (c *Consensus) submit(ctx context.Context, o CommitOptions,
	ops []pinset.Op) (_ Commit, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return Commit{}, err
	}
	ctx, span := request.Start(WithoutReadSnapshot(ctx), "commit")
	defer func() { span.Done(err) }()
	if len(ops) == 0 {
		return Commit{Index: c.Applied()}, nil
	}
	c.lease.Announce(ctx, ops)
	began := time.Now()
	done, err := c.enqueue(ctx, o, ops)
	// errStaleLimit means that the call's quota check used an outdated number of interim pins. The
	// call has changed nothing, so it is charged and queued again.
	for err == nil && slices.Contains(done.Errs, errStaleLimit) {
		if err = c.WaitApplied(ctx, done.Index); err != nil {
			return Commit{}, fmt.Errorf("read the current usage: %w", err)
		}
		done, err = c.enqueue(ctx, o, ops)
	}
	c.counters.end(len(ops), done, err)
	if err != nil {
		return done, err
	}
	loops.Of(ctx).Advance()
	c.opts.Observe.Commit(time.Since(began).Seconds())
	return done, c.awaitLeases(ctx, done, ops)
}

func (c *Consensus) enqueue(ctx context.Context, o CommitOptions, ops []pinset.Op) (Commit, error) {
	if err := c.leaders.checkInCluster(); err != nil {
		return Commit{}, err
	}
	if !c.disk.hasSpace() && !slices.ContainsFunc(ops, pinset.Op.Urgent) {
		return Commit{}, fmt.Errorf("%w on this peer; %s", ErrDiskFull, diskFullAdvice)
	}
	if o.Maintenance {
		ctx = authz.WithActor(ctx, authz.ByCluster)
	} else if err := c.protectPinned(ctx, ops); err != nil {
		return Commit{}, err
	}
	charged, err := c.Quotas.charge(ctx, o, ops)
	if err != nil {
		return Commit{}, fmt.Errorf("read the charges of the pins: %w", err)
	}
	trail := c.trailOf(ctx, ops)
	ops = slices.Concat(trail.authorOps, charged.extra, charged.ops, trail.entryOps)
	body, err := pinset.EncodeCall(o.Atomic, ops...)
	if err != nil {
		return Commit{}, err
	}
	outer := ctx
	ctx, cancel := context.WithTimeout(ctx, c.opts.CommitTimeout)
	defer cancel()
	if err := ctx.Err(); err != nil {
		return Commit{}, err
	}
	call := newCall(outer, len(ops), body)
	if err := c.proposer.queue.push(call); err != nil {
		return Commit{}, err
	}
	done, err := c.proposer.await(ctx, outer, call)
	if len(done.Errs) > 0 {
		done.Errs = charged.results(trail.finish(done.Errs))
	}
	if account := o.PayerFor(ctx); account.Limited() && err == nil {
		c.Quotas.explainQuotaErrors(ctx, account, charged, done)
	}
	return done, err
}

// await returns the call's result, or withdraws the call when ctx ends or no leader is expected.
func (p *proposer) await(ctx, outer context.Context, call *call) (Commit, error) {
	check := time.NewTicker(leaderCheckInterval)
	defer check.Stop()
	for ctx.Err() == nil {
		select {
		case r := <-call.done:
			return r.commit, r.err
		case <-check.C:
			if err := p.leaders.checkInCluster(); err != nil && p.queue.withdraw(call) {
				return Commit{}, err
			}
		case <-ctx.Done():
		}
	}
	if p.queue.withdraw(call) {
		if err := outer.Err(); err != nil {
			return Commit{}, err
		}
		if leader, _ := p.leaders.refresh(); leader == "" {
			return Commit{}, ErrNoLeader
		}
		return Commit{}, fmt.Errorf("%w: not proposed in %v", ErrOverloaded, p.opts.CommitTimeout)
	}
	select {
	case r := <-call.done:
		return r.commit, r.err
	default:
		return Commit{}, fmt.Errorf("%w: %w", ErrUnknownOutcome, ctx.Err())
	}
}
