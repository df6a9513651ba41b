// Package streamrpc carries the frequent calls between members on libp2p streams that stay open. A
// call costs one short message in each direction, and concurrent calls share a write. Rare calls
// use the methods of package link.
//
// Its nouns:
//
//   - An [Endpoint] is one peer's end of one protocol. It serves calls and makes them.
//   - A *persistent stream* carries the calls of one peer to another. Their replies come in any
//     order.
//   - A [Method] is a kind of call with one reply.
//   - A [Feed] is a kind of call whose reply is a byte stream of any length.
//   - A *frame* is one message on a persistent stream, and names its call by a number.
//   - A call is *open* from its request until its last frame. A call is *reserved* on a stream from
//     the moment when the stream is chosen for it, so that the stream is not closed as unused.
//   - An *outbox* queues the frames of one stream. A *batch* is the frames that it writes together.
//   - *Credit* is the number of bytes that a feed's handler may still send before the caller reads.
//
// Promise: a handler runs at most once for a call, and certainly not if the call fails with
// [ErrNotDelivered]. A handler's error arrives with its code. A call ends with its context, which
// soon cancels the handler too. Messages and concurrent calls are bounded. A large request or an
// unread feed does not hold up other calls.
//
// A persistent stream takes new calls only while the other peer keeps replying on it. Otherwise the
// next call opens a new stream. The host's rules for new streams thus also apply to a peer that has
// frozen, moved or restarted.
//
// Not promised: retries, timeouts, or an order among calls.
//
// Start with method.go. client.go and server.go are the two ends of a stream, and frame.go defines
// the bytes between them.
package streamrpc
