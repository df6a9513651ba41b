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
// Vocabulary: the node is the embedded IPFS node. The host is the libp2p host of the private
// network. A peer is a member of the cluster. Node and host have different identities.
//
// Start reading at open.go, which opens the parts in order, on a directory of package datadir.
// peer.go runs them, parts.go hands them out, and api.go and cluster.go implement the REST API.
//
// Package members finds the other peers and founds the cluster, over the private network of package
// link. Package pins changes pins; its folders choose the holders, query them and make the node
// follow. The packages below shared replicate kubo's per-node state. Features build on the
// parts that parts.go returns.
package peer
