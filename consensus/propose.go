package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
	"go.opentelemetry.io/otel/attribute"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/streamrpc"
)

const (
	// enqueueTimeout bounds how long raft may take to accept an entry.
	enqueueTimeout = time.Second
	// retryPause is the pause after a failed attempt. A leader change cuts it short.
	retryPause = 25 * time.Millisecond
	// slowEntry is how long an entry may take to be applied before the leader logs a warning.
	slowEntry = 2 * time.Second
)

// errForgotten appears in logs and traces for an entry that is too old for the state machine to
// remember whether it was applied.
var errForgotten = errors.New("its outcome is forgotten")

// proposal is the outcome of an entry that the leader has appended and applied.
type proposal struct {
	index  uint64 // index of the entry in the log
	packed []byte // results of the entry's operations, see pinset.UnpackResults
	// forgotten means that the entry is too old to tell whether an earlier attempt was applied.
	forgotten bool
}

// sendToLeader sends an entry to the current leader and retries until ctx ends. The log may thus
// hold the entry more than once; the state machine applies it once.
func (p *proposer) sendToLeader(ctx context.Context, entry []byte, of requests) (proposal, error) {
	sent := false // set once an attempt may have appended the entry
	giveUp := func(err error) (proposal, error) {
		if sent {
			return proposal{}, fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
		}
		return proposal{}, p.leaders.noLeader(err)
	}
	for {
		leader, changed, err := p.leaders.wait(ctx, p.opts.ExpectsNoLeader)
		if err != nil {
			return giveUp(err)
		}
		var done proposal
		if leader == p.id {
			done, err = p.appendTraced(p.id, entry, of.begin("replicate"))
		} else {
			done, err = callMember(ctx, p.id, p.methods.propose, leader, changed,
				forwardedEntry{entry, of.pack()})
		}
		switch code := httperr.CodeOf(err); {
		case err == nil && done.forgotten:
			return proposal{}, ErrUnknownOutcome
		case err == nil:
			return done, nil
		case code == httperr.Invalid:
			return proposal{}, fmt.Errorf("%w: refused by the leader %s", ErrInvalid, leader)
		case code == httperr.NoSpace:
			err := fmt.Errorf("%w on the leader %s; %s", ErrDiskFull, leader, diskFullAdvice)
			if sent {
				err = fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
			}
			return proposal{}, err
		case code != httperr.NoLeader && !errors.Is(err, streamrpc.ErrNotDelivered):
			sent = true
		}
		if err := p.leaders.pause(ctx, changed); err != nil {
			return giveUp(err)
		}
	}
}

// appendForwarded appends the entry of another member, if it is valid.
func (p *proposer) appendForwarded(ctx context.Context, from peer.ID,
	in forwardedEntry) (proposal, error) {
	step := receiveStep(in.Requests, p.opts.Tracer, "replicate")
	// A bad entry must not reach the log, because it would stop every peer.
	if err := pinset.CheckEntry(in.Entry); err != nil {
		step.end(err)
		p.opts.Logger.LogAttrs(ctx, slog.LevelWarn, "refused a forwarded entry",
			append(step.requests.logAttrs(), slog.String("proposer", from.String()),
				slog.Any("error", err))...)
		return proposal{}, invalid(err)
	}
	return p.appendTraced(from, in.Entry, step)
}

// appendTraced is appendAsLeader with spans and a log line for the requests behind the entry.
func (p *proposer) appendTraced(from peer.ID, entry []byte, step tracedStep) (proposal, error) {
	began := time.Now()
	done, refusal := p.appendAsLeader(entry)
	took := time.Since(began)
	err := refusal
	if done.forgotten {
		err = errForgotten
	}
	if len(step.spans) > 0 {
		step.end(err, attribute.Int64("raft.index", int64(done.index)))
	}
	level := slog.LevelDebug
	message := "entry applied"
	switch {
	case done.forgotten || errors.Is(err, ErrUnknownOutcome):
		level = slog.LevelWarn
		message = "lost an entry"
	case err != nil:
		message = "entry not taken" // debug level, because the proposer retries or reports err
	case took > slowEntry:
		level = slog.LevelWarn
		message = "entry applied late"
	}
	if ctx := context.Background(); p.opts.Logger.Enabled(ctx, level) {
		attrs := append(step.requests.logAttrs(), slog.String("proposer", from.String()),
			slog.Int("bytes", len(entry)),
			slog.Duration("took", took))
		if err != nil {
			attrs = append(attrs, slog.Any("error", err))
		} else {
			attrs = append(attrs, slog.Uint64("index", done.index))
		}
		p.opts.Logger.LogAttrs(ctx, level, message, attrs...)
	}
	return done, refusal
}

// appendAsLeader appends an entry to the log if this peer leads, and waits until it is applied or
// lost. It needs no context, because without a majority raft gives up after its LeaderLeaseTimeout.
func (p *proposer) appendAsLeader(entry []byte) (proposal, error) {
	if !p.life.gate.Enter() {
		return proposal{}, errStopping
	}
	defer p.life.gate.Leave()
	if !p.disk.hasSpace() && !pinset.IsUrgentEntry(entry) {
		return proposal{}, ErrDiskFull
	}
	p.guard.BeginProposal()
	f := p.raft.Apply(entry, enqueueTimeout)
	err := f.Error()
	p.guard.EndProposal()
	if leftLogUnchanged(err) {
		return proposal{}, errNotLeader
	}
	if err != nil {
		return proposal{}, ErrUnknownOutcome
	}
	r, ok := f.Response().(pinset.Reply)
	if !ok || r.Err != nil {
		return proposal{}, ErrUnknownOutcome
	}
	return proposal{index: r.Index, packed: r.Packed, forgotten: r.Forgotten}, nil
}

// leftLogUnchanged reports whether raft has certainly appended nothing when it returns err.
func leftLogUnchanged(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrEnqueueTimeout) ||
		errors.Is(err, raft.ErrLeadershipTransferInProgress) || errors.Is(err, raft.ErrRaftShutdown)
}
