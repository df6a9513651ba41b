// Package members tracks the other peers: the cluster's members, their addresses and their free
// space.
//
// Promise: peers that know one address of each other, and the secret, connect and stay connected.
// They found exactly one cluster, and a peer without a cluster joins it. Only an operator or an
// incompatible release keeps a peer out.
//
// Not promised: the choice of holders. Members report free space; package placement chooses.
//
// The package uses these nouns:
//
//   - A peer is a running program with the cluster's secret. A member is a peer in raft's
//     configuration. A node is a peer's embedded IPFS node, which has an ID of its own.
//   - A greeting is the message in which two peers tell each other their state.
//   - A contact is this peer's knowledge of one other peer. It exists only in memory.
//   - A record is a peer's entry in the address book, which raft replicates.
//   - A neighbour is the peer at an address that discovery has returned.
//   - A process is one run of a peer. A twin is a second live process with the same ID, which
//     results from a copied data directory.
//   - A peer is rejected if its release is incompatible, and removed if an operator removed it.
//
// Start reading at contact.go and follow.go, which have the state and the loop for each other peer.
// founding.go agrees on the first members, join.go admits later ones, and book.go has the address
// book. twins.go refuses twins, release.go rejects releases, and upgrade.go finishes an upgrade.
package members
