package raftguard

import (
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// Upstream: raft's installSnapshot stores a snapshot, restores it, notes it as its last one, and
// drops the log. It undoes nothing if a step fails, and its own snapshots run beside it. A stored
// snapshot is therefore no proof that raft has installed it, and the guard asks raft too.

// snapshot returns the last entry of this peer's stored snapshot; it is zero if there is none. That
// entry is committed, but the state may not have reached it.
func (g *Guard) snapshot() position {
	list, err := g.snapshots.List()
	if err != nil || len(list) == 0 {
		return position{} // a failed listing counts as no snapshot
	}
	return position{list[0].Index, list[0].Term}
}

// installed returns the last entry that the stored snapshot covers and raft has applied. Later
// entries of the log may be those of a deposed leader.
func (g *Guard) installed(stored position) uint64 {
	return min(stored.index, g.raft.AppliedIndex())
}

// covers reports whether raft's log or snapshot includes the given committed entry.
//
// Raft's last index goes back if takeSnapshot notes its snapshot after a newer one was installed.
// Raft then refuses all appends until it has installed a snapshot again.
func (g *Guard) covers(index, term uint64) bool {
	var e raft.Log
	if g.log.GetLog(index, &e) == nil && e.Term == term {
		return true
	}
	return index <= min(g.installed(g.snapshot()), g.raft.LastIndex())
}

// relaySnapshot passes a snapshot to raft and relays the response. It waits for that response,
// because the checks of the next call depend on the outcome.
func (g *Guard) relaySnapshot(rpc raft.RPC, req *raft.InstallSnapshotRequest) {
	list, err := g.snapshots.List()
	if err == nil && len(list) > 0 && list[0].Index > req.LastLogIndex {
		rpc.Respond(g.installStored(list[0].ID, *req, rpc.Reader))
		return
	}
	rpc.Respond(g.call(req, rpc.Reader))
}

// installStored makes raft install the stored snapshot in place of an older one from the leader,
// which the store would refuse. That happens if the leader changes after a failed restore.
func (g *Guard) installStored(id string, req raft.InstallSnapshotRequest,
	older io.Reader) (any, error) {
	if _, err := io.Copy(io.Discard, older); err != nil {
		return nil, fmt.Errorf("skip snapshot of entry %d: %w", req.LastLogIndex, err)
	}
	stored, content, err := g.snapshots.Open(id)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	req.SnapshotVersion, req.Size = stored.Version, stored.Size
	req.LastLogIndex, req.LastLogTerm = stored.Index, stored.Term
	req.Configuration = raft.EncodeConfiguration(stored.Configuration)
	req.ConfigurationIndex = stored.ConfigurationIndex
	return g.call(&req, content)
}

// dropOldLog drops a log that ends before the installed snapshot, because the next entry would
// leave a gap. Raft only logs its own failure to do that, as on a full disk.
func (g *Guard) dropOldLog() error {
	last, err := g.log.LastIndex()
	if err != nil || last == 0 || last >= g.raft.LastIndex() {
		return err
	}
	// The log is read again, because a leader's raft appends meanwhile.
	installed := g.installed(g.snapshot())
	if last, err = g.log.LastIndex(); err != nil || last >= installed {
		return err
	}
	if err := g.entries.DeleteRange(1, last); err != nil {
		return fmt.Errorf("drop the log before the snapshot: %w", err)
	}
	return nil
}
