// Package ordered reads a range of a UnixFS file, leaf by leaf. The gateway, S3 and kubo's commands
// all read files with it.
//
// A [Reader] takes nodes that are at hand one at a time, on the goroutine of its caller. From the
// first other node on, it fetches the following ones concurrently into memory.
//
// Promise: a reader requests only the leaves of its range and their ancestors, and stays within its
// [Limits]. It fails if a node's size differs from the size that the parent declares.
//
// Not promised: directories and other DAGs. Package readahead serves their readers.
//
// Start reading at reader.go. window.go reads ahead, and node.go decodes blocks.
package ordered
