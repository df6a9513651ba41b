// Package link connects the members over the private network: a libp2p host that only peers with
// the cluster secret can reach, and HTTP requests between members.
//
// Its nouns:
//
//   - A *call* is an HTTP request to a member, on a libp2p stream of its own.
//   - A [Method] is a kind of call with a typed request and a typed reply. Members use methods for
//     all rare messages; the frequent ones use the streams of package streamrpc.
//   - A *survey* is a call to all members whose replies are cached.
//   - A connection is *admitted* once the process behind it may act as its peer. A *clone*
//     is a second process with a peer's ID, for example on a copied disk.
//   - An *earlier secret* is one that the cluster used before its secret was changed.
//   - A *forwarded request* is a client's request that one member passes on to another.
//
// Promise: requests and responses stream in both directions, and end on both peers when the client
// gives up. Only members are served. Requests carry their account, their trace and their identity.
//
// Not promised: retries. A member that is not connected counts as down.
//
// Start reading at [Calls], which carries the typed calls of method.go and the surveys of
// survey.go. handshake.go identifies the peer at an address, and admission.go refuses clones of a
// peer.
package link
