// Package bench compares underlay with the stock stack: kubo's daemon and ipfs-cluster-service
// with raft, built from the embedded versions. It has benchmarks only, which print tables in
// Markdown. `make bench-everyday`, `make bench-pins`, `make bench-gateway` and others run them;
// docs/benchmarks.md has the results.
//
// Both sides run on loopback with default settings, outside of all public networks, and hold every
// pin on every peer. They take turns in each round. Only the ratios of one run mean something,
// because absolute figures depend on the machine.
package bench
