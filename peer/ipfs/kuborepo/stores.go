package kuborepo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	badgerds "github.com/ipfs/go-ds-badger"
	flatfs "github.com/ipfs/go-ds-flatfs"
	levelds "github.com/ipfs/go-ds-leveldb"
	pebbleds "github.com/ipfs/go-ds-pebble"
	"golang.org/x/sys/unix"
)

// spec describes a store in the file datastore_spec.
type spec struct {
	Type       string `json:"Type"`
	Path       string `json:"Path"`
	Mountpoint string `json:"Mountpoint"`
	Mounts     []spec `json:"Mounts"`
}

type database interface {
	datastore.Read
	io.Closer
}

// openDatabase opens a store for reading. Its lock keeps kubo from starting.
func (r *Repo) openDatabase(s spec) (db database, err error) {
	if r.running() {
		return nil, errors.New("kubo is running; stop it with \"ipfs shutdown\", or quit IPFS Desktop")
	}
	switch dir := r.path(s.Path); s.Type {
	case "levelds":
		db, err = levelds.NewDatastore(dir, &levelds.Options{ReadOnly: true, ErrorIfMissing: true})
	case "pebbleds":
		db, err = openPebble(dir)
	case "badgerds":
		o := badgerds.DefaultOptions
		o.ReadOnly = true
		o.Truncate = false
		o.GcInterval = 0
		db, err = badgerds.NewDatastore(dir, &o)
	default:
		return nil, fmt.Errorf("the datastore %q is not supported; adopt the output of \"ipfs pin ls "+
			"--names -t recursive\" from the running node instead", s.Type)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w; if kubo has crashed, start and stop it once", s.Path, err)
	}
	return db, nil
}

func openPebble(dir string) (database, error) {
	if isOldPebble(dir) {
		return openOldPebble(dir)
	}
	return pebbleds.NewDatastore(dir,
		pebbleds.WithPebbleOpts(&pebble.Options{ReadOnly: true, FS: sharedLocks{vfs.Default}}))
}

// sharedLocks lets Pebble lock a directory that it may not write to.
type sharedLocks struct{ vfs.FS }

// Lock implements vfs.FS.
func (sharedLocks) Lock(name string) (io.Closer, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	if err := unix.FcntlFlock(file.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_RDLCK}); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func each(ctx context.Context, db database, q query.Query, f func(query.Entry) error) error {
	for entry, err := range datastore.QueryIter(ctx, db, q) {
		if err == nil {
			err = f(entry)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// flat reads a flatfs directory directly, because that library writes to any directory it opens.
type flat struct {
	dir   string
	shard flatfs.ShardFunc
}

const flatSuffix = ".data"

func openFlat(dir string) (*flat, error) {
	id, err := flatfs.ReadShardFunc(dir)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}
	return &flat{dir, id.Func()}, nil
}

func (fl *flat) file(key datastore.Key) string {
	name := key.String()[1:]
	return filepath.Join(fl.dir, fl.shard(name), name+flatSuffix)
}

func (fl *flat) each(f func(name string) error) error {
	shards, err := os.ReadDir(fl.dir)
	if err != nil {
		return err
	}
	for _, shard := range shards {
		if shard.Type().IsRegular() || shard.Name()[0] == '.' || shard.Name() == "lost+found" {
			continue
		}
		files, err := os.ReadDir(filepath.Join(fl.dir, shard.Name()))
		if err != nil {
			return err
		}
		for _, file := range files {
			if name, ok := strings.CutSuffix(file.Name(), flatSuffix); ok {
				if err := f(name); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func notFound(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENAMETOOLONG) {
		return datastore.ErrNotFound
	}
	return err
}
