// Package readahead fetches the blocks of a DAG before a sequential reader asks for them. The
// reader may be code of boxo or kubo: it only has to use [Service.Blocks] with the context of
// [Service.Start]. Blocks wait for the reader in the store, and not in memory. Cold blocks are
// hinted to the store instead, and a read of one counts as a miss.
//
// Promise: only blocks in the reader's [Scope] are fetched, and none before the reader has missed
// one. The reader gets the same blocks and errors as without this package. Memory and unread bytes
// are bounded, whatever sizes the links claim.
//
// Not promised: that anything is read ahead. The reader fetches its own blocks while the limits of
// the service are reached, if the store keeps no blocks, and below codecs other than dag-pb and
// dag-cbor.
//
// Start reading at reader.go. service.go has the shared limits, and blocks.go observes the reads.
package readahead
