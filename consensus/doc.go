// Package consensus keeps the cluster's pinset: a replicated state machine over hashicorp/raft.
//
// Its promises:
//
//   - An operation that Commit has acknowledged is synced on a majority of the voters and never
//     lost.
//   - Every peer holds exactly the same pins.
//   - A read after Barrier sees everything acknowledged before the call, on any peer.
//   - Any peer accepts operations. Followers forward them to the leader.
//
// It does not fetch, pin or check blocks. Package peer makes the local IPFS node follow the pinset,
// with Next and Local.
//
// Its nouns:
//
//   - An operation changes a pin, a value or a member's record, such as its addresses. A value is
//     replicated data under a key. An event records one change of a pin.
//   - A requirement is an operation that fails an atomic commit if a value has changed.
//   - A call, in the write path, is the operations of one commit. The proposer packs calls into one
//     log entry. Between peers, a call is an RPC.
//   - A barrier waits until this peer has applied everything acknowledged before. A stale read
//     skips the barrier. Concurrent barriers share a round: one request to the leader.
//   - A leased value is a credential, name or denial. A peer reads it locally during its lease.
//   - To campaign is to start an election. A transfer, or handover, passes the leadership on.
//   - A member is silent while it does not respond to the leader, and stable once it has been
//     healthy for Options.Stabilization.
//   - A spare is a member that has caught up, and has no vote because there are enough voters.
//   - The autopilot (hashicorp/raft-autopilot) promotes and removes members for the leader. An
//     heir is a new member that takes the place of an old one.
//   - A charge counts a pin toward an account's quota. Settling it records the pin's size. A
//     provisional charge is marked for correction, because the true size was unknown.
//   - An interim pin holds unfinished work, and counts only with its bytes.
//   - The payer is the account whose quota a call uses.
//
// Package raftguard has most corrections of hashicorp/raft. Here too, a comment with "Upstream:"
// names a behaviour of that module that the code corrects. Check each one when you update it.
//
// Start with consensus.go (Open, Close and their parts), then read.go for reads and batch.go for
// the path of a write. Package pinset is the state machine, package raftstore raft's storage.
// Package authz has the owner of a context, for whom each commit acts.
// consensus/DESIGN.md has the invariants and the state after a crash at each point.
package consensus
