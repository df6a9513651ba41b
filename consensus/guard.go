package consensus

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

var (
	errNewTerm  = errors.New("this peer has not reached the snapshot's term")
	errDiskHung = errors.New("the disk of this peer does not answer")
	errAbstains = errors.New("the log of this peer refuses entries")
)

// raftGuard filters calls between the network and a follower's raft. It keeps raft from going back
// to an older snapshot or an earlier term (see termStore), from electing two leaders for a term
// (see termfloor.go), and from overwriting committed entries (see divergence.go).
//
// Upstream: when a follower's responses are lost, the leader may underestimate how far it has
// caught up. raft's appendEntries refuses an append whose previous entry is only in the
// follower's snapshot, so the leader sends a snapshot. raft's installSnapshot accepts even one that
// is older than the follower's log. The follower then drops acknowledged entries, its state goes
// back, and it panics or restarts endlessly. The guard corrects such calls, which is safe because
// every snapshot holds only committed entries.
type raftGuard struct {
	*raft.NetworkTransport
	terms     *termStore
	acks      *leaderAcks
	tracker   followerTracker
	log       raft.LogStore
	entries   raft.LogStore // log behind raft's cache, which a deletion must pass; set by newRaft
	snapshots raft.SnapshotStore
	applied   func() uint64 // the state machine's applied index
	logger    *slog.Logger
	fatal     func(error)
	raft      raftProgress  // raft's term and commit index; set by serve
	termFloor uint64        // the lowest term in which this peer votes
	deposedBy atomic.Uint64 // highest term in a follower's refusal, see noteTerm
	// termTooLow is signalled when this peer campaigns in a term below its floor, or below one that a
	// follower has reported.
	termTooLow chan struct{}
	// agreedTerm is the latest term whose leader is known to have all of this peer's committed
	// entries.
	agreedTerm atomic.Uint64
	halted     atomic.Pointer[error] // the error with which the guard refuses all calls
	rpcs       chan raft.RPC
	deliverMu  chan struct{} // a lock, held while a call is passed to raft
	diskHung   func() bool   // whether this peer's disk is hung
	abstains   func() bool   // whether a recent failed log write forbids a campaign
	stop       chan struct{}
	once       sync.Once
	serving    sync.WaitGroup
}

var (
	_ raft.Transport   = (*raftGuard)(nil)
	_ raft.WithClose   = (*raftGuard)(nil)
	_ raft.WithPreVote = (*raftGuard)(nil)
)

// raftProgress is the part of raft that the guard reads. *raft.Raft implements it.
type raftProgress interface {
	CurrentTerm() uint64
	CommitIndex() uint64
	AppliedIndex() uint64
	LastIndex() uint64
	GetConfiguration() raft.ConfigurationFuture
}

func newGuard(t *raft.NetworkTransport, s *stores, o Options) *raftGuard {
	return &raftGuard{
		NetworkTransport: t, terms: s.terms, acks: newLeaderAcks(), log: s.log, snapshots: s.snapshots,
		applied: s.machine.Applied, logger: o.Logger, fatal: o.Fatal,
		termFloor:  termOf(time.Now(), s.terms.current.Load()),
		termTooLow: make(chan struct{}, 1),
		rpcs:       make(chan raft.RPC), deliverMu: make(chan struct{}, 1),
		tracker: followerTracker{heartbeat: o.Heartbeat, followers: make(map[raft.ServerID]*follower),
			early: make(map[raft.ServerID]*sentAppend), snapshots: make(map[raft.ServerID]sentSnapshot)},
		stop: make(chan struct{}), diskHung: func() bool { return false },
		abstains: func() bool { return false },
	}
}

// Consumer implements raft.Transport.
func (g *raftGuard) Consumer() <-chan raft.RPC { return g.rpcs }

// Close implements raft.WithClose. It waits for the guard's goroutine. It may be called twice.
func (g *raftGuard) Close() error {
	g.once.Do(func() { close(g.stop) })
	err := g.NetworkTransport.Close()
	g.serving.Wait()
	return err
}

// serve passes calls to raft until Close.
func (g *raftGuard) serve(r raftProgress) {
	g.raft = r
	g.serving.Go(func() {
		for {
			var rpc raft.RPC
			select {
			case rpc = <-g.NetworkTransport.Consumer():
			case <-g.termTooLow:
				g.exclusively(g.raiseTerm)
				continue
			case <-g.stop:
				return
			}
			g.exclusively(func() { g.handle(rpc) })
		}
	})
}

// handle responds to a call from another peer, or passes it to raft.
func (g *raftGuard) handle(rpc raft.RPC) {
	if g.refuse(rpc) || g.intercept(rpc) {
		return
	}
	if req, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok {
		g.relaySnapshot(rpc, req)
		return
	}
	g.deliver(rpc)
}

// exclusively calls f while calls from other peers, except heartbeats, are held back. Once the
// guard is closed it may skip f.
func (g *raftGuard) exclusively(f func()) {
	select {
	case g.deliverMu <- struct{}{}:
	case <-g.stop:
		return
	}
	defer func() { <-g.deliverMu }()
	f()
}

// append passes this peer's own entries to raft as if a leader had sent them.
func (g *raftGuard) append(req *raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) {
	resp, err := g.call(req, nil)
	if err != nil {
		return nil, err
	}
	return resp.(*raft.AppendEntriesResponse), nil
}

// call passes a command to raft and waits for the response. Only a snapshot has a body.
func (g *raftGuard) call(command any, body io.Reader) (any, error) {
	reply := make(chan raft.RPCResponse, 1)
	g.deliver(raft.RPC{Command: command, Reader: body, RespChan: reply})
	select {
	case a := <-reply:
		return a.Response, a.Error
	case <-g.stop:
		return nil, ErrClosed
	}
}

// deliver passes a call to raft's main loop.
func (g *raftGuard) deliver(rpc raft.RPC) {
	select {
	case g.rpcs <- rpc:
	case <-g.stop:
	}
}

// AppendEntries implements raft.Transport. It records the followers' acknowledgements.
//
// A leader with a hung disk sends nothing, so that the others elect another one. Upstream: raft's
// heartbeat goroutines never write, so they would go on, while leaderLoop waits for the disk and
// never reaches checkLeaderLease.
func (g *raftGuard) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	g.tracker.holdHeartbeat(id, req)
	if g.diskHung() {
		return errDiskHung
	}
	if g.tracker.isRedundant(id, req) {
		// This response is not recorded in acks, so it confirms no read.
		*resp = raft.AppendEntriesResponse{Term: req.Term, LastLog: req.PrevLogEntry, Success: true}
		return nil
	}
	sent := g.sendOnce(id, target, req)
	*resp = sent.resp
	g.tracker.recordContact(id, sent.err == nil)
	if sent.err == nil && resp.Term > req.Term {
		g.noteTerm(resp.Term)
	}
	if sent.err != nil || !resp.Success {
		return sent.err
	}
	g.acks.ack(id, req.Term, sent.seq)
	if !isHeartbeat(req) {
		g.tracker.recordAck(id, target, sent.req)
	}
	g.announceCommit()
	return nil
}

// RequestPreVote implements raft.WithPreVote.
//
// Upstream: raft's dispatchLogs makes a leader step down when its log refuses entries, and nothing
// keeps it from campaigning. The former leader campaigns first, and would win and step down again
// and again. Here it does not campaign for a while. The ban ends because the peer may have disk
// space again, and be the only reachable voter with all committed entries.
func (g *raftGuard) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if g.abstains() {
		return errAbstains
	}
	return g.NetworkTransport.RequestPreVote(id, target, req, resp)
}

// SetHeartbeatHandler implements raft.Transport. Heartbeats from any term but the current one go to
// raft's main loop. Upstream: processHeartbeat would set the term outside that loop, see termStore.
func (g *raftGuard) SetHeartbeatHandler(handle func(raft.RPC)) {
	g.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		req, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if !ok || !g.terms.whileCurrent(req.Term, func() { handle(rpc) }) {
			g.deliver(rpc)
		}
	})
}

// intercept checks an incoming RPC. It returns true if it has taken care of the response, and false
// if the caller must still pass the RPC to raft.
func (g *raftGuard) intercept(rpc raft.RPC) bool {
	switch req := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		if g.belowFloor(req) {
			g.raiseTerm()
		}
	case *raft.AppendEntriesRequest:
		if err := g.checkAppend(req); err != nil {
			g.halt(err)
			return g.refuse(rpc)
		}
		g.relayAppend(rpc, req)
		return true
	case *raft.InstallSnapshotRequest:
		now := g.raft.CurrentTerm()
		if req.Term < now {
			return false
		}
		if err := g.checkSnapshot(req); err != nil {
			g.halt(err)
			return g.refuse(rpc)
		}
		if !g.covers(req.LastLogIndex, req.LastLogTerm) {
			return false
		}
		// Drain the skipped snapshot, because raft would mistake its bytes for the next call.
		_, err := io.Copy(io.Discard, rpc.Reader)
		if err == nil && req.Term > now {
			// Refuse the snapshot until raft has learned the sender's newer term from the next heartbeat.
			err = errNewTerm
		}
		if err != nil {
			err = fmt.Errorf("skip snapshot of entry %d: %w", req.LastLogIndex, err)
		}
		rpc.Respond(&raft.InstallSnapshotResponse{Term: now, Success: err == nil}, err)
		return true
	}
	return false
}

// relayAppend passes an append to raft and relays the response. On success, this peer's log matches
// the leader's up to the request's last entry.
func (g *raftGuard) relayAppend(rpc raft.RPC, req *raft.AppendEntriesRequest) {
	if err := g.dropOldLog(); err != nil {
		rpc.Respond(nil, err)
		return
	}
	reach := req.PrevLogEntry + uint64(len(req.Entries))
	g.trim(req)
	resp, err := g.append(req)
	if err == nil && resp.Success && reach >= g.lastCommitted() {
		g.agreedTerm.Store(req.Term)
	}
	rpc.Respond(resp, err)
}

// trim adjusts a request that begins before the end of this peer's log.
//
// It lowers the commit index to the request's last entry. Upstream: raft's appendEntries bounds
// that index by the end of the follower's log, not of the request. It would thus commit later
// entries of a deposed leader.
//
// It also removes the entries that this peer's snapshot covers. The rest then claims to follow
// entry 0, for which appendEntries looks up no previous entry. That is safe, since the leader's
// entries and ours are equal up to the snapshot.
func (g *raftGuard) trim(req *raft.AppendEntriesRequest) {
	if req.PrevLogEntry >= g.raft.LastIndex() || isHeartbeat(req) {
		// No change is needed if the request begins at or after the end of this peer's log.
		return
	}
	snapshot := g.installed(g.snapshot())
	confirmed := max(snapshot, req.PrevLogEntry+uint64(len(req.Entries)))
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, confirmed)
	var e raft.Log
	if req.PrevLogEntry == 0 || req.PrevLogEntry > snapshot ||
		g.log.GetLog(req.PrevLogEntry, &e) == nil {
		return
	}
	for len(req.Entries) > 0 && req.Entries[0].Index <= snapshot {
		req.Entries = req.Entries[1:]
	}
	req.PrevLogEntry, req.PrevLogTerm = 0, 0
}
