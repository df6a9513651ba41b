// Package exchange transfers blocks between the nodes of a cluster. It is an IPFS exchange that
// asks the other members' nodes before the wider network. One stream per member carries many
// concurrent requests.
//
// Promise: a block that a connected member has is found without the wider network. A block that no
// member has is requested from the wider network after one round trip. Each block is checked
// against its CID. A member that is down, slow or wrong costs a bounded time, once, and then is
// skipped for a while. Members whose nodes are not connected use their fallback hosts. Only members
// are served. A request for a single block that is too large to send fails with that reason. So
// does one for a block that a member has and cannot read; the wider network is not asked then.
//
// Other HTTP gateways are asked beside the wider network, if UseGateways names any. Each block goes
// to the fastest of these sources, and to all of them if that one fails or is late.
//
// Not promised: that a block is found at once when a member gets it later. Members are asked again
// after growing pauses, and this node's store is read again.
//
// Start reading at exchange.go. wire.go has the protocol, link.go one member's streams, offer.go
// the small blocks that are sent without a request, scratch.go the reuse of buffers,
// fallbacksource.go the blocks of a restore, and gateways.go the other gateways. network.go has the
// sessions of bitswap, and race.go and ranking.go choose among the outside sources. cold.go and
// servecold.go request and serve cold blocks.
package exchange
