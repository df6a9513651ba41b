package settings

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"golang.org/x/sync/semaphore"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// Cluster is the replicated state.
type Cluster interface {
	records.State
	Ready(ctx context.Context) <-chan struct{}
}

// Options configure the settings of a peer.
type Options struct {
	Local   *Local
	Cluster Cluster
	Write   func(tree map[string]any) error // writes a configuration to the node's repository
	Scratch string                          // a directory for scratch repositories; it is removed
}

// Settings owns the configuration of a peer's node. Any goroutine may use it.
type Settings struct {
	o     Options
	local *Local
	lock  *semaphore.Weighted // guards local
	// revision is that of the last change applied to the configuration, after all earlier ones.
	revision atomic.Uint64
}

// New returns the settings of a peer whose node has started with the result of Local.BuildConfig.
func New(o Options) *Settings {
	s := &Settings{o: o, local: o.Local, lock: semaphore.NewWeighted(1)}
	s.revision.Store(o.Local.overlay.revision)
	return s
}

// Sync returns when the configuration of this peer's node has every change that was acknowledged
// before the call. With a stale context it returns immediately.
func (s *Settings) Sync(ctx context.Context) error {
	if consensus.IsStale(ctx) {
		return nil
	}
	latest, err := s.o.Cluster.Value(ctx, versionKey)
	if err != nil && !errors.Is(err, state.ErrNotFound) {
		return fmt.Errorf("read settings: %w", err)
	}
	if latest.Revision == s.revision.Load() {
		return nil
	}
	if err := s.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.lock.Release(1)
	return s.refresh(ctx)
}

// Enforce gives the node the settings that this peer has applied, without waiting for Serve.
func (s *Settings) Enforce(ctx context.Context) error {
	if err := s.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.lock.Release(1)
	return s.refresh(consensus.WithStale(ctx))
}

// refresh applies the cluster's settings to the node. The caller holds the lock.
func (s *Settings) refresh(ctx context.Context) error {
	values, err := s.o.Cluster.Values(ctx, prefix)
	if err != nil {
		return fmt.Errorf("read settings: %w", err)
	}
	shared := s.local.read(values)
	if shared.revision == s.local.overlay.revision {
		return nil
	}
	tree, err := s.local.layers.effective(shared)
	if err != nil {
		s.local.o.Logger.Error(msgConflict, "error", err)
		tree = s.local.tree
	}
	if err := s.local.save(values); err != nil {
		return fmt.Errorf("apply settings: %w", err)
	}
	if err := s.o.Write(tree); err != nil {
		return fmt.Errorf("apply settings: %w", err)
	}
	s.local.overlay = shared
	s.local.tree = tree
	s.revision.Store(shared.revision)
	return nil
}

// Serve applies changes of other peers until ctx ends.
func (s *Settings) Serve(ctx context.Context) error {
	select {
	case <-s.o.Cluster.Ready(ctx):
	case <-ctx.Done():
		return nil
	}
	return records.Follow(ctx, s.o.Cluster, space.Setting, s.local.o.Logger, "follow kubo's settings",
		loops.Quick, s.Sync)
}

const (
	// attempts bounds the retries of a change that conflicts with others.
	attempts = 64
	// attemptPause is the longest pause before the next attempt.
	attemptPause = 20 * time.Millisecond
)

// errBusy reports that every attempt met a conflict.
var errBusy = fmt.Errorf("%w: the settings keep changing", consensus.ErrOverloaded)

// Change applies a change by kubo's own commands to the whole cluster. run gets the directory of a
// scratch repository with the configuration of this peer's node, and calls the commands there.
// Change commits the difference. If run returns false, Change changes nothing and returns nil.
//
// run may be called several times, and the last call counts. changed reports whether there was a
// difference. An error with a method HTTPStatus means that the change is refused. Other errors are
// those of consensus.Commit.
func (s *Settings) Change(ctx context.Context,
	run func(repo string) (done bool)) (changed bool, err error) {
	if err := s.lock.Acquire(ctx, 1); err != nil {
		return false, err
	}
	defer s.lock.Release(1)
	for range attempts {
		changed, err := s.attempt(ctx, run)
		if !errors.Is(err, consensus.ErrConflict) {
			return changed, err
		}
		if !syncs.Sleep(ctx, rand.N(attemptPause)) {
			return false, ctx.Err()
		}
	}
	return false, errBusy
}

func (s *Settings) attempt(ctx context.Context,
	run func(repo string) bool) (changed bool, err error) {
	if err := s.refresh(ctx); err != nil {
		return false, err
	}
	before := s.local.tree
	done := false
	after, err := runInScratchRepo(s.o.Scratch, before, func(repo string) { done = run(repo) })
	if err != nil || !done {
		return false, err
	}
	changes := Diff(before, after)
	if len(changes) == 0 {
		return false, nil
	}
	if err := checkNesting(changes); err != nil {
		return false, refusal(err)
	}
	shared := s.local.overlay
	next, err := s.local.layers.effective(shared.with(changes))
	if err != nil {
		return false, refusal(fmt.Errorf("no node could start with this: %w", err))
	}
	if err := s.local.layers.refuse(changes, after, next); err != nil {
		return false, err
	}
	if err := s.local.layers.newFaults(before, next); err != nil {
		return false, refusal(err)
	}
	if err := s.commit(ctx, shared, changes); err != nil {
		return false, err
	}
	if err := s.refresh(consensus.WithStale(ctx)); err != nil { // the commit is applied here
		return true, fmt.Errorf("committed, but not yet applied on this peer: %w", err)
	}
	return true, nil
}

func (s *Settings) commit(ctx context.Context, shared overlay, changes []Change) error {
	ops, err := shared.ops(changes, s.local.o.Sealer)
	if err != nil {
		return err
	}
	if err := records.Commit(ctx, s.o.Cluster, ops...); err != nil {
		return fmt.Errorf("commit settings: %w", err)
	}
	return nil
}
