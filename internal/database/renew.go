package database

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/underlay/underlay/internal/corrupt"
)

// Renew reads a whole database and moves it aside if it is damaged, so that its owner creates a new
// one. Use it only for content that can be rebuilt. The last damaged database is kept as
// DIR.damaged.
func Renew(dir string, log *slog.Logger) error {
	exists, err := Exists(dir)
	if err == nil && exists {
		err = check(dir)
	}
	if !errors.Is(err, corrupt.Err) {
		return err
	}
	log.Error("a database is damaged; creating a new one", "dir", dir, "error", err)
	away := dir + ".damaged"
	if err := os.RemoveAll(away); err != nil {
		return fmt.Errorf("make room for a damaged database: %w", err)
	}
	if err := os.Rename(dir, away); err != nil && !errors.Is(err, fs.ErrNotExist) {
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
	return errors.Join(corrupt.Of(readAll(dir, lock)), lock.Close())
}

// readAll reads every value, so that Pebble verifies all checksums.
func readAll(dir string, lock *pebble.Lock) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("read database %s: %v", dir, p)
		}
	}()
	db, err := pebble.Open(dir, &pebble.Options{
		ReadOnly: true, Lock: lock, Logger: silent{},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}},
	})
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
	return nil
}

// silent drops Pebble's log lines during the check, because its result has the same information.
type silent struct{}

func (silent) Infof(string, ...any)  {}
func (silent) Errorf(string, ...any) {}

// Fatalf is called when Pebble finds an unexpected state, which damage can cause.
func (silent) Fatalf(format string, args ...any) { panic(fmt.Errorf(format, args...)) }
