package raftguard

import (
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/pinset"
)

var (
	errNewTerm  = errors.New("this peer has not reached the snapshot's term")
	errDiskHung = errors.New("the disk of this peer does not answer")
	errAbstains = errors.New("the log of this peer refuses entries")
)

// Guard filters calls between the network and a follower's raft. It keeps raft from going back
// to an older snapshot or an earlier term (see TermStore), from electing two leaders for a term
// (see termfloor.go), and from overwriting committed entries (see divergence.go).
//
// Upstream: when a follower's responses are lost, the leader may underestimate how far it has
// caught up. raft's appendEntries refuses an append whose previous entry is only in the
// follower's snapshot, so the leader sends a snapshot. raft's installSnapshot accepts even one that
// is older than the follower's log. The follower then drops acknowledged entries, its state goes
// back, and it panics or restarts endlessly. The guard corrects such calls, which is safe because
// every snapshot holds only committed entries.
type Guard struct {
	*raft.NetworkTransport
	terms     *TermStore
	acks      *leaderAcks
	tracker   followerTracker
	log       raft.LogStore
	entries   raft.LogStore // log behind raft's cache, which a deletion must pass; set by Serve
	snapshots raft.SnapshotStore
	applied   func() uint64 // the state machine's applied index
	logger    *slog.Logger
	fatal     func(error)
	raft      Progress      // raft's term and commit index; set by Serve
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
	_ raft.Transport   = (*Guard)(nil)
	_ raft.WithClose   = (*Guard)(nil)
	_ raft.WithPreVote = (*Guard)(nil)
)

// Progress is the part of raft that the guard reads. *raft.Raft implements it.
type Progress interface {
	CurrentTerm() uint64
	CommitIndex() uint64
	AppliedIndex() uint64
	LastIndex() uint64
	GetConfiguration() raft.ConfigurationFuture
}

// Servers returns the members in raft's latest configuration, which may not be committed yet.
func Servers(r Progress) []raft.Server {
	// GetConfiguration reads from memory, and does not block.
	f := r.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	return f.Configuration().Servers
}

// Options are the parts of a peer that a Guard uses. All are required.
type Options struct {
	Heartbeat time.Duration // raft's HeartbeatTimeout
	Terms     *TermStore    // raft's stable store
	Log       raft.LogStore // the stored log, without raft's cache
	Snapshots raft.SnapshotStore
	Applied   func() uint64 // returns the state machine's applied index
	DiskHung  func() bool   // reports whether this peer's disk is hung
	Abstains  func() bool   // reports whether a recent failed log write forbids a campaign
	Logger    *slog.Logger
	Fatal     func(error) // is called once if this peer has diverged
}

// New returns the transport for raft.NewRaft, which calls other peers through t. The caller must
// call Serve once raft runs. raft's Shutdown calls Close.
func New(t *raft.NetworkTransport, o Options) *Guard {
	return &Guard{
		NetworkTransport: t, terms: o.Terms, acks: newLeaderAcks(), log: o.Log, snapshots: o.Snapshots,
		applied: o.Applied, logger: o.Logger, fatal: o.Fatal,
		termFloor:  termOf(time.Now(), o.Terms.current.Load()),
		termTooLow: make(chan struct{}, 1),
		rpcs:       make(chan raft.RPC), deliverMu: make(chan struct{}, 1),
		tracker: followerTracker{heartbeat: o.Heartbeat, followers: make(map[raft.ServerID]*follower),
			early: make(map[raft.ServerID]*sentAppend), snapshots: make(map[raft.ServerID]sentSnapshot)},
		stop: make(chan struct{}), diskHung: o.DiskHung, abstains: o.Abstains,
	}
}

// Consumer implements raft.Transport.
func (g *Guard) Consumer() <-chan raft.RPC { return g.rpcs }

// Close implements raft.WithClose. It waits for the guard's goroutine. It may be called twice.
func (g *Guard) Close() error {
	g.once.Do(func() { close(g.stop) })
	err := g.NetworkTransport.Close()
	g.serving.Wait()
	return err
}

// Serve passes calls to raft in the background, until Close. entries is the log as raft uses it.
func (g *Guard) Serve(r Progress, entries raft.LogStore) {
	g.raft, g.entries = r, entries
	g.serving.Go(func() {
		for {
			var rpc raft.RPC
			select {
			case rpc = <-g.NetworkTransport.Consumer():
			case <-g.termTooLow:
				g.RaiseTerm()
				continue
			case <-g.stop:
				return
			}
			g.Receive(rpc)
		}
	})
}

// Receive responds to a call from another peer, or passes it to raft.
func (g *Guard) Receive(rpc raft.RPC) { g.Exclusively(func() { g.handle(rpc) }) }

func (g *Guard) handle(rpc raft.RPC) {
	if g.refuse(rpc) || g.intercept(rpc) {
		return
	}
	if req, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok {
		g.relaySnapshot(rpc, req)
		return
	}
	g.deliver(rpc)
}

// Exclusively calls f while calls from other peers, except heartbeats, are held back. Once the
// guard is closed it may skip f.
func (g *Guard) Exclusively(f func()) {
	select {
	case g.deliverMu <- struct{}{}:
	case <-g.stop:
		return
	}
	defer func() { <-g.deliverMu }()
	f()
}

// Append passes entries to raft, without any check, as if a leader had sent them. Call it within
// Exclusively.
func (g *Guard) Append(req *raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) {
	resp, err := g.call(req, nil)
	if err != nil {
		return nil, err
	}
	return resp.(*raft.AppendEntriesResponse), nil
}

// call passes a command to raft and waits for the response. Only a snapshot has a body.
func (g *Guard) call(command any, body io.Reader) (any, error) {
	reply := make(chan raft.RPCResponse, 1)
	g.deliver(raft.RPC{Command: command, Reader: body, RespChan: reply})
	select {
	case a := <-reply:
		return a.Response, a.Error
	case <-g.stop:
		return nil, pinset.ErrClosed
	}
}

// deliver passes a call to raft's main loop.
func (g *Guard) deliver(rpc raft.RPC) {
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
func (g *Guard) AppendEntries(id raft.ServerID, target raft.ServerAddress,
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
	g.AnnounceCommit()
	return nil
}

// RequestPreVote implements raft.WithPreVote.
//
// Upstream: raft's dispatchLogs makes a leader step down when its log refuses entries, and nothing
// keeps it from campaigning. The former leader campaigns first, and would win and step down again
// and again. Here it does not campaign for a while. The ban ends because the peer may have disk
// space again, and be the only reachable voter with all committed entries.
func (g *Guard) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if g.abstains() {
		return errAbstains
	}
	return g.NetworkTransport.RequestPreVote(id, target, req, resp)
}

// SetHeartbeatHandler implements raft.Transport. Heartbeats from any term but the current one go to
// raft's main loop. Upstream: processHeartbeat would set the term outside that loop, see TermStore.
func (g *Guard) SetHeartbeatHandler(handle func(raft.RPC)) {
	g.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		req, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if !ok || !g.terms.whileCurrent(req.Term, func() { handle(rpc) }) {
			g.deliver(rpc)
		}
	})
}
