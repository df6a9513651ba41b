// Package repository is the format of a destination for backups, and the work on it. A snapshot is
// a consistent copy of the replicated state, and the blocks below its roots. Snapshots share packs
// of blocks. feature/backups/DESIGN.md describes the files.
//
// Promise: a file is written once, after all files that it refers to. A snapshot is therefore
// visible only when it is whole, and any work may be killed and repeated. A block is returned only
// if it matches its CID, and a change to a snapshot shows unless its author has the secret. A prune
// removes no pack that a kept snapshot needs. Memory does not grow with the number of blocks, or
// with the size of a file.
//
// Not promised: that two writers can work at once. The caller ensures that, see [JobHooks].
//
// Start reading at save.go, and at assess.go, which evaluates snapshots. catalog.go is the local
// index of the packs' lists, which has all links, so that walks read no content. prune.go removes,
// check.go verifies, and reader.go serves blocks.
package repository
