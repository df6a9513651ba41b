// Package packs stores blocks in packs: CAR v1 files of up to 64 MiB or about 22,000 blocks, to
// which blocks are appended once. An index in Pebble locates each block. It can be rebuilt from the
// packs.
//
// Promise: a block that was put is on the disk when a later Sync has returned. A block is returned
// whole or not at all: every read checks a CRC32C, and a damaged block counts as absent until it is
// put again. Nothing is deleted because the index does not know it, and pack numbers are never
// reused. After a failed sync the store refuses all writes, see ErrFailed.
//
// A block is kept or cached. Cached blocks are evicted when space is needed, the oldest pack first.
// Putting or reading a cached block as Kept copies it to a pack of kept blocks, so that eviction
// needs no lock and never takes blocks that a pin or an upload has used.
//
// With a place, full packs of kept blocks are uploaded, and become cold when their local file goes.
// A failure of the place is neither damage nor absence, see ErrCannotRead. That part is a type of
// its own: see tier.go, and cold.go for the store's side of it.
//
// Not promised: a rebuilt index forgets deletions whose space was not reclaimed. Such blocks come
// back and stay until the next collection.
//
// Start reading at store.go; put.go writes, get.go reads, recover.go recovers, loss.go counts
// losses, snapshot.go numbers the blocks for a walk, sweep.go removes garbage, reclaim.go frees its
// space, and erase.go leaves none of its bytes.
package packs
