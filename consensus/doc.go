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
// Start with consensus.go (Open, Close and their parts), then pins.go for reads and batch.go for
// the path of a write. Package pinset is the state machine, package raftstore raft's storage.
// docs/design/consensus.md has the invariants and the state after a crash at each point.
package consensus
