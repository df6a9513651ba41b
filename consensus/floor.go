package consensus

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
	// termStep is the spacing of the terms that peers choose. Peers that choose at about the same time
	// usually get the same one, and an election needs at most one extra round.
	termStep = 1000
	// termEra exceeds any timestamp in milliseconds. A term is a multiple of it plus a timestamp.
	termEra = 10_000_000_000_000
	// termSkew is how far a term may be ahead of a correct clock.
	termSkew = 60_000
)

var (
	errBelowFloor = errors.New("the term began before this peer was started")
	errLaterTerm  = errors.New("a member has a later term")
)

// termOf returns the term at which elections resume at a given time, given the latest known term.
// Terms never decrease, so after one wrong clock they would stay ahead of all floors, perhaps for
// years. A term from the future therefore begins a new era, in which the time is right again.
func termOf(now time.Time, known uint64) uint64 {
	term := uint64(max(0, now.UnixMilli())/termStep+1) * termStep % termEra // never negative
	term += known - known%termEra
	if known > term+termSkew {
		term += termEra
	}
	return term
}

// belowFloor reports whether granting the request could be a second vote in its term.
func (g *guard) belowFloor(req *raft.RequestVoteRequest) bool {
	return req.Term < g.floor && !req.LeadershipTransfer
}

// noteTerm remembers the term with which a member has refused this peer as its leader. Upstream:
// raft's handleStaleTerm steps down then, but does not adopt the term. It relies on that member's
// next campaign, which voters ignore if the member has no vote. The member would then depose every
// leader.
func (g *guard) noteTerm(term uint64) {
	for known := g.deposedBy.Load(); term > known; known = g.deposedBy.Load() {
		g.deposedBy.CompareAndSwap(known, term)
	}
}

// raiseTerm raises this peer's term to its floor and to the term that has deposed it, unless it
// knows a leader. It passes raft a vote request with no candidate and an empty log, so raft adopts
// the request's term and refuses the vote.
func (g *guard) raiseTerm() {
	now, term := g.raft.CurrentTerm(), g.deposedBy.Load()
	if now < g.floor {
		term = max(term, g.floor, termOf(time.Now(), g.floor)) // the clock may have been set back
	}
	if now >= term {
		return
	}
	g.pass(raft.RPC{RespChan: make(chan raft.RPCResponse, 1), Command: &raft.RequestVoteRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax},
		Term:      term,
	}})
}

// RequestVote implements raft.Transport. Like a voter, a candidate respects its floor. The term is
// raised in the guard's goroutine, because raft cannot stop while this call blocks.
func (g *guard) RequestVote(id raft.ServerID, target raft.ServerAddress,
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
