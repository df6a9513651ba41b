// Package genesis lets the peers of a new cluster agree on its first members, without a designated
// bootstrap peer.
//
// Each peer votes for one set of members. It stores its vote before it sends it. A set is agreed
// when every member has voted for it. Then each of its members may found the cluster, with the same
// result.
//
// Promise: of two sets that share a member at most one is ever founded. This holds for any order of
// messages, crashes and restarts, as long as the disks keep synced data. Not promised: peers that
// never reach each other may found two clusters. A [Record] that all of them reach prevents that.
//
// Why: the sets are totally ordered, and a peer only changes its vote to a lower set. It leaves a
// set only after a member of that set has voted for a lower one. If every member has voted for a
// set, no member can have been the first to leave it.
//
// Start reading at [Ballot], which is a peer's vote, then [Record].
package genesis
