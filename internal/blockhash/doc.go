// Package blockhash hashes many blocks at once. SHA-256 is serial within one block, but AVX-512 can
// hash a different block in each of its 16 lanes. That takes about a seventh of the time of plain
// code, and half the time of Intel's SHA instructions.
//
// Promise: the results equal those of the standard library. This package itself uses that for few
// blocks, without AVX-512, and with the SHA instructions of other makers. GODEBUG=cpu.sha=off and
// GODEBUG=cpu.avx512f=off hide those features. The package starts no goroutine.
//
// Start reading at [Sums]. group.go lets concurrent workers share the lanes.
package blockhash
