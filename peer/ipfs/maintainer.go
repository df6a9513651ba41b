package ipfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Maintainer maintains the blocks of a node. Each blockStore has its own implementation, and
// packMaintainer documents the methods.
type Maintainer interface {
	Serve(context.Context, MaintenanceHooks) error

	Limit(blocks.Limits)
	Space() (Space, error)
	NearlyFull() (bool, error)
	MissingBytes(context.Context, []clusterapi.Pin) (bytes uint64, known bool, err error)
	WatchFreeSpace(ctx context.Context, gained func()) error

	Collect(context.Context, RemovedFunc) error
	Erase(context.Context, RemovedFunc) (packs.Erasure, error)
	Release(root cid.Cid, bytes uint64)
	Garbage() uint64
	UnmeasuredAge() time.Duration

	Verify(ctx context.Context, repair, cold bool, progress func(Verification)) error
	CheckPins(ctx context.Context, dropUnwanted func(context.Context) error) error
	FindLost()
	FindAbsent(context.Context) error
	Reachable() error
}

// packMaintainer is the Maintainer of a packStore. It frees space before it runs out, fetches
// damaged blocks again from other nodes, and periodically verifies all blocks.
type packMaintainer struct {
	collector
	store *blocks.Store
	log   *slog.Logger

	emptySearch emptySearch
	ages        generationAges
	garbage     garbageTracker
	repairs     repairState
	urgent      atomic.Bool // makes the next repair skip its backoff
	checkRetry  retrySchedule
	growth      growth
	doubt       doubtState
	returns     int64 // packs.ColdStatus.Returns at the last call of checkWhenDue
	cold        coldCollections
}

// NewMaintainer returns the maintainer of a node that Open has opened.
func NewMaintainer(node *core.IpfsNode, pins *LocalPins, log *slog.Logger) Maintainer {
	return pins.store.newMaintainer(collector{node, pins, make(chan struct{}, 1)}, log)
}

// Limit changes the limits on the space for blocks.
func (m *packMaintainer) Limit(l blocks.Limits) { m.store.SetLimits(l) }

// Space describes the space and the health of a node's blocks.
type Space struct {
	Cached   int64 // bytes that are removed when space is needed
	Free     int64 // bytes that pins and files may still take
	Missing  int64 // damaged or lost blocks
	Damaged  int64 // damaged blocks found since the start
	Repaired int64 // blocks repaired since the start
	// FullIn is the time until the free space runs out at the recent rate; 0: unknown, or never.
	FullIn time.Duration
	// Verified is when the last check of all blocks on the disk ended; zero: unknown.
	Verified time.Time
	Cold     *ColdSpace // nil without a place for cold packs
}

// Space measures the store.
func (m *packMaintainer) Space() (Space, error) {
	stats := m.store.Stats()
	free, err := m.store.FreeSpace()
	cold, coldErr := m.coldSpace()
	return Space{
		Cached: stats.Cached, Free: free, Missing: stats.Missing, Damaged: stats.Damaged,
		Repaired: stats.Repaired, FullIn: m.growth.fullIn(time.Now(), stats.Held(), free),
		Verified: m.store.Verified(), Cold: cold,
	}, cmp.Or(err, coldErr)
}

// FindLost looks for lost packs and repositories. A failure counts as a loss, and Serve logs it.
func (m *packMaintainer) FindLost() { _ = m.store.FindLost() }

// FindAbsent looks for the cold packs in their place, which may take a minute. After an error, the
// copies in them may be lost.
func (m *packMaintainer) FindAbsent(ctx context.Context) error {
	if !m.store.HasCold() || m.store.Stats().Cold == 0 {
		return nil
	}
	return m.store.ListCold(ctx)
}

// NearlyFull reports whether pins and files have nearly filled the space.
func (m *packMaintainer) NearlyFull() (bool, error) {
	short, err := m.store.Shortage()
	if err != nil {
		return false, err
	}
	return short.Least > 0, nil
}

// Reachable returns an error while the volume of the packs is gone, so that every write fails.
func (m *packMaintainer) Reachable() error { return m.store.Reachable() }

const (
	// checkEvery is the interval between checks for low space and damaged blocks.
	checkEvery = 5 * time.Second
	// findLostEvery is the interval between checks for lost packs, which list all packs.
	findLostEvery = time.Minute
	// generationEvery bounds how long an upload protects blocks that were last used before it.
	generationEvery = 15 * time.Minute
)

// MaintenanceHooks connects a Maintainer with its peer. All fields are required.
type MaintenanceHooks struct {
	// DropUnwanted removes local pins that the pinset no longer wants.
	DropUnwanted func(context.Context) error
	// CheckFiles looks up the blocks of the files, once after each loss.
	CheckFiles func(context.Context) error
	// EndPausedUploads ends the uploads that have paused for long, so that they protect no garbage.
	// It reports whether there were any.
	EndPausedUploads func(context.Context) bool
	// Shared reports whether the members share the storage, so that their use of it matters.
	Shared func(context.Context) bool
	// VerifyEvery returns the period in which all blocks are verified once.
	VerifyEvery func() time.Duration

	// Only a store with a place for cold packs uses the other fields.
	Cold packs.ColdHooks
	// AfterDoubt is called when the cold blocks count again.
	AfterDoubt func()
	// AfterReturn is called when the place has sent blocks again that counted as lost.
	AfterReturn func()
	// HasFetchedAll reports whether the peer has caught up with its cluster, and has fetched all
	// blocks of its pins and files that a member has.
	HasFetchedAll func(context.Context) bool
	// NoteRemoval is called after the removal of blocks that no cache may serve any more.
	NoteRemoval func()
}

// Serve maintains the blocks until ctx ends.
func (m *packMaintainer) Serve(ctx context.Context, u MaintenanceHooks) error {
	// Kubo has only cached the root of its files, so a full store would drop it. A failure is
	// harmless.
	_ = m.kuboRoots(ctx, func(root cid.Cid, _ Extent) error { return m.keepOrMarkMissing(root) })
	relief := &m.store.Waiters
	full := relief.Open()
	defer relief.Close()
	atOnce, compared := make(chan struct{}, 1), make(chan struct{}, 1)
	atOnce <- struct{}{}
	tasks := []maintenanceTask{
		{"collect garbage", loops.Long, checkEvery, full, func(ctx context.Context) error {
			if err := relief.WakeAfter(func() error {
				m.endPausedIfFull(ctx, u.EndPausedUploads)
				return m.makeSpace(ctx, u.DropUnwanted)
			}); err != nil {
				return err
			}
			return m.updateGarbage(ctx, u)
		}},
		{"check the copies after a loss", loops.Long, checkEvery, atOnce,
			func(ctx context.Context) error { return m.checkWhenDue(ctx, u) }},
		{"check the pins after a new index", loops.Long, checkEvery, compared,
			func(ctx context.Context) error { return m.CheckPins(ctx, u.DropUnwanted) }},
		{"repair blocks", loops.Long, checkEvery, nil, m.repair},
		{"merge small packs", loops.Long, checkEvery, nil, m.store.Merge},
		{"look for lost packs", loops.Long, findLostEvery, nil,
			func(context.Context) error { return m.store.FindLost() }},
		{"verify blocks", loops.Long, checkEvery, nil,
			func(ctx context.Context) error { return m.scrub(ctx, u.VerifyEvery()) }},
		{"begin a generation of blocks", loops.Quick, generationEvery, nil,
			func(context.Context) error { _, err := m.store.NextGeneration(); return err }},
	}
	if m.store.HasCold() {
		tasks = append(tasks, maintenanceTask{"collect the garbage of cold packs", loops.Long, checkEvery,
			nil, func(ctx context.Context) error { return m.collectCold(ctx, u) }})
	}
	var running sync.WaitGroup
	for _, t := range tasks {
		running.Go(func() { m.every(ctx, t) })
	}
	running.Go(func() { m.serveCold(ctx, u.Cold) })
	if m.awaitComparison(ctx) {
		compared <- struct{}{}
	}
	running.Wait()
	return nil
}

// awaitComparison reports whether the local pins are compared with the pinset before the first
// regular check. A new store is then checked at once, because it has no bases until then.
func (m *packMaintainer) awaitComparison(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, checkEvery)
	defer cancel()
	for m.pins.mayCollect() != nil {
		if !syncs.Sleep(ctx, 50*time.Millisecond) {
			return false
		}
	}
	return true
}

// maintenanceTask is one loop of Serve.
type maintenanceTask struct {
	name  loops.Name
	limit loops.Limit
	pause time.Duration
	now   <-chan struct{} // ends the pause early; may be nil
	do    func(context.Context) error
}

// every repeats a task until ctx ends. It logs an error when it differs from the last one.
func (m *packMaintainer) every(ctx context.Context, t maintenanceTask) {
	last := ""
	tick := time.NewTicker(t.pause)
	defer tick.Stop()
	ctx, loop := loops.Start(ctx, t.name, t.limit)
	defer loop.Stop()
	for loop.Await(ctx, tick.C, t.now) {
		err := t.do(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil && errors.Is(err, m.pins.mayCollect()) { // the check after a start may take hours
			loop.Skip()
		} else {
			loop.Fail(err)
		}
		if err != nil && err.Error() != last {
			m.log.Warn("block store maintenance failed; retrying", "error", err)
		}
		last = fmt.Sprint(err)
	}
}
