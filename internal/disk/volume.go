package disk

import (
	"errors"
	"io"
	"io/fs"
	"sync/atomic"
	"syscall"
)

// Volume observes the I/O of the stores in one directory, for a [Watch]. Any goroutine may call its
// methods, which take no lock and read no clock. A nil Volume observes nothing.
type Volume struct {
	reads, writes, syncs atomic.Uint64

	// A new operation joins running[current]. The Watch switches current whenever the other group is
	// empty, so the operations in that group are older than the latest switch.
	running [2]atomic.Int64
	current atomic.Uint32

	refusal atomic.Pointer[error] // of a write since the Watch's last check
	gone    atomic.Bool
	unsaved atomic.Bool
}

// Operation is a running call to a disk.
type Operation struct{ group *atomic.Int64 }

// Begin notes the start of a call to the disk. The call must not wait for anything else, such as
// the network or free space. The caller must call End.
func (v *Volume) Begin() Operation {
	if v == nil {
		return Operation{}
	}
	group := &v.running[v.current.Load()]
	group.Add(1)
	return Operation{group}
}

// End notes that the call has returned.
func (op Operation) End() {
	if op.group != nil {
		op.group.Add(-1)
	}
}

// Write runs change as an operation, and notes if the disk refuses it.
func (v *Volume) Write(change func() error) error {
	defer v.Begin().End()
	err := change()
	if v != nil && isRefusal(err) {
		v.refusal.Store(new(err))
	}
	return err
}

// Append is Write for one write to a file.
func (v *Volume) Append(file io.Writer, b []byte) (n int, err error) {
	err = v.Write(func() error {
		n, err = file.Write(b)
		return err
	})
	return n, err
}

// ReadAt runs one read of a file as an operation.
func (v *Volume) ReadAt(file io.ReaderAt, b []byte, at int64) (int, error) {
	defer v.Begin().End()
	return file.ReadAt(b, at)
}

// Sync is Write for the sync of a file or directory, which it also counts.
func (v *Volume) Sync(sync func() error) error {
	v.CountSync()
	return v.Write(sync)
}

// SetGone records whether the store's files have all vanished.
func (v *Volume) SetGone(gone bool) {
	if v != nil {
		v.gone.Store(gone)
	}
}

// NoteUnsaved records that a store was closed without saving all its changes.
func (v *Volume) NoteUnsaved() {
	if v != nil {
		v.unsaved.Store(true)
	}
}

// Unsaved reports whether NoteUnsaved was called. The files of the volume are then older than the
// last state in memory, so no record of a clean stop may rest on them.
func (v *Volume) Unsaved() bool { return v != nil && v.unsaved.Load() }

// IsReadOnly reports whether a change has failed because a file or its volume is read-only.
func IsReadOnly(err error) bool {
	return errors.Is(err, syscall.EROFS) || errors.Is(err, fs.ErrPermission)
}

func isRefusal(err error) bool { return IsReadOnly(err) || errors.Is(err, syscall.EIO) }

// CountRead counts a lookup or a scan in a database.
func (v *Volume) CountRead() {
	if v != nil {
		v.reads.Add(1)
	}
}

// CountWrite counts a change of a database.
func (v *Volume) CountWrite() {
	if v != nil {
		v.writes.Add(1)
	}
}

// CountSync counts a sync that does not go through Sync.
func (v *Volume) CountSync() {
	if v != nil {
		v.syncs.Add(1)
	}
}

// IOCounts has the numbers of costly operations.
type IOCounts struct {
	Reads  uint64 // lookups and scans in databases
	Writes uint64 // changes of databases; a batch is one
	Syncs  uint64 // of files and directories
}
