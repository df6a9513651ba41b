// Package raftguard corrects hashicorp/raft 1.7.3 from the outside. It stands between raft and the
// network, and between raft and its stable store. Audit this package at each upgrade of that
// module: a comment with "Upstream:" names the behaviour that the code below it corrects.
//
// Its promises, each with its file:
//
//   - A peer's term never decreases, and a vote is never half stored (termstore.go).
//   - No term has two leaders, even after disks were rolled back (termfloor.go).
//   - A leader never overwrites a committed entry. The follower stops instead (divergence.go).
//   - A follower never goes back to an older snapshot, and commits only entries that its leader has
//     confirmed (incoming.go, install.go).
//   - A frozen leader cannot confirm a read with old responses (acks.go).
//   - A leader with a hung or full disk gives way to another one (guard.go).
//   - A commit waits for one sync, and followers learn of it immediately (earlyappend.go,
//     commitnotice.go).
//   - An idle leader sends few messages (heartbeat.go), and no append is too large (catchup.go).
//   - After [StreamLayer.Disconnect], no call of another peer reaches raft (transport.go).
//
// Not promised: the corrections of raft's start, snapshots, elections and transfers, which need the
// state of package consensus, and those of raft-wal in package raftstore. They have the same mark,
// so `git grep Upstream: consensus` lists all.
//
// Its nouns:
//
//   - An append is raft's AppendEntries call. A commit notice is an empty append that announces a
//     commit.
//   - A peer's term floor is the lowest term in which it votes. A peer has diverged if it has
//     committed an entry that the cluster has lost.
//
// Start with guard.go. The tests that need a whole cluster are in package consensus.
package raftguard
