// Package limits keeps a public gateway usable under overload and attacks.
//
// One client, however it behaves, gets a bounded share of the gateway. The cost of a request is
// bounded. A refused request costs very little, and no lasting memory. The client learns the reason
// for a refusal and when to retry.
//
// There are two layers. Clients is the outer one. It checks the form of requests, counts them by
// client, and requires a minimum read rate. Work directly wraps the expensive handler, behind any
// cache. It bounds the number of concurrent requests and their wait for content. When all slots are
// taken, a stuck request gives way to a new one, starting with the client with the most slots.
// Requests for unavailable content thus cannot block others.
//
// Connections without a request are bounded by the server, not here.
//
// Start reading at Clients and Work.
package limits
