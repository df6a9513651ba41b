package moves

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/peer/ipfs/carfile"
)

// A DAG may be split into many CAR files, its shards, which arrive in any order. Some splitters
// name the root in every shard, and others only in the first or the last one.

// shards tracks the DAGs that are split over the CAR files of a run.
type shards struct {
	strays carfile.Orphans

	unheldOnce sync.Once
	unheld     []cid.Cid // the pins that were incomplete when the first rootless file was read
	listErr    error

	mu    sync.Mutex
	roots map[carRoot]bool // all roots that the files have named

	// checkResults caches whether each deferred root may be pinned, see checkDeferredRoot. Only the
	// deferred steps use the map, and they run one at a time, so it has no lock.
	checkResults map[carRoot]error
}

// carRoot is a root CID of a CAR file, and whether its pin is direct or recursive.
type carRoot struct {
	cid    cid.Cid
	direct bool
}

func rootOf(pin clusterapi.Pin) carRoot { return carRoot{pin.Cid.Cid, pin.MaxDepth == 0} }

func (c carRoot) pin() clusterapi.Pin {
	if c.direct {
		return clusterapi.PinWithOpts(clusterapi.NewCid(c.cid),
			clusterapi.PinOptions{Mode: clusterapi.PinModeDirect})
	}
	return clusterapi.PinCid(clusterapi.NewCid(c.cid))
}

// add records that a CAR file names the pin's CID as a root. It reports whether that root is new.
func (s *shards) add(pin clusterapi.Pin) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.roots == nil {
		s.roots = make(map[carRoot]bool)
	}
	known := s.roots[rootOf(pin)]
	s.roots[rootOf(pin)] = true
	return !known
}

// adoptWhenComplete adopts a root at once if its DAG is complete after the first file that names
// it. Otherwise it defers the root until all files are read, because walking the DAG after every
// shard would take quadratic time.
func (r *run) adoptWhenComplete(ctx context.Context, d *round, c cid.Cid, e pinlist.Entry) error {
	pin := pinOf(c, e)
	if r.shards.add(pin) && r.checkComplete(ctx, pin) == nil {
		d.noteRoot(pin)
		return r.adoptRoot(ctx, d, c, e)
	}
	d.noteDeferred(pin)
	r.deferStep(func(ctx context.Context, d *round) error {
		if usable, err := r.checkDeferredRoot(ctx, pin); !usable {
			return err
		}
		return r.adoptRoot(ctx, d, c, e)
	})
	return nil
}

// checkDeferredRoot reports whether a deferred root may be pinned. An invalid root is reported as a
// problem, once. A root that is only incomplete may be pinned, because other nodes may have them.
func (r *run) checkDeferredRoot(ctx context.Context, pin clusterapi.Pin) (bool, error) {
	if r.shards.checkResults == nil {
		r.shards.checkResults = make(map[carRoot]error)
	}
	if result, known := r.shards.checkResults[rootOf(pin)]; known {
		return result == nil, nil
	}
	result := r.checkComplete(ctx, pin)
	if errors.As(result, new(missingError)) {
		result = nil
	}
	r.shards.checkResults[rootOf(pin)] = result
	return result == nil, r.report(ctx, pin.Cid.String(), pin.Name, result)
}

// readRootless stores the blocks of a CAR file that names no root. It records them, so that
// checkStrays can find those that no pin needs.
func (r *run) readRootless(ctx context.Context, d *round, in *carfile.File, name string) error {
	s := &r.shards
	s.unheldOnce.Do(func() { s.unheld, s.listErr = r.o.Pinset.UnheldPins(ctx) })
	if s.listErr != nil {
		return fatalError{s.listErr}
	}
	d.rootless.Store(true)
	var stored []cid.Cid
	err := importCAR(ctx, in, func(b blocks.Block) error {
		stored = append(stored, b.Cid())
		return r.store(ctx, b)
	})
	if err != nil {
		return err
	}
	if len(stored) == 0 {
		return errors.New("it has no root and no blocks")
	}
	for _, c := range stored {
		s.strays.Add(name, c)
	}
	return nil
}

// checkStrays reports a problem for each rootless CAR file with blocks that no pin needs, which
// garbage collection would remove. It must run after all files of the source are read.
func (r *run) checkStrays(ctx context.Context) error {
	s := &r.shards
	roots := slices.Collect(maps.Keys(s.roots))
	for c, recursive := range r.seen {
		roots = append(roots, carRoot{c.Cid, !recursive})
	}
	for _, root := range roots {
		if root.direct {
			s.strays.Forget(root.cid)
		} else if _, err := s.strays.MarkReachable(ctx, root.cid, r.linksInCluster); err != nil {
			return err
		}
	}
	if err := r.completeEarlierPins(ctx); err != nil {
		return err
	}
	for _, left := range s.strays.Remaining(ctx, r.links) {
		err := fmt.Errorf(`%w; adopt it with its other files, or list it as {"cid":ROOT,"car":PATH}`,
			left)
		if err := r.report(ctx, left.File, "", err); err != nil {
			return err
		}
	}
	return nil
}

// completeEarlierPins supplies blocks from rootless CAR files to existing pins that need them, and
// makes the move wait for the holders of those pins.
func (r *run) completeEarlierPins(ctx context.Context) error {
	for _, c := range r.shards.unheld {
		needs, err := r.supply(ctx, c)
		if err != nil {
			return err
		}
		if !needs {
			continue
		}
		r.count(&r.record.Pins, true)
		r.awaitLater(c)
		if err := r.predictMissing(ctx, clusterapi.PinCid(clusterapi.NewCid(c))); err != nil {
			return err
		}
	}
	return nil
}

// supply gives an existing pin the blocks that it needs from rootless CAR files, and reports
// whether it needs any.
func (r *run) supply(ctx context.Context, root cid.Cid) (bool, error) {
	if r.dry {
		return r.shards.strays.MarkReachable(ctx, root, r.linksInCluster)
	}
	// An error of Supply is ignored: the blocks stay on this peer while the move waits for the
	// holders, and the move reports holders that fail.
	needs, _ := r.o.Pinset.Supply(ctx, root, &r.shards.strays)
	return needs, ctx.Err()
}

// linksInCluster returns the links of a block that is on this peer or on another member.
func (r *run) linksInCluster(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
	links, err := r.links(ctx, c)
	if errors.As(err, new(missingError)) {
		return r.o.Pinset.StoredLinks(ctx, c)
	}
	return links, err
}
