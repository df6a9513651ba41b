// Package bitswapserver serves blocks to outside nodes, the clients. Boxo's server tracks their
// wants and chooses the replies, but neither reads nor sends a block. Each client has a queue of
// CIDs instead, and one goroutine that writes the blocks to one stream.
//
// Promise: no client waits for another client's connection. A slow client is never dropped in
// favour of others. Replies take at most 220 MiB (cacheBytes, maxEncoders, sharedPlaces and
// frameSizer), and about 0.7 MiB more for each connection. Cold blocks may take 64 MiB more.
//
// A Limit paces and counts the replies to all clients but members. Only the order of their turns
// makes clients wait for each other then. These clients get no block that the Limit denies, unless
// its message had begun before the rule.
//
// Not promised: a bound on incoming messages, which boxo reads. Bitswap's statistics count a block
// when it is queued, even if the client cancels it later. They omit the blocks beyond a client's
// first engineWants open wants.
//
// Start with server.go. peer/ipfs/DESIGN.md has the reasons.
package bitswapserver
