package backups

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/syncs"
)

// sourcePrefix begins the names of the directories with the catalogs of sources.
const sourcePrefix = "restore-"

// fallbackSource has a source reader for each source in the applied state. It implements
// exchange.FallbackSource.
type fallbackSource struct {
	b      *Backups
	ctx    context.Context // the parent of the readers' contexts
	cancel context.CancelFunc
	gate   syncs.Gate

	mu       sync.Mutex
	revision uint64          // the revision of the source list
	readers  []*sourceReader // the slice is replaced, and never changed in place
}

func newFallbackSource(b *Backups) *fallbackSource {
	ctx, cancel := context.WithCancel(authz.AsOperator(context.Background()))
	return &fallbackSource{b: b, ctx: ctx, cancel: cancel}
}

func (f *fallbackSource) close() error {
	f.cancel()
	f.gate.Close()
	return nil
}

// current returns a source reader for each source. It rereads the applied state on every call.
// Otherwise it could miss a new source, and a file tree restored from that source would count as
// lost.
func (f *fallbackSource) current() ([]*sourceReader, error) {
	ctx := consensus.WithStale(f.ctx)
	value, err := f.b.state.Value(ctx, f.b.sources.Prefix+sourcesID)
	if err != nil && !errors.Is(err, state.ErrNotFound) {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if value.Revision == f.revision {
		return f.readers, nil
	}
	now, err := f.b.sources.Get(ctx, sourcesID)
	if err != nil {
		return nil, err
	}
	var next []*sourceReader
	for _, s := range now.Value.All {
		one := readerByID(f.readers, s.ID)
		if one == nil {
			one = newSourceReader(f.ctx, f.b, s)
			f.gate.Go(one.serve)
		}
		one.setLocation(s.Where)
		if s.Committed {
			one.commit()
		}
		next = append(next, one)
	}
	for _, old := range f.readers {
		if !slices.Contains(next, old) {
			old.cancel()
		}
	}
	f.revision, f.readers = now.Revision, next
	return next, nil
}

func readerByID(all []*sourceReader, id string) *sourceReader {
	if i := slices.IndexFunc(all, func(s *sourceReader) bool { return s.ID == id }); i >= 0 {
		return all[i]
	}
	return nil
}

// follow opens a source reader for each new source, and closes those of ended sources.
func (f *fallbackSource) follow(context.Context) error {
	_, err := f.current()
	return err
}

// removeCatalogs removes the catalogs of the sources that were open when the peer stopped. Each
// source reader rebuilds its catalog.
func (b *Backups) removeCatalogs() error {
	dirs, err := os.ReadDir(b.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, dir := range dirs {
		if strings.HasPrefix(dir.Name(), sourcePrefix) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(b.dir, dir.Name())))
		}
	}
	return err
}

// Get implements exchange.FallbackSource.
func (f *fallbackSource) Get(ctx context.Context, c cid.Cid) ([]byte, error) {
	all, failure := f.current()
	for _, s := range all {
		data, err := s.get(ctx, c)
		if data != nil {
			return data, nil
		}
		failure = errors.Join(failure, err)
	}
	return nil, failure
}

// await returns when this peer serves a source, and reports the problems of its snapshot.
func (f *fallbackSource) await(ctx context.Context, id string,
	report func(repository.Problem)) error {
	if err := f.b.state.Barrier(ctx); err != nil {
		return err
	}
	all, err := f.current()
	s := readerByID(all, id)
	if err != nil || s == nil {
		return err
	}
	select {
	case <-s.openTried:
	case <-ctx.Done():
		return ctx.Err()
	}
	seen := s.view()
	for _, p := range seen.problems {
		report(p)
	}
	if seen.reader != nil || errors.Is(seen.failure, folder.ErrArchived) {
		// Unreadable or archived packs are no failure: holders retry their reads, and the source's status
		// shows the error.
		return nil
	}
	return seen.failure
}
