// Package kuborepo reads a repository of kubo, of versions 12 to 18.
//
// Promise: it changes no file, so kubo can use the repository afterwards. Not promised: that a
// block matches its hash.
//
// Start reading at repo.go, which has the blocks. state.go has pins, keys, names and files.
package kuborepo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sys/unix"
)

// The supported versions. They differ only in their settings; earlier ones key blocks by CID.
const oldest, newest = 12, 18

// Repo is an open repository. Any goroutine may use it.
type Repo struct {
	Dir      string
	Identity kuboconfig.Identity

	root   spec          // the store of everything but blocks
	flat   *flat         // the blocks, if they are files
	db     database      // otherwise
	prefix datastore.Key // key prefix of the blocks in db
}

// Is reports whether a directory looks like a repository.
func Is(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "datastore_spec"))
	return err == nil
}

// Open opens the blocks of a repository. Kubo may run meanwhile only if they are in flatfs.
func Open(dir string) (*Repo, error) {
	r := &Repo{Dir: dir}
	if err := r.open(); err != nil {
		return nil, fmt.Errorf("open the kubo repository %s: %w", dir, err)
	}
	return r, nil
}

func (r *Repo) open() error {
	raw, err := os.ReadFile(r.path("version"))
	if err != nil {
		return err
	}
	version := strings.TrimSpace(string(raw))
	if n, _ := strconv.Atoi(version); n < oldest || n > newest {
		return fmt.Errorf("its version is %.8q, and not %d to %d; migrate it with kubo", version,
			oldest, newest)
	}
	var all spec
	conf := struct {
		Identity *kuboconfig.Identity `json:"Identity"`
	}{&r.Identity}
	if err := r.read("datastore_spec", &all); err != nil {
		return err
	}
	if err := r.read("config", &conf); err != nil {
		return err
	}
	blocks := all
	r.root = all
	r.prefix = blockstore.BlockPrefix
	for _, m := range all.Mounts {
		switch m.Mountpoint {
		case "/":
			r.root = m
		case "/blocks":
			blocks = m
			r.prefix = datastore.NewKey("/")
		default:
			return fmt.Errorf("a datastore at %s is not supported", m.Mountpoint)
		}
	}
	if r.prefix == blockstore.BlockPrefix {
		blocks = r.root
	}
	if blocks.Type == "flatfs" {
		r.flat, err = openFlat(r.path(blocks.Path))
	} else {
		r.db, err = r.openDatabase(blocks)
	}
	return err
}

func (r *Repo) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(r.Dir, name)
}

func (r *Repo) read(name string, into any) error {
	raw, err := os.ReadFile(r.path(name))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
}

// Private reports whether the node belongs to a private network.
func (r *Repo) Private() bool {
	_, err := os.Stat(r.path("swarm.key"))
	return err == nil
}

// Denylists returns the repository's folder of denylists, or "" if that has no list.
func (r *Repo) Denylists() (found string, _ error) {
	dir := r.path("denylists")
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".deny" { // kubo reads the folders below it too
			found = dir
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return found, err
}

// running reports whether another process holds kubo's lock.
func (r *Repo) running() bool {
	file, err := os.Open(r.path("repo.lock"))
	if err != nil {
		return false
	}
	defer file.Close()
	lock := unix.Flock_t{Type: unix.F_RDLCK}
	return unix.FcntlFlock(file.Fd(), unix.F_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}

// Close closes the repository. No other call may be running.
func (r *Repo) Close() error {
	if r.flat != nil {
		return nil
	}
	return r.db.Close()
}

// Get returns a block, or datastore.ErrNotFound.
func (r *Repo) Get(hash multihash.Multihash) ([]byte, error) {
	key := dshelp.MultihashToDsKey(hash)
	if r.flat != nil {
		data, err := os.ReadFile(r.flat.file(key))
		return data, notFound(err)
	}
	return r.db.Get(context.Background(), r.prefix.Child(key))
}

// Size returns the size of a block, or datastore.ErrNotFound.
func (r *Repo) Size(hash multihash.Multihash) (int, error) {
	key := dshelp.MultihashToDsKey(hash)
	if r.flat == nil {
		return r.db.GetSize(context.Background(), r.prefix.Child(key))
	}
	info, err := os.Stat(r.flat.file(key))
	if err != nil {
		return -1, notFound(err)
	}
	return int(info.Size()), nil
}

// Each calls f for every block until f fails.
func (r *Repo) Each(ctx context.Context, f func(multihash.Multihash) error) error {
	named := func(name string) error {
		hash, err := dshelp.DsKeyToMultihash(datastore.NewKey(name))
		if err != nil || ctx.Err() != nil { // kubo ignores such names too
			return ctx.Err()
		}
		return f(hash)
	}
	if r.flat != nil {
		return r.flat.each(named)
	}
	return each(ctx, r.db, query.Query{Prefix: r.prefix.String(), KeysOnly: true},
		func(e query.Entry) error { return named(datastore.RawKey(e.Key).BaseNamespace()) })
}
