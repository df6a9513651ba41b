// Package raftstore keeps raft's files: its log, its term and vote, and its snapshots.
//
// Its promises:
//
//   - Damaged bytes cause an error that names the file. They are never mistaken for other data.
//   - A failed write is reported to Options.Fatal and never retried, because the disk's content is
//     then unknown.
//   - A full disk does not count as such a failure: the log refuses entries until there is free
//     space.
//
// There is one exception. A damaged end of the log is dropped if it looks like an append torn by a
// power cut. The caller must therefore compare the log with the state before using it.
//
// The log itself is raft-wal's. Start with log.go. meta.go has the term, the vote and the list of
// the log's files, snapshots.go the snapshots.
package raftstore
