// Package pinset is the replicated state machine that holds the cluster's pins, and the small
// values that the peers share. It applies entries of the raft log to a state on disk. Equal logs
// give equal states.
//
// Its promises:
//
//   - A log entry is applied completely or not at all.
//   - A repeated entry is applied once.
//   - Pins are read back exactly.
//   - Indexes and counters always agree with the pins.
//
// Applying reads no clock and no randomness. The package knows nothing of the network, of elections
// or of other peers: package consensus adds them. Reads show this peer's applied state.
//
// Start with op.go for the operations, apply.go for their effects, and read.go, scan.go and
// value.go for reads.
package pinset
