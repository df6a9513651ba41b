package disk

import "sync/atomic"

// Work counts the costly operations of a peer's stores. Any goroutine may call its methods. A nil
// Work counts nothing.
type Work struct{ reads, writes, syncs atomic.Uint64 }

// WorkDone is a snapshot of a [Work].
type WorkDone struct {
	Reads  uint64 // lookups and scans in databases
	Writes uint64 // changes of databases; a batch is one
	Syncs  uint64 // of files and directories
}

// CountRead counts a lookup or a scan in a database.
func (w *Work) CountRead() {
	if w != nil {
		w.reads.Add(1)
	}
}

// CountWrite counts a change of a database.
func (w *Work) CountWrite() {
	if w != nil {
		w.writes.Add(1)
	}
}

// CountSync counts a sync of a file or directory.
func (w *Work) CountSync() {
	if w != nil {
		w.syncs.Add(1)
	}
}

// Done returns the counts so far. w must not be nil.
func (w *Work) Done() WorkDone {
	return WorkDone{Reads: w.reads.Load(), Writes: w.writes.Load(), Syncs: w.syncs.Load()}
}
