// Package request follows a request through the cluster, by an ID in the logs of all peers
// involved, and by the spans of a trace if traces are recorded.
//
// A request keeps the ID set by its load balancer or client (X-Request-Id, X-Amzn-Trace-Id,
// traceparent, in this order) if that is short and has only harmless characters. Otherwise it gets
// a new one. The response has the ID. Without a trace, [Start] costs one lookup in the context and
// no allocation. A panic does not affect the process or other requests, provided that a request's
// other goroutines run their code through [Run].
//
// Start reading at [Handler]. [Transport] and [Pack] pass a request's ID and trace to other peers.
package request
