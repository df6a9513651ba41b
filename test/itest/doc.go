// Package itest runs clusters of real peers for tests and benchmarks. Each peer is a process of the
// real binary.
//
// [Start] starts a [Cluster] with `underlay dev`. Tests use it as clients do: over HTTP (client.go)
// and with the stock programs ([IPFS], [Ctl]). When a test ends, the cluster checks that every
// acknowledged pin exists, and that all peers have the same pinset and the same files.
//
// Tests run in parallel, except those with time limits that a busy machine could miss.
package itest
