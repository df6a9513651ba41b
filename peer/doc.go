// Package peer runs one member of a cluster. It contains an embedded IPFS node, the private network
// to the other members, the replicated pinset, and the reconciler that makes the node follow the
// pinset.
//
// Promise: after [Open] the peer founds or rejoins its cluster automatically, and stays in it until
// [Peer.Close]. It never founds a second cluster beside an existing one. The node fetches and pins
// the content that the pinset allocates to this peer, and unpins the rest.
//
// Not promised: HTTP for clients. Package proxy serves the private APIs on top of this package, and
// package gateway the public one.
//
// The package uses these nouns:
//
//   - A peer is a member of the cluster. Its node is the embedded IPFS node. Its host is the libp2p
//     host of the private network. Node and host have different identities.
//   - A part is a component that Open opens, such as the node or the consensus.
//   - The first members found a cluster. A storing member is any member that is not an edge.
//   - A hello is the periodic message in which a peer tells another one its state.
//   - The address book is the replicated list of peers, with one record for each.
//   - A leader task is periodic work of the leader. A collection is a garbage collection.
//   - A restored peer runs on a copy of a disk. It reads its data, but does not join the cluster.
//   - The members replace a restored or damaged peer: they remove its ID, and admit its successor,
//     which is the same disk under a new ID.
//   - A value is an entry of the replicated state other than a pin.
//
// Start reading at open.go, which opens the parts in order, on a directory of package datadir.
// peer.go runs them, parts.go hands them out, and api.go and cluster.go implement the REST API.
//
// Package members finds the other peers and founds the cluster, over the private network of package
// link. Package pins changes pins; its folders choose the holders, query them and make the node
// follow. The packages below shared replicate kubo's per-node state. Features build on the
// parts that parts.go returns.
package peer
