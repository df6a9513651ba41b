package raftguard

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/internal/syncs"
)

// Upstream: raft assumes that its stable store never forgets a term or a vote, and electSelf counts
// terms up by one. A disk that is rolled back does forget. Its peer could then help to elect a
// second leader for a term, and two entries could have the same index and term.
//
// Here terms grow with time: a peer takes part in elections only for terms above its floor, which
// is its start time in milliseconds. All terms in use before a rollback are below the floor of the
// peer that restarts on that disk. Entries written since then also win elections against entries
// that other disks have lost.
//
// A candidate below a voter's floor learns a new term from the refusal, and campaigns again. A
// handover needs no floor, because its voters follow a leader, and they would not if a later leader
// had existed.

const (
	// TermStep is the granularity, in milliseconds, of the terms that peers derive from the clock.
	// Peers that derive a term at about the same time usually get the same one, so an election needs
	// at most one extra campaign.
	TermStep = 1000
	// termEra is the number of terms in one era. A term that is derived from the clock is era*termEra
	// plus a timestamp in milliseconds, and termEra exceeds any such timestamp.
	termEra = 10_000_000_000_000
	// termSkew is how many milliseconds a term may be ahead of the clock before termOf skips to the
	// next multiple of termEra.
	termSkew = 60_000
)

var (
	errBelowFloor = errors.New("the term began before this peer was started")
	errLaterTerm  = errors.New("a member has a later term")
)

// termOf derives an election term from the time now and the latest known term. Terms never
// decrease, so one fast clock could keep them above all floors for years. If the known term is more
// than termSkew ahead of the clock, termOf therefore returns the next multiple of termEra plus the
// current time.
func termOf(now time.Time, known uint64) uint64 {
	term := uint64(max(0, now.UnixMilli())/TermStep+1) * TermStep % termEra
	term += known - known%termEra
	if known > term+termSkew {
		term += termEra
	}
	return term
}

// TermFloor returns the lowest term in which this peer votes.
func (g *Guard) TermFloor() uint64 { return g.termFloor }

// belowFloor reports whether a vote request is for a term in which this peer may have voted before
// its start. Requests that follow a leadership transfer are exempt.
func (g *Guard) belowFloor(req *raft.RequestVoteRequest) bool {
	return req.Term < g.termFloor && !req.LeadershipTransfer
}

// noteTerm records the higher term of a member that has rejected this leader's append. Upstream:
// raft's handleStaleTerm makes the leader step down, but not adopt that term. raft expects the
// member's next campaign to spread the term, but voters ignore campaigns of a member without a
// vote. Such a member would depose every leader.
func (g *Guard) noteTerm(term uint64) {
	for known := g.deposedBy.Load(); term > known; known = g.deposedBy.Load() {
		g.deposedBy.CompareAndSwap(known, term)
	}
}

// RaiseTerm raises the term of a peer that knows no leader to at least its floor.
func (g *Guard) RaiseTerm() { g.Exclusively(g.raiseTerm) }

// raiseTerm raises this peer's term to at least its floor, and to the highest term that a follower
// has reported in a refusal (deposedBy). It passes raft a vote request with no candidate and an
// empty log, so raft adopts the request's term and refuses the vote. raft ignores the request if it
// knows a leader.
func (g *Guard) raiseTerm() {
	now, term := g.raft.CurrentTerm(), g.deposedBy.Load()
	if now < g.termFloor {
		// The term from the clock can be below g.termFloor, if the clock was set back after this peer
		// started.
		term = max(term, g.termFloor, termOf(time.Now(), g.termFloor))
	}
	if now >= term {
		return
	}
	g.deliver(raft.RPC{RespChan: make(chan raft.RPCResponse, 1), Command: &raft.RequestVoteRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax},
		Term:      term,
	}})
}

// RequestVote implements raft.Transport. It sends no request for a term below this peer's floor or
// below one that a follower has reported (deposedBy). Instead it signals the guard's goroutine to
// raise the term. Raising the term here could block, and keep raft from shutting down.
func (g *Guard) RequestVote(id raft.ServerID, target raft.ServerAddress,
	req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if g.belowFloor(req) {
		syncs.Notify(g.termTooLow)
		return errBelowFloor
	}
	if req.Term < g.deposedBy.Load() && !req.LeadershipTransfer {
		syncs.Notify(g.termTooLow)
		return errLaterTerm
	}
	return g.NetworkTransport.RequestVote(id, target, req, resp)
}
