// Package blocks is the datastore of a node's blocks. It puts package packs behind kubo's interface
// and limits its space. Blocks of earlier formats stay readable, and migrate into packs in the
// background.
//
// Promise: the store keeps the promises of package packs, and never exceeds its limits. When space
// is needed it removes cached blocks, oldest first. A block is cached if it has only been used with
// CacheOnly contexts.
//
// Start reading at store.go. callers.go has the kinds of caller, space.go the limits on space,
// limit.go the one on a block, and adopted.go the repositories of kubo. Package blockfiles reads
// the earlier formats.
package blocks
