package raftguard

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/pinset"
)

// A committed entry is final. Upstream: raft's appendEntries deletes any entries of a follower that
// differ from the leader's, even committed ones. It relies on the voters not to elect a leader that
// is missing a committed entry, but voters whose disks were rolled back may elect one. A follower
// would then drop such divergent entries from its log, and keep their effects in its state. The
// guard therefore compares a leader's entries with this peer's committed ones before raft sees
// them. If they differ, this peer stops with ErrDiverged, and must not return under its old ID.
//
// Two entries can be compared by their terms, because no term has two leaders: see termfloor.go.

// ErrUncommitted comes with ErrDiverged if the entry that differs is not known to be committed.
var ErrUncommitted = errors.New("this peer has not applied that entry, but cannot drop it")

// position identifies an entry in a cluster's history.
type position struct{ index, term uint64 }

// positions returns the entries of a request, beginning with the one that precedes them.
func positions(req *raft.AppendEntriesRequest) []position {
	all := []position{{req.PrevLogEntry, req.PrevLogTerm}}
	for _, e := range req.Entries {
		all = append(all, position{e.Index, e.Term})
	}
	return all
}

// AgreedTerm returns the latest term whose leader is known to have all of this peer's committed
// entries.
func (g *Guard) AgreedTerm() uint64 { return g.agreedTerm.Load() }

// lastCommitted returns the highest index that this peer has applied or that raft reports as
// committed. It does not consult the snapshot.
func (g *Guard) lastCommitted() uint64 { return max(g.applied(), g.raft.CommitIndex()) }

// compare reports whether the leader's entry e differs from this peer's entry at the same index,
// and returns the term of this peer's entry. If that entry was compacted into the snapshot, the
// snapshot's term serves as an upper bound for its term.
func (g *Guard) compare(e, snapshot position) (own uint64, differs bool) {
	var entry raft.Log
	switch {
	case e.index == snapshot.index:
		own = snapshot.term
	case g.log.GetLog(e.index, &entry) == nil:
		own = entry.Term
	default:
		return snapshot.term, e.index < snapshot.index && e.term > snapshot.term
	}
	return own, own != e.term
}

// checkAppend fails with ErrDiverged if an append contradicts an entry that this peer has
// committed. It skips appends that continue this peer's log, and those from an earlier term, which
// raft ignores.
func (g *Guard) checkAppend(req *raft.AppendEntriesRequest) error {
	last, err := g.log.LastIndex()
	if err == nil && last > 0 && req.PrevLogEntry == last || req.Term < g.raft.CurrentTerm() {
		return nil
	}
	snapshot := g.snapshot()
	for _, e := range positions(req) {
		if e.index > max(last, snapshot.index) {
			break
		}
		own, differs := g.compare(e, snapshot)
		if !differs {
			continue
		}
		if e.index <= max(g.installed(snapshot), g.lastCommitted()) {
			return divergedError(e, own)
		}
		g.logger.Warn("dropping log entries that the cluster does not have", "from", e.index, "to", last)
		break
	}
	return nil
}

// checkSnapshot fails with ErrDiverged if the last entry of a leader's snapshot differs from this
// peer's entry at that index. Even an uncommitted entry counts, because raft could not resume after
// such a snapshot.
func (g *Guard) checkSnapshot(req *raft.InstallSnapshotRequest) error {
	end := position{req.LastLogIndex, req.LastLogTerm}
	snapshot := g.snapshot()
	own, differs := g.compare(end, snapshot)
	switch {
	case !differs:
		return nil
	case end.index > max(snapshot.index, g.lastCommitted()):
		return fmt.Errorf("%w; %w", divergedError(end, own), ErrUncommitted)
	}
	return divergedError(end, own)
}

func divergedError(theirs position, own uint64) error {
	return fmt.Errorf("%w: entry %d is of term %d here, and of term %d in the cluster", pinset.ErrDiverged,
		theirs.index, own, theirs.term)
}

// halt makes the guard refuse all calls, and reports the reason.
func (g *Guard) halt(err error) {
	if g.halted.CompareAndSwap(nil, &err) {
		g.fatal(err)
	}
}

// refuse rejects a call if halt was called, and reports whether it did.
func (g *Guard) refuse(rpc raft.RPC) bool {
	err := g.halted.Load()
	if err == nil {
		return false
	}
	if rpc.Reader != nil {
		// Drain the snapshot's body. If that fails, the stream is broken and raft closes it.
		_, _ = io.Copy(io.Discard, rpc.Reader)
	}
	rpc.Respond(nil, *err)
	return true
}
