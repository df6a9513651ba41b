// Package blockfiles reads blocks stored in format 1, and migrates them into packs.
//
// Large blocks are in a few long files, small ones in Pebble, which also knows where the large ones
// are. Builds before 0.1 stored blocks in flatfs.
//
// Promise: a block that cannot be read counts as absent. Files without their index are left
// alone.
//
// Start reading at [Migrate]. store.go reads the blocks, and index.go has their format.
package blockfiles

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	flatfs "github.com/ipfs/go-ds-flatfs"

	"github.com/underlay/underlay/internal/syncs"
)

// Names in the node's repository.
const (
	flatDir  = "blocks"
	FileDir  = "underlay-blocks"
	indexDir = "underlay-blocks/index"
)

var errClosed = errors.New("the store of earlier blocks is closed")

// store holds the blocks of release 0.1. Its methods may be called from any goroutine.
type store struct {
	dir  string
	flat *flatfs.Datastore
	db   *pebble.DB

	users   syncs.Gate
	closing sync.Once
}

// open opens the blocks of the repository in dir.
func open(dir string) (*store, error) {
	flat, err := flatfs.CreateOrOpen(filepath.Join(dir, flatDir), flatfs.IPFS_DEF_SHARD, false)
	if err != nil {
		return nil, fmt.Errorf("open flatfs: %w", err)
	}
	db, err := openIndex(dir)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open index: %w", err), flat.Close())
	}
	return &store{dir: dir, flat: flat, db: db}, nil
}

// Close waits for the store's users. It may be called twice.
func (s *store) Close() (err error) {
	s.users.Close()
	s.closing.Do(func() { err = errors.Join(s.db.Close(), s.flat.Close()) })
	return err
}

// use returns errClosed, or calls f while the store stays open.
func (s *store) use(f func() error) error {
	if !s.users.Enter() {
		return errClosed
	}
	defer s.users.Leave()
	return f()
}

// Get returns a block, or datastore.ErrNotFound. Its content may be damaged.
func (s *store) Get(ctx context.Context, key datastore.Key) (value []byte, err error) {
	err = s.use(func() error {
		e, err := s.find(key)
		if errors.Is(err, datastore.ErrNotFound) {
			value, err = s.flat.Get(ctx, key)
			return err
		}
		if err == nil {
			value, err = s.read(e)
		}
		return err
	})
	return value, err
}

// GetSize returns the size of a block, or datastore.ErrNotFound.
func (s *store) GetSize(ctx context.Context, key datastore.Key) (size int, err error) {
	err = s.use(func() error {
		e, err := s.find(key)
		if errors.Is(err, datastore.ErrNotFound) {
			size, err = s.flat.GetSize(ctx, key)
			return err
		}
		size = e.size()
		return err
	})
	return size, err
}

// read returns the content of an entry.
func (s *store) read(e entry) ([]byte, error) {
	if e.at.length == 0 {
		return e.content, nil
	}
	f, err := os.Open(s.path(e.at.file))
	if err == nil {
		defer f.Close()
		value := make([]byte, e.at.length)
		if _, err = f.ReadAt(value, e.at.offset); err == nil {
			return value, nil
		}
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) || errors.Is(err, syscall.EIO) {
		return nil, datastore.ErrNotFound
	}
	return nil, err
}

func (s *store) path(file uint32) string {
	return filepath.Join(s.dir, FileDir, fmt.Sprintf("%08d%s", file, fileSuffix))
}

// Delete removes a block, if it is here, and frees its space. After a power cut it may reappear
// without its content.
func (s *store) Delete(ctx context.Context, key datastore.Key) error {
	return s.use(func() error {
		e, err := s.find(key)
		if errors.Is(err, datastore.ErrNotFound) {
			return s.flat.Delete(ctx, key)
		}
		if err == nil {
			err = s.db.Delete(blockKey(key), pebble.NoSync)
		}
		if err != nil || e.at.length == 0 {
			return err
		}
		f, err := os.OpenFile(s.path(e.at.file), os.O_WRONLY, 0)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		defer f.Close()
		_ = punchHole(f, e.at.offset, int64(e.at.length)) // on failure, freed with the file
		return nil
	})
}

// Each calls f for the blocks that exist at its start, with their sizes. f may remove them.
func (s *store) Each(ctx context.Context, f func(key datastore.Key, size int) error) error {
	return s.use(func() error {
		if err := s.eachEntry(f); err != nil {
			return err
		}
		results, err := s.flat.Query(ctx, query.Query{KeysOnly: true, ReturnsSizes: true})
		if err != nil {
			return err
		}
		defer results.Close()
		for {
			r, more := results.NextSync()
			if !more {
				return ctx.Err()
			}
			if r.Error == nil {
				r.Error = f(datastore.RawKey(r.Key), r.Size)
			}
			if r.Error != nil {
				return r.Error
			}
		}
	})
}

// DiskUsage returns how many bytes the blocks take on the disk.
func (s *store) DiskUsage(ctx context.Context) (usage uint64, err error) {
	err = s.use(func() error {
		usage, err = s.flat.DiskUsage(ctx)
		if err != nil {
			return err
		}
		usage += s.db.Metrics().DiskSpaceUsage()
		files, err := os.ReadDir(filepath.Join(s.dir, FileDir))
		for _, f := range files {
			info, err := f.Info()
			if err != nil {
				return err
			}
			if info.Mode().IsRegular() {
				usage += uint64(info.Sys().(*syscall.Stat_t).Blocks) * 512 // without holes
			}
		}
		return err
	})
	return usage, err
}

// movedSuffix marks an emptied directory that is being removed.
const movedSuffix = ".moved"

// dirs returns a store's directories in a repository. The one with the index comes last, because
// block files left without an index would be an error.
func dirs(repo string) []string {
	return []string{filepath.Join(repo, flatDir), filepath.Join(repo, FileDir)}
}

// Exists reports whether a repository has blocks in this format.
func Exists(repo string) (bool, error) {
	for _, dir := range dirs(repo) {
		if err := os.RemoveAll(dir + movedSuffix); err != nil {
			return false, err
		}
		_, err := os.Lstat(dir)
		if !errors.Is(err, fs.ErrNotExist) {
			return err == nil, err
		}
	}
	return false, nil
}

// Remove closes an empty store and removes its files. It first renames each directory, because the
// next start would refuse one with missing files.
func (s *store) Remove() error {
	err := s.Close()
	for _, dir := range dirs(s.dir) {
		if err == nil {
			err = os.Rename(dir, dir+movedSuffix)
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		err = errors.Join(err, os.RemoveAll(dir+movedSuffix))
	}
	return err
}
