package database

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/underlay/underlay/internal/disk"
)

// DiscardIfDamaged reads a whole database and moves it aside if it is damaged, so that its owner
// creates a new one. Use it only for content that can be rebuilt. The last damaged database is kept
// as DIR.damaged.
func DiscardIfDamaged(dir string, log *slog.Logger) error {
	exists, err := Exists(dir)
	if err == nil && exists {
		err = check(dir)
	}
	if !errors.Is(err, disk.ErrCorrupt) {
		return err
	}
	log.Error("a database is damaged; creating a new one", "dir", dir, "error", err)
	damaged := dir + ".damaged"
	if err := os.RemoveAll(damaged); err != nil {
		return fmt.Errorf("make room for a damaged database: %w", err)
	}
	if err := os.Rename(dir, damaged); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("move a damaged database away: %w", err)
	}
	return nil
}

// check reads a database that no process has open.
func check(dir string) error {
	lock, err := pebble.LockDirectory(dir, vfs.Default)
	if err != nil {
		return fmt.Errorf("lock database %s: %w", dir, err)
	}
	return errors.Join(disk.CorruptionOf(readAll(dir, lock)), lock.Close())
}

// readAll reads every value and every filter, so that Pebble verifies all checksums.
func readAll(dir string, lock *pebble.Lock) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("read database %s: %v", dir, p)
		}
	}()
	filter := bloom.FilterPolicy(10) // any size reads the filters of all sizes
	options := &pebble.Options{
		ReadOnly: true, Lock: lock, Logger: silentLogger{},
		Filters:       map[string]pebble.FilterPolicy{filter.Name(): filter},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}},
	}
	options.EnsureDefaults()
	db, err := pebble.Open(dir, options)
	if err != nil {
		return fmt.Errorf("open database %s: %w", dir, err)
	}
	defer db.Close()
	all, err := db.NewIter(nil)
	if err != nil {
		return fmt.Errorf("read database %s: %w", dir, err)
	}
	for ok := all.First(); ok; ok = all.Next() {
		if _, err = all.ValueAndErr(); err != nil {
			break
		}
	}
	if err = errors.Join(err, all.Error(), all.Close()); err != nil {
		return fmt.Errorf("read database %s: %w", dir, err)
	}
	levels, err := db.SSTables()
	if err != nil {
		return fmt.Errorf("list the tables of database %s: %w", dir, err)
	}
	for _, table := range slices.Concat(levels...) {
		file := filepath.Join(dir, table.BackingSSTNum.String()+".sst")
		if err := readFilter(file, table.Smallest.UserKey, options.MakeReaderOptions()); err != nil {
			return fmt.Errorf("read the filter of %s: %w", file, err)
		}
	}
	return nil
}

// readFilter looks a key up in one table. Unlike a scan, that reads the table's filter.
func readFilter(file string, key []byte, o sstable.ReaderOptions) error {
	f, err := vfs.Default.Open(file)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	table, err := sstable.NewReader(context.Background(), readable, o)
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	defer table.Close()
	keys, err := table.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return err
	}
	keys.SeekPrefixGE(key, key, 0)
	return errors.Join(keys.Error(), keys.Close())
}

// silentLogger drops Pebble's log lines during the check, because its result has the same
// information.
type silentLogger struct{}

func (silentLogger) Infof(string, ...any)  {}
func (silentLogger) Errorf(string, ...any) {}

// Fatalf is called when Pebble finds an unexpected state, which damage can cause.
func (silentLogger) Fatalf(format string, args ...any) { panic(fmt.Errorf(format, args...)) }
