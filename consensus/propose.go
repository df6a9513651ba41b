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
)

const (
	// enqueueTimeout bounds how long raft may take to accept an entry.
	enqueueTimeout = time.Second
	// retryPause is the pause after a failed attempt. A leader change cuts it short.
	retryPause = 25 * time.Millisecond
	// slowEntry is the time above which the leader logs an entry as late.
	slowEntry = 2 * time.Second
)

// proposal is the outcome of an entry.
type proposal struct {
	index  uint64 // of the entry in the log
	packed []byte // results of its operations
}

// sendToLeader sends an entry to the current leader and retries until ctx ends. The log may thus
// hold the entry more than once; the state machine applies it once.
func (c *Consensus) sendToLeader(ctx context.Context, entry []byte, of requests) (proposal, error) {
	sent := false // an earlier attempt may have succeeded
	giveUp := func(err error) (proposal, error) {
		if sent {
			return proposal{}, fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
		}
		return proposal{}, c.noLeader(err)
	}
	for {
		leader, changed, err := c.leaders.wait(ctx, c.closing, c.opts.ExpectsNoLeader)
		if err != nil {
			return giveUp(err)
		}
		var r proposeReply
		if leader == c.id {
			r = c.appendTraced(c.id, entry, of.begin("replicate"))
		} else {
			r = c.forward.sendEntry(ctx, leader, changed, entry, of)
		}
		switch r.Code {
		case codeOK:
			return proposal{index: r.Index, packed: r.Packed}, nil
		case codeForgotten:
			return proposal{}, ErrUnknownOutcome
		case codeInvalid:
			return proposal{}, fmt.Errorf("%w: refused by the leader %s", ErrInvalid, leader)
		case codeDiskFull:
			err := fmt.Errorf("%w on the leader %s; %s", ErrDiskFull, leader, freeDisk)
			if sent {
				err = fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
			}
			return proposal{}, err
		case codeUnknown:
			sent = true
		}
		if err := c.pause(ctx, changed); err != nil {
			return giveUp(err)
		}
	}
}

// pause waits for retryPause or until the leader changes.
func (c *Consensus) pause(ctx context.Context, changed <-chan struct{}) error {
	t := time.NewTimer(retryPause)
	defer t.Stop()
	select {
	case <-t.C:
	case <-changed:
	case <-c.closing:
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// appendTraced is appendAsLeader with spans and a log line for the requests behind the entry.
func (c *Consensus) appendTraced(from peer.ID, entry []byte, w tracedStep) proposeReply {
	began := time.Now()
	r := c.appendAsLeader(entry)
	took := time.Since(began)
	err := codeError(r.Code)
	if len(w.spans) > 0 {
		w.end(err, attribute.Int64("raft.index", int64(r.Index))) // far below the maximum
	}
	level := slog.LevelDebug
	message := "entry applied"
	switch {
	case r.Code == codeUnknown || r.Code == codeForgotten:
		level = slog.LevelWarn
		message = "lost an entry"
	case err != nil:
		message = "entry not taken" // the proposer retries or reports it
	case took > slowEntry:
		level = slog.LevelWarn
		message = "entry applied late"
	}
	if ctx := context.Background(); c.log.Enabled(ctx, level) {
		attrs := append(w.of.logAttrs(), slog.String("proposer", from.String()),
			slog.Int("bytes", len(entry)),
			slog.Duration("took", took))
		if err != nil {
			attrs = append(attrs, slog.Any("error", err))
		} else {
			attrs = append(attrs, slog.Uint64("index", r.Index))
		}
		c.log.LogAttrs(ctx, level, message, attrs...)
	}
	return r
}

// appendAsLeader appends an entry to the log if this peer leads, and waits until it is applied or
// lost. It needs no context, because raft returns within its lease even without a majority.
func (c *Consensus) appendAsLeader(entry []byte) proposeReply {
	if !c.gate.Enter() {
		return proposeReply{Code: codeClosed}
	}
	defer c.gate.Leave()
	if !c.disk.hasRoom() && !pinset.Urgent(entry) {
		return proposeReply{Code: codeDiskFull}
	}
	c.guard.notices.proposing.Add(1)
	f := c.raft.Apply(entry, enqueueTimeout)
	err := f.Error()
	c.guard.notices.proposing.Add(-1)
	c.guard.announce()
	if err != nil {
		return proposeReply{Code: raftCode(err)}
	}
	r, ok := f.Response().(pinset.Reply)
	switch {
	case !ok || r.Err != nil:
		return proposeReply{Code: codeUnknown}
	case r.Forgotten:
		return proposeReply{Code: codeForgotten}
	default:
		return proposeReply{Code: codeOK, Index: r.Index, Packed: r.Packed}
	}
}

// raftCode returns codeNotLeader for errors that certainly left the log unchanged, and codeUnknown
// for others.
func raftCode(err error) int {
	for _, certain := range []error{
		raft.ErrNotLeader, raft.ErrLeadershipTransferInProgress, raft.ErrEnqueueTimeout,
		raft.ErrRaftShutdown,
	} {
		if errors.Is(err, certain) {
			return codeNotLeader
		}
	}
	return codeUnknown
}
