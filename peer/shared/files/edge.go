package files

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs/go-datastore"

	"github.com/underlay/underlay/internal/loops"
)

const (
	// releasedKey exists on a node that has given up its trees as an edge.
	releasedKey = "/local/underlay-edge"
	// edgeInterval is the interval at which an edge checks whether it must hold the trees.
	edgeInterval = time.Second
)

// loadReleased reads whether this peer has given up its trees. One that is no longer an edge takes
// them up again.
func (f *Files) loadReleased(ctx context.Context) error {
	released, err := f.opts.Node.Repo.Datastore().Has(ctx, datastore.NewKey(releasedKey))
	if err != nil {
		return fmt.Errorf("read whether the files are held: %w", err)
	}
	f.released.Store(released)
	if f.opts.Edge {
		return nil
	}
	return f.setReleased(ctx, false)
}

// serveAsEdge is Serve for an edge. It gives up its trees once other members have confirmed theirs.
// Collections wait for that.
//
// While an edge still has a vote, changes count on its disk, so it holds the trees.
func (f *Files) serveAsEdge(ctx context.Context) error {
	ctx, loop := loops.Start(ctx, "give up the files on an edge", loops.Long)
	defer loop.Stop()
	for loop.Begin(); ; {
		if err := f.edgeStep(ctx); err != nil && ctx.Err() == nil {
			if !errors.Is(err, errUnconfirmed) { // an edge may wait for the others for any time
				loop.Fail(err)
			}
			f.opts.Logger.Debug("cannot give up the cluster's files yet; retrying", "error", err)
		}
		if !loop.Sleep(ctx, edgeInterval, f.wake) {
			return nil
		}
	}
}

var errUnconfirmed = errors.New("too few members have confirmed their copies")

func (f *Files) edgeStep(ctx context.Context) error {
	if slices.Contains(f.opts.Consensus.RaftConfig.Voters(), f.opts.ID) {
		if err := f.setReleased(ctx, false); err != nil {
			return err
		}
		return f.followAll(ctx)
	}
	if f.released.Load() {
		return nil
	}
	if !f.opts.HeldElsewhere(ctx) {
		return errUnconfirmed
	}
	for _, s := range f.openSystems() {
		if err := s.held.set(ctx, emptyTree()); err != nil {
			return err
		}
	}
	return f.setReleased(ctx, true)
}

// setReleased records whether this peer has given up its trees.
func (f *Files) setReleased(ctx context.Context, released bool) error {
	if f.released.Load() == released {
		return nil
	}
	store, key := f.opts.Node.Repo.Datastore(), datastore.NewKey(releasedKey)
	var err error
	if released {
		err = store.Put(ctx, key, []byte{1})
	} else {
		err = store.Delete(ctx, key)
	}
	if err == nil {
		err = store.Sync(ctx, key)
	}
	if err != nil {
		return fmt.Errorf("remember whether the files are held: %w", err)
	}
	f.released.Store(released)
	for _, s := range f.openSystems() {
		s.held.changed.Wake() // see catchUp
	}
	return nil
}
