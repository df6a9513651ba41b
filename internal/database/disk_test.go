package database

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A full disk costs a database neither its process nor a change, and a crash leaves it whole.
func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &volume{FS: vfs.NewCrashableMem()}
		db := open(t, below)
		write(t, db, 0, 2000)
		below.full.Store(true)
		write(t, db, 2000, 6000)
		if err := db.Flush(); err != nil {
			t.Error(err)
		}
		if err := db.Compact(t.Context(), []byte("0"), []byte("z"), false); !isUnwritable(err) {
			t.Errorf("compact on a full disk: %v", err)
		}
		holds(t, db, 6000)

		crashed := open(t, &volume{FS: below.clone()})
		if n := count(t, crashed); n < 2000 {
			t.Errorf("after a crash %d changes are left, and 2000 were synced in time", n)
		}
		if err := crashed.Close(); err != nil {
			t.Error(err)
		}

		below.full.Store(false)
		time.Sleep(2 * retryEvery)
		write(t, db, 6000, 6001)
		saved := open(t, &volume{FS: below.clone()})
		holds(t, saved, 6001)
		if err := errors.Join(saved.Close(), db.Close()); err != nil {
			t.Error(err)
		}
	})
}

// After a crash, opening a database writes a table of what is only in its log.
func TestOpenOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := &volume{FS: vfs.NewCrashableMem()}
		db := open(t, first)
		write(t, db, 0, 2000)
		below := &volume{FS: first.clone()}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		below.full.Store(true)
		for range 2 {
			db = open(t, below)
			holds(t, db, 2000)
			if err := db.Close(); err != nil {
				t.Error(err)
			}
		}
		db = open(t, below)
		below.full.Store(false)
		time.Sleep(2 * retryEvery)
		write(t, db, 2000, 2001)
		if err := db.Close(); err != nil {
			t.Error(err)
		}
		db = open(t, &volume{FS: below.clone()})
		holds(t, db, 2001)
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
}

// volume is a disk in memory that can be full.
type volume struct {
	vfs.FS
	full atomic.Bool
}

func (v *volume) clone() vfs.FS {
	return v.FS.(*vfs.MemFS).CrashClone(vfs.CrashCloneCfg{})
}

func (v *volume) free() error {
	if v.full.Load() {
		return syscall.ENOSPC
	}
	return nil
}

func (v *volume) Create(name string, use vfs.DiskWriteCategory) (vfs.File, error) {
	if err := v.free(); err != nil {
		return nil, err
	}
	f, err := v.FS.Create(name, use)
	return &volumeFile{f, v}, err
}

func (v *volume) ReuseForWrite(from, to string, use vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := v.FS.ReuseForWrite(from, to, use)
	return &volumeFile{f, v}, err
}

type volumeFile struct {
	vfs.File
	on *volume
}

// Write stores half of the data that does not fit, as a disk may do.
func (f *volumeFile) Write(b []byte) (int, error) {
	if err := f.on.free(); err != nil && len(b) > 1 {
		n, _ := f.File.Write(b[:len(b)/2])
		return n, err
	} else if err != nil {
		return 0, err
	}
	return f.File.Write(b)
}

func open(t *testing.T, on vfs.FS) *pebble.DB {
	t.Helper()
	o := &pebble.Options{FS: on, MemTableSize: 256 << 10,
		FormatMajorVersion: pebble.FormatTableFormatV6}
	Guard(o, "test", slog.New(slog.NewTextHandler(t.Output(), nil)), nil, nil)
	db, err := pebble.Open("data", o)
	if err != nil {
		t.Fatal(err)
	}
	return db
}

func write(t *testing.T, db *pebble.DB, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		if err := db.Set(fmt.Appendf(nil, "%06d", i), make([]byte, 100), pebble.Sync); err != nil {
			t.Fatal(err)
		}
	}
}

func count(t *testing.T, db *pebble.DB) (n int) {
	t.Helper()
	it, err := db.NewIter(nil)
	if err != nil {
		t.Fatal(err)
	}
	for ok := it.First(); ok && string(it.Key()) == fmt.Sprintf("%06d", n); ok = it.Next() {
		n++
	}
	if err := it.Close(); err != nil {
		t.Fatal(err)
	}
	return n
}

func holds(t *testing.T, db *pebble.DB, want int) {
	t.Helper()
	if n := count(t, db); n != want {
		t.Errorf("%d changes, want %d", n, want)
	}
}
