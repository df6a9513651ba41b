package blocks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/blockfiles"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// AdoptedFile has a JSON array with the directories of the adopted repositories.
const AdoptedFile = "adopted.json"

// AdoptedRepos is the read-only tier below the packs: repositories of kubo. Their blocks take none
// of the store's space, and are neither listed nor collected. Only one goroutine at a time may call
// Add and Release, or use a repository.
type AdoptedRepos struct {
	file  string
	packs *packs.Store
	log   *slog.Logger

	used     atomic.Bool // there has been a repository since the start
	lost     atomic.Bool // pinned blocks may have been lost with one
	damaged  sync.Map    // set of damaged blocks, keyed by repoBlock
	vanished sync.Map    // set of the directories that have vanished
	// unreadable is the set of blocks whose last read has failed, keyed by repoBlock. The empty hash
	// stands for all blocks of a repository that could not even be looked up.
	unreadable sync.Map

	mu    sync.RWMutex
	repos map[string]*kuborepo.Repo // by directory; nil: it could not be opened
}

// repoBlock is the copy of a block in one repository.
type repoBlock struct{ dir, hash string }

// openAdopted skips repositories that it cannot open. Other members have their pins.
func openAdopted(o Options, to *packs.Store) *AdoptedRepos {
	a := &AdoptedRepos{file: filepath.Join(o.Repo, AdoptedFile), packs: to, log: o.Logger,
		repos: make(map[string]*kuborepo.Repo)}
	var dirs []string
	raw, err := os.ReadFile(a.file)
	if errors.Is(err, fs.ErrNotExist) {
		return a
	}
	if err == nil {
		err = json.Unmarshal(raw, &dirs)
	}
	for _, dir := range dirs {
		repo, failed := kuborepo.Open(dir)
		a.repos[dir] = repo
		err = errors.Join(err, failed)
	}
	a.used.Store(len(dirs) > 0)
	missing, _ := to.Missing(nil, math.MaxInt) // the repair reports the error
	for _, b := range missing {
		_, _ = a.get(b.Hash) // records a damaged copy again after a restart
	}
	if err != nil {
		a.markLost()
		a.log.Error("an adopted repository is unreadable; adopt it again, or release it", "list", a.file,
			"error", err)
	}
	return a
}

// markLost records that a repository is gone with its blocks.
func (a *AdoptedRepos) markLost() {
	a.lost.Store(true)
	a.packs.NoteLoss()
}

// noteOnce adds a key to a set, and counts a block loss if it was new.
func (a *AdoptedRepos) noteOnce(set *sync.Map, key any) {
	if _, known := set.LoadOrStore(key, true); !known {
		a.packs.NoteLoss()
	}
}

// present reports whether a repository is in its place. Each absence is one loss.
func (a *AdoptedRepos) present(dir string) bool {
	if !kuborepo.Is(dir) {
		a.noteOnce(&a.vanished, dir)
		return false
	}
	a.vanished.Delete(dir)
	return true
}

// FindLost finds lost packs, and adopted repositories that have vanished.
func (s *Store) FindLost() error {
	s.Adopted.mu.RLock()
	repos := maps.Clone(s.Adopted.repos)
	s.Adopted.mu.RUnlock()
	for dir, repo := range repos {
		if repo != nil && !s.Adopted.present(dir) {
			s.Adopted.log.Error("an adopted repository is missing; put it back, or release it",
				"repository", dir)
		}
	}
	return s.Store.FindLost()
}

func (a *AdoptedRepos) close() (err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, repo := range a.repos {
		if repo != nil {
			err = errors.Join(err, repo.Close())
		}
	}
	clear(a.repos)
	return err
}

// Repo reports whether a directory is adopted, and returns its repository if that is open.
func (a *AdoptedRepos) Repo(dir string) (repo *kuborepo.Repo, adopted bool) {
	a.mu.RLock()
	defer a.mu.RUnlock()
	repo, adopted = a.repos[dir]
	return repo, adopted
}

// Dirs returns the directories of the adopted repositories.
func (a *AdoptedRepos) Dirs() []string {
	a.mu.RLock()
	defer a.mu.RUnlock()
	return slices.Sorted(maps.Keys(a.repos))
}

// Add serves the blocks of a repository, now and after restarts. The store takes ownership of it.
func (a *AdoptedRepos) Add(repo *kuborepo.Repo) error {
	a.used.Store(true)
	return a.change(func(repos map[string]*kuborepo.Repo) { repos[repo.Dir] = repo })
}

func (a *AdoptedRepos) change(edit func(map[string]*kuborepo.Repo)) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	next := maps.Clone(a.repos)
	edit(next)
	raw, _ := json.Marshal(slices.Sorted(maps.Keys(next))) // strings never fail
	if err := disk.WritePrivate(a.file, raw); err != nil {
		return fmt.Errorf("save the list of adopted repositories: %w", err)
	}
	a.repos = next
	return nil
}

// Release copies the blocks of a repository into packs, and then stops using it. It calls copied
// with the size of each block, and damaged for each skipped one. A second call resumes where the
// first one stopped. A repository that is gone is only forgotten.
func (a *AdoptedRepos) Release(ctx context.Context, dir string, copied func(bytes int),
	damaged func(multihash.Multihash)) error {
	repo, _ := a.Repo(dir)
	if repo == nil || !kuborepo.Is(dir) {
		defer a.markLost()
	} else if err := repo.Each(ctx, func(hash multihash.Multihash) error {
		if _, err := a.packs.Size(packs.Kept, hash); !errors.Is(err, packs.ErrNotFound) {
			return err
		}
		data, err := a.read(repo, hash)
		if errors.Is(err, datastore.ErrNotFound) {
			damaged(hash)
			return nil
		}
		if err != nil {
			return err
		}
		copied(len(data))
		return a.packs.Put(packs.Kept, packs.Block{Hash: hash, Codec: cid.Raw, Data: data})
	}); err != nil {
		return fmt.Errorf("copy the blocks of %s: %w", dir, err)
	}
	if err := a.packs.Sync(); err != nil {
		return err
	}
	err := a.change(func(repos map[string]*kuborepo.Repo) { delete(repos, dir) })
	if err != nil || repo == nil {
		return err
	}
	return repo.Close()
}

// read returns a block after checking its hash. A damaged one is recorded as missing.
func (a *AdoptedRepos) read(repo *kuborepo.Repo, hash multihash.Multihash) ([]byte, error) {
	data, err := repo.Get(hash)
	if err == nil {
		a.unreadable.Delete(repoBlock{repo.Dir, string(hash)})
	}
	if err != nil || blockfiles.Check(hash, data) == nil {
		return data, err
	}
	a.damaged.Store(repoBlock{repo.Dir, string(hash)}, true)
	a.packs.NoteLoss()
	a.log.Warn("an adopted block is damaged", "repository", repo.Dir, "block", hash.B58String())
	if err := a.packs.MarkMissing(cid.Raw, hash); err != nil {
		return nil, err
	}
	return nil, datastore.ErrNotFound
}

func (a *AdoptedRepos) get(hash multihash.Multihash) ([]byte, error) {
	return readFromAny(a, hash, a.read)
}

func (a *AdoptedRepos) size(hash multihash.Multihash) (int, error) {
	return readFromAny(a, hash, func(repo *kuborepo.Repo, hash multihash.Multihash) (int, error) {
		if _, failed := a.unreadable.Load(repoBlock{repo.Dir, string(hash)}); failed {
			data, err := a.read(repo, hash)
			return len(data), err
		}
		return repo.Size(hash)
	})
}

// readFromAny asks one repository after the other. An unreadable block counts as absent, so that
// another member can send it.
func readFromAny[T any](a *AdoptedRepos, hash multihash.Multihash,
	read func(*kuborepo.Repo, multihash.Multihash) (T, error)) (none T, _ error) {
	a.mu.RLock()
	defer a.mu.RUnlock()
	for dir, repo := range a.repos {
		if _, bad := a.damaged.Load(repoBlock{dir, string(hash)}); bad || repo == nil {
			continue
		}
		if _, away := a.vanished.Load(dir); away && !a.present(dir) {
			// its open files may still be readable
			continue
		}
		v, err := read(repo, hash)
		if err == nil {
			return v, nil
		}
		if !errors.Is(err, datastore.ErrNotFound) {
			a.log.Warn("cannot read an adopted block", "repository", dir, "error", err)
			failed := repoBlock{dir: dir}
			if _, err := repo.Size(hash); err == nil { // otherwise each new block would be a loss
				failed.hash = string(hash)
			}
			a.noteOnce(&a.unreadable, failed)
		}
	}
	return none, datastore.ErrNotFound
}

// refuseDelete returns an error for a block that only an adopted repository has.
func (a *AdoptedRepos) refuseDelete(hash multihash.Multihash) error {
	if _, err := a.size(hash); err != nil {
		return nil
	}
	if _, err := a.packs.Size(packs.Cached, hash); err == nil {
		return nil
	}
	return errors.New("the block is in an adopted repository; release that, or deny the content")
}

// Stored is like packs.Store.Stored, but also trusts adopted blocks until they are read.
func (s *Store) Stored(hash multihash.Multihash) (int, error) {
	if size, err := s.Store.Stored(hash); err == nil || !s.Adopted.used.Load() {
		return size, err
	}
	return s.Adopted.size(hash)
}

// Untrusted reports whether blocks may have been lost without a record, until MarkTrusted is
// called.
func (s *Store) Untrusted() (bool, error) {
	doubtful, err := s.Store.Untrusted()
	if err != nil {
		return false, err
	}
	return doubtful || s.Adopted.lost.Load(), nil
}

// MarkTrusted notes that all lost blocks are recorded as missing.
func (s *Store) MarkTrusted() error {
	s.Adopted.lost.Store(false)
	return s.Store.MarkTrusted()
}
