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
// Its nouns:
//
//   - An operation changes or compares one thing. A call is the operations of one commit, and a log
//     entry is the calls that one proposer, its client, has batched.
//   - A value is opaque data under a key. Its revision, like a pin's, is the index of the log entry
//     that wrote it.
//   - A condition compares the revision of the pin or value that its operation changes. A
//     requirement is an operation that compares values and changes nothing.
//   - A claim is one owner's reason to keep a pin. The type [Entry] is a pin with its claims.
//   - A charge counts a pin toward an account's quota. It is settled once the pin's size is known.
//   - A read snapshot is a view of the state that later log entries do not change.
//   - A space is the values whose keys are equal up to the first slash.
//   - A batch is the log entries that are applied together. A slot is the batch's in-memory copy of
//     one key of the store, which is a Pebble database.
//   - The machine is the state machine, [Machine]. The applied index is the index of the last log
//     entry with operations that it has applied.
//   - An outcome is the stored results of a log entry, under its client and sequence number.
//   - An event records one pin or unpin. The history is the events that this peer has stored.
//   - The local indexes find pins by date, expiry and claim. Each peer builds its own.
//   - The background indexes find the pins of an owner, and the requests of the pinning service.
//     They are local too, but are built while the machine runs.
//   - A sum counts a group of values and the bytes of the content that they refer to. The totals
//     count the pins by type, holders and number of copies.
//   - A watch collects the changed keys of the values with one prefix.
//   - A scan lists the pins that match a [Query]. Its viewer, if any, is the owner in an
//     [OwnerView].
//   - A restore replaces the state with a raft snapshot, by way of Pebble's table files (sstables).
//
// Start with op.go for the operations, apply.go for their effects, and read.go, scan.go and
// value.go for reads.
package pinset
