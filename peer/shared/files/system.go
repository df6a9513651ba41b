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

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
)

// system is one file system: the shared one, or a tenant's. Systems change independently.
type system struct {
	*Files
	id string // ID of its record; empty for the shared system

	turn chan struct{} // has a token while an operation runs

	mu     sync.Mutex
	writer *writer // this peer's changes; nil if there are none or they are obsolete

	viewing sync.Mutex
	views   map[bool]*view // the latest ones, for partial and for full reads

	held    *held
	awaited atomic.Bool // a collection waits for this peer to catch up
}

// idOf returns the ID of an account's own system. The operator's is the shared one.
func idOf(account string) string {
	if account == "" {
		return ""
	}
	return "/" + hex.EncodeToString([]byte(account))
}

// of returns the system that the owner of ctx uses.
func (f *Files) of(ctx context.Context) (*system, error) {
	if err := consensus.CheckOwner(ctx); err != nil {
		return nil, fmt.Errorf("open the files: %w", err)
	}
	return f.system(idOf(consensus.OwnerOf(ctx).FilesAccount())), nil
}

func (f *Files) system(id string) *system {
	f.opening.Lock()
	defer f.opening.Unlock()
	if f.systems[id] == nil {
		f.systems[id] = &system{Files: f, id: id, turn: make(chan struct{}, 1),
			views: make(map[bool]*view), held: newHeld(f.opts.Node.Repo.Datastore(), id)}
	}
	return f.systems[id]
}

func (f *Files) opened() []*system {
	f.opening.Lock()
	defer f.opening.Unlock()
	return slices.Collect(maps.Values(f.systems))
}

// each calls do with every system that is committed or known here, and its applied tree. It
// continues after a failure.
func (f *Files) each(do func(*system, tree) error) error {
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
	for _, s := range f.opened() {
		now, err := s.applied()
		if err == nil {
			err = do(s, now)
		}
		faults = errors.Join(faults, err)
	}
	return faults
}
