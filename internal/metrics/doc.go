// Package metrics has common parts for Prometheus metrics: a view of a library's registry, a
// handler that counts HTTP requests, and the history of the last hour.
//
// Label values come from fixed tables in this program, never from a client or another peer, so the
// number of series is bounded.
package metrics
