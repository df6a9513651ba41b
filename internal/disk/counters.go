package disk

import "sync/atomic"

// IOCounters counts the costly operations of a peer's stores. Any goroutine may call its methods. A
// nil pointer counts nothing.
type IOCounters struct{ reads, writes, syncs atomic.Uint64 }

// IOCounts is a snapshot of a [IOCounters].
type IOCounts struct {
	Reads  uint64 // lookups and scans in databases
	Writes uint64 // changes of databases; a batch is one
	Syncs  uint64 // of files and directories
}

// CountRead counts a lookup or a scan in a database.
func (c *IOCounters) CountRead() {
	if c != nil {
		c.reads.Add(1)
	}
}

// CountWrite counts a change of a database.
func (c *IOCounters) CountWrite() {
	if c != nil {
		c.writes.Add(1)
	}
}

// CountSync counts a sync of a file or directory.
func (c *IOCounters) CountSync() {
	if c != nil {
		c.syncs.Add(1)
	}
}

// Counts returns the counts so far. w must not be nil.
func (c *IOCounters) Counts() IOCounts {
	return IOCounts{Reads: c.reads.Load(), Writes: c.writes.Load(), Syncs: c.syncs.Load()}
}
