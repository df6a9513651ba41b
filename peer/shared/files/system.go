package files

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/shared/files/sparse"
)

// fileSystem is one file system: the shared one, or a tenant's. Systems change independently.
type fileSystem struct {
	*Files
	id string // ID of its record; empty for the shared system

	opLock chan struct{} // has a token while an operation runs

	mu     sync.Mutex
	writer *writer // this peer's changes; nil if there are none or they are obsolete

	latest atomic.Pointer[sparse.Change] // of the latest operation; see newBlocks

	lastRead atomic.Pointer[treeAt] // see treeForReaders

	viewMu    sync.Mutex
	idleViews map[bool][]*view // for partial and for full reads
	readRoot  cid.Cid          // the tree of the latest read of paths
	reads     int              // of paths in that tree

	held      *heldTree
	gcWaiting atomic.Bool // a collection waits for this peer to catch up
}

// idOf returns the ID of an account's own system. The operator's is the shared one.
func idOf(account string) string {
	if account == "" {
		return ""
	}
	return "/" + hex.EncodeToString([]byte(account))
}

// systemOf returns the system that the owner of ctx uses.
func (f *Files) systemOf(ctx context.Context) (*fileSystem, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, fmt.Errorf("open the files: %w", err)
	}
	return f.system(idOf(authz.OwnerOf(ctx).FilesAccount())), nil
}

func (f *Files) system(id string) *fileSystem {
	f.systemsMu.Lock()
	defer f.systemsMu.Unlock()
	if f.systems[id] == nil {
		f.systems[id] = &fileSystem{Files: f, id: id, opLock: make(chan struct{}, 1),
			idleViews: make(map[bool][]*view),
			held:      newHeldTree(f.opts.Node.Repo.Datastore(), id)}
	}
	return f.systems[id]
}

func (f *Files) openSystems() []*fileSystem {
	f.systemsMu.Lock()
	defer f.systemsMu.Unlock()
	return slices.Collect(maps.Values(f.systems))
}

// eachSystem calls do with every system that is committed or known here, and its applied tree. It
// continues after a failure.
func (f *Files) eachSystem(do func(*fileSystem, tree) error) error {
	var faults error
	stored, err := f.trees.Readable(consensus.WithStale(f.ctx), func(u records.UnreadableRecord) {
		faults = errors.Join(faults, u.Err)
	})
	if err != nil {
		return fmt.Errorf("read the roots of the files: %w", err)
	}
	for _, r := range stored {
		f.system(r.ID)
	}
	for _, s := range f.openSystems() {
		now, err := s.appliedTree()
		if err == nil {
			err = do(s, now)
		}
		faults = errors.Join(faults, err)
	}
	return faults
}
