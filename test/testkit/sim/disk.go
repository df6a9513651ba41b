package sim

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// Disk holds a peer's data: files, a raft log and snapshots. Changes of log and snapshots are
// durable when their calls return, files when they are synced.
type Disk struct {
	files *vfs.MemFS

	mu sync.Mutex // never held while waiting
	logImage
	snapshots []*snapshot // newest first
	made      int
	delay     time.Duration
	stuck     chan struct{} // unless nil, writes wait until it closes
	full      bool          // the log takes no entries
}

// logImage is the content of a raft log.
type logImage struct {
	entries     map[uint64]*raft.Log
	first, last uint64 // 0 when there are none
	numbers     map[string]uint64
	values      map[string][]byte
}

func (l logImage) clone() logImage {
	l.entries, l.numbers, l.values = maps.Clone(l.entries), maps.Clone(l.numbers), maps.Clone(l.values)
	return l
}

// NewDisk returns an empty disk with some directories that survive every crash.
func NewDisk(dirs ...string) (*Disk, error) {
	d := &Disk{files: vfs.NewCrashableMem(), logImage: logImage{
		entries: make(map[uint64]*raft.Log), numbers: make(map[string]uint64),
		values: make(map[string][]byte),
	}}
	for _, dir := range dirs {
		if err := d.files.MkdirAll(dir, 0o700); err != nil {
			return nil, fmt.Errorf("create %s: %w", dir, err)
		}
		for at := dir; ; at = d.files.PathDir(at) {
			if err := syncDir(d.files, at); err != nil {
				return nil, fmt.Errorf("sync %s: %w", at, err)
			}
			if at == d.files.PathDir(at) {
				break
			}
		}
	}
	return d, nil
}

func syncDir(fs vfs.FS, dir string) error {
	f, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Files returns the disk's files.
func (d *Disk) Files() vfs.FS { return d.files }

// SetDelay sets the duration of each write of the log.
func (d *Disk) SetDelay(delay time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.delay = delay
}

// SetFull sets whether the log refuses new entries for lack of space.
func (d *Disk) SetFull(full bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.full = full
}

// Hang stops all writes of the log until Thaw or Crash. Reads continue.
func (d *Disk) Hang() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stuck == nil {
		d.stuck = make(chan struct{})
	}
}

// Thaw resumes the blocked log writes.
func (d *Disk) Thaw() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stuck != nil {
		close(d.stuck)
		d.stuck = nil
	}
}

// Crash returns the disk as a power cut would leave it now. A random share of the unsynced data, in
// percent, is kept. The dying process keeps the old disk, whose writes are lost.
//
// Crash draws exactly one number from rng, so later draws do not depend on the files.
func (d *Disk) Crash(rng *rand.Rand, percent int) *Disk {
	rng = rand.New(rand.NewPCG(rng.Uint64(), 0))
	defer d.Thaw() // the dying process must end
	// The log is locked meanwhile, so the state cannot run ahead of it.
	d.mu.Lock()
	defer d.mu.Unlock()
	return &Disk{
		files:    d.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng}),
		logImage: d.logImage.clone(), snapshots: slices.Clone(d.snapshots), made: d.made, delay: d.delay,
	}
}

// DropLastEntries drops the last entries of the log, like a disk that acknowledges writes without
// making them. It proves that a test notices such a disk.
func (d *Disk) DropLastEntries(entries uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for range entries {
		if d.last == 0 || d.last == d.first {
			return
		}
		delete(d.entries, d.last)
		d.last--
	}
}

// Entries returns the log's entries in order.
func (d *Disk) Entries() []*raft.Log {
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []*raft.Log
	for i := d.first; i <= d.last && i > 0; i++ {
		all = append(all, d.entries[i])
	}
	return all
}

// End returns index and term of the log's last entry, or those of the snapshot if it is newer.
func (d *Disk) End() (end raft.Log) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.snapshots) > 0 {
		end.Index, end.Term = d.snapshots[0].meta.Index, d.snapshots[0].meta.Term
	}
	if e := d.entries[d.last]; e != nil && e.Index >= end.Index {
		end.Index, end.Term = e.Index, e.Term
	}
	return end
}
