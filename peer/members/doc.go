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
//   - A hello is the message in which two peers tell each other their state.
//   - A contact is this peer's knowledge of one other peer. It exists only in memory.
//   - A record is a peer's entry in the address book, which raft replicates.
//   - A neighbour is the peer at an address that discovery has returned.
//   - A process is one run of a peer. A clone is a second live process with the same ID, which
//     results from a copied data directory.
//   - A peer is rejected if its release is incompatible, and removed if an operator removed it.
//   - The first members found a cluster. Before that, each peer casts a vote for who they are.
//   - Cluster data is raft's log and state on a peer's disk. The applied state is this peer's copy
//     of the replicated state, which may lag behind the leader's.
//   - A cluster is empty if it has one member, no pins, and only its initial data.
//   - A handshake is an attempt to learn the ID of the peer at an address.
//   - A member is silent if it does not reply, or has stopped sending hellos.
//   - An outage is a period in which a member was absent, or the cluster had no leader.
//   - The block exchange is the protocol with which the members' nodes fetch each other's blocks.
//   - Finishing an upgrade ends the period in which members may return to the previous release.
//
// Start reading at contact.go and follow.go, which have the state and the loop for each other peer.
// founding.go agrees on the first members, join.go admits later ones, and book.go has the address
// book. clones.go refuses clones, release.go rejects releases, and upgrade.go finishes an upgrade.
package members
