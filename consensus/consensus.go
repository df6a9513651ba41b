package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/lease"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// Subdirectories of Options.Dir.
const (
	stateDir    = "state"
	restoreDir  = "restore"
	logDir      = "log"
	snapshotDir = "snapshots"
)

const (
	// drainTimeout bounds how long Close waits for entries in flight.
	drainTimeout = 2 * time.Second
	// stepTimeout bounds Close's wait for running calls and background work, and its wait for raft's
	// network handlers.
	stepTimeout = 5 * time.Second
)

// Consensus is one peer's replica of the pinset. Any goroutine may call its methods.
type Consensus struct {
	appliedState
	RaftConfig *RaftConfig
	Leadership *Leadership
	Quotas     *Quotas

	opts Options
	id   peer.ID
	host host.Host
	log  *slog.Logger

	stores   *stores
	machine  *pinset.Machine
	streams  *raftguard.StreamLayer
	raft     *raft.Raft
	entries  *raft.LogCache   // raft's log
	guard    *raftguard.Guard // filters the calls between the network and raft
	leaders  *leaderWatch
	methods  methods
	proposer *proposer
	electNow chan struct{} // wakes speedUpElections when connections or members change
	disk     *diskWatch
	reads    *readBarriers
	lease    *lease.Lease
	counters counters

	compactor   *compactor
	succession  *succession
	accountName atomic.Pointer[func(id string) string] // maps an account's ID to its name

	ready     chan struct{}
	life      *lifetime
	closeOnce sync.Once
	closeErr  error
}

// lifetime lets Close stop the work of all parts, and wait for it, before raft stops.
type lifetime struct {
	ctx        context.Context // cancels background work
	cancel     context.CancelFunc
	closing    chan struct{}
	background syncs.Gate // tracks the background goroutines, for Close
	// Every blocking call into raft enters gate first, so that Close can wait for it. Upstream: raft's
	// Shutdown leaves queued futures unresolved, so their callers would never return.
	gate syncs.Gate
}

// Open opens or creates the stores in o.Dir, brings the state up to date and starts raft. A peer
// without state then waits for Bootstrap, or for the leader of a cluster that has added it. The
// caller must call Close.
func Open(o Options) (*Consensus, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("open consensus: %w", err)
	}
	return open(o, onDisk())
}

// open is Open with the defaults already filled in, on real or simulated storage.
func open(o Options, on storage) (_ *Consensus, err error) {
	c := &Consensus{
		opts: o, id: o.Host.ID(), host: o.Host, log: o.Logger,
		electNow: make(chan struct{}, 1), disk: newDiskWatch(o), ready: make(chan struct{}),
		life: &lifetime{closing: make(chan struct{})},
	}
	c.lease = lease.New(leaseCluster{c}, time.Now)
	c.life.ctx, c.life.cancel = context.WithCancel(
		authz.AsOperator(loops.WithSet(context.Background(), o.Loops)))
	c.stores, err = openStores(o, on, c.life.closing, c.disk.hasSpace)
	if err != nil {
		c.life.cancel()
		return nil, fmt.Errorf("open consensus: %w", err)
	}
	c.machine, c.appliedState = c.stores.machine, c.stores.machine
	if err := c.startRaft(); err != nil {
		c.life.cancel()
		return nil, fmt.Errorf("open consensus: %w", errors.Join(err, c.stores.close()))
	}
	c.serveMembers()
	c.proposer.start()
	c.life.background.Go(func() { c.lease.Serve(c.life.ctx) })
	if o.ReadOnly {
		return c, nil
	}
	c.life.background.Go(c.awaitReady)
	c.life.background.Go(c.succession.superviseMembers)
	turn := campaign{opts: &c.opts, raft: c.raft, leaders: c.leaders, config: c.RaftConfig}
	c.life.background.Go(func() { turn.speedUpElections(c.life.ctx, c.electNow, c.life.closing) })
	c.life.background.Go(func() { c.disk.watchSpace(c.life.ctx) })
	c.life.background.Go(c.Leadership.yieldForDisks)
	c.life.background.Go(c.Leadership.countStepDowns)
	c.compactor.running.Go(c.compactor.run)
	return c, nil
}

// cachedEntries is how many of the latest entries stay in memory, so that raft need not read them
// back to send and apply them. It is small, because an entry may have megabytes.
const cachedEntries = 16

// startRaft starts raft with its transport, and creates the parts that use it.
func (c *Consensus) startRaft() error {
	logger := newRaftLogger(c.log)
	c.streams = raftguard.NewStreamLayer(c.host)
	transport := raftguard.New(raftguard.NewTransport(c.streams, logger.Named(netPart)),
		raftguard.Options{Heartbeat: c.opts.Heartbeat, Terms: c.stores.terms, Log: c.stores.log,
			Snapshots: c.stores.snapshots, Applied: c.machine.Applied, DiskHung: c.disk.isHung,
			Abstains: c.disk.abstains, Logger: c.log, Fatal: c.opts.Fatal})
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(c.id.String())
	// A peer that is opened only for stale reads takes an ID that no voter has, so that raft never
	// campaigns.
	if c.opts.ReadOnly {
		conf.LocalID += " (frozen)"
	}
	conf.Logger = logger
	conf.LeaderLeaseTimeout = c.opts.Heartbeat / 2
	conf.HeartbeatTimeout = c.opts.Heartbeat
	conf.ElectionTimeout = c.opts.Heartbeat
	// After CommitTimeout, an idle raft leader sends its commit index to the followers. That matters
	// only if a commit notice was lost.
	conf.CommitTimeout = c.opts.Heartbeat / 4
	conf.MaxAppendEntries = raftguard.MaxAppendEntries
	conf.BatchApplyCh = true
	conf.SnapshotThreshold, conf.TrailingLogs = math.MaxUint64, math.MaxUint64 // see compactor
	conf.NoLegacyTelemetry = true
	// raft need not restore a snapshot at start: the state is on disk, and openStores has restored it
	// if it was older than the snapshot.
	conf.NoSnapshotRestoreOnStart = true
	// raft keeps running on a removed peer, so that local calls return until Close.
	conf.ShutdownOnRemove = false
	r, err := c.newRaft(conf, transport)
	if err != nil {
		ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
		defer cancel()
		return errors.Join(fmt.Errorf("start raft: %w", err), c.streams.Disconnect(ctx),
			transport.Close())
	}
	c.stores.log.Arm()
	c.raft, c.guard = r, transport
	transport.Serve(r, c.entries)
	transport.ReleaseDeadStreams(c.streams)
	c.leaders = watchLeader(r, c.disk.isHung, &c.opts, c.life.closing)
	c.createParts()
	if len(c.RaftConfig.servers()) > 1 && c.RaftConfig.isSoleVoter() {
		// A sole voter sends no vote requests, so the guard would never notice that its term is below its
		// floor.
		transport.RaiseTerm()
	}
	return nil
}

// createParts creates the parts in dependency order. It starts no goroutine.
func (c *Consensus) createParts() {
	o := &c.opts
	c.RaftConfig = &RaftConfig{id: c.id, opts: o, raft: c.raft, machine: c.machine, leaders: c.leaders}
	c.Quotas = &Quotas{machine: c.machine, pinSize: o.PinSize, accountName: c.AccountName,
		waitApplied: c.WaitApplied}
	c.proposer = &proposer{id: c.id, opts: o, raft: c.raft, guard: c.guard, disk: c.disk,
		leaders: c.leaders, methods: &c.methods, life: c.life, queue: newQueue(o.QueueOps, queueBytes)}
	c.reads = &readBarriers{id: c.id, opts: o, raft: c.raft, guard: c.guard, machine: c.machine,
		leaders: c.leaders, config: c.RaftConfig, methods: &c.methods, life: c.life,
		entries: c.entries, waitApplied: c.WaitApplied}
	c.Leadership = &Leadership{id: c.id, opts: o, raft: c.raft, guard: c.guard,
		disk: c.disk, leaders: c.leaders, config: c.RaftConfig, methods: &c.methods, life: c.life}
	c.compactor = &compactor{opts: o, raft: c.raft, log: c.entries, snapshots: c.stores.snapshots,
		weights: c.stores.weights, disk: c.disk, guard: c.guard, life: c.life}
	c.succession = &succession{d: &autopilotDelegate{id: c.id, opts: o, raft: c.raft,
		leaders: c.leaders, config: c.RaftConfig, leadership: c.Leadership, methods: &c.methods,
		life: c.life, changeMember: c.changeMemberAsLeader, commit: c.Commit, markSpares: c.markSpares,
		draining: func(ctx context.Context) ([]peer.ID, error) { return o.Draining(ctx, c) },
		removing: make(map[raft.ServerID]bool)}}
	c.succession.d.resetLastSeen()
}

// newRaft is raft.NewRaft with its panic converted to an error. Upstream: NewRaft panics when it
// cannot read an entry of the log.
func (c *Consensus) newRaft(conf *raft.Config, t *raftguard.Guard) (r *raft.Raft, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	log, snapshots, err := c.stores.resumed()
	if err != nil {
		return nil, err
	}
	c.entries, err = raft.NewLogCache(cachedEntries,
		observedLog{log, c.disk, c.stores.weights, c.opts.Observe.Log, t.SendEarly})
	if err != nil {
		return nil, err
	}
	snapshots = observedSnapshots{snapshots, c.opts.Observe.Snapshot, c.counters.countSnapshot}
	return raft.NewRaft(conf, c.machine, c.entries, c.stores.terms, snapshots, t)
}

// awaitReady closes ready after the first barrier that succeeds as a member.
func (c *Consensus) awaitReady() {
	for {
		err := c.Barrier(c.life.ctx)
		if err == nil && c.RaftConfig.IsMember(c.id) {
			break
		}
		if c.leaders.pause(c.life.ctx, nil) != nil {
			return
		}
	}
	close(c.ready)
	if err := c.markComplete(); err != nil && !c.life.isClosing() {
		c.log.Warn("cannot record that this peer has caught up; after a restart it needs a leader to "+
			"serve content", "error", err)
	}
}

// Ready returns a channel that closes when this peer is a member and has caught up with a leader.
// It never closes if Close comes first.
func (c *Consensus) Ready(context.Context) <-chan struct{} { return c.ready }

// CaughtUp reports whether the Ready channel is closed. Until then, the state may be missing
// entries from this peer's own log.
func (c *Consensus) CaughtUp() bool { return isClosed(c.ready) }

// HasState reports whether this peer belongs to a cluster, or once did. A peer that has a raft term
// but no log entry has no state.
func (c *Consensus) HasState() bool { return c.raft.LastIndex() > 0 }

// Close stops this peer. Waiting calls fail with ErrClosed; entries in flight get two seconds.
// Close does not hand over the leadership: see Handover. Later calls return the first result.
func (c *Consensus) Close() error {
	c.closeOnce.Do(func() {
		if err := c.close(); err != nil {
			c.closeErr = fmt.Errorf("close consensus: %w", err)
		}
	})
	return c.closeErr
}

func (c *Consensus) close() error {
	close(c.life.closing)
	c.life.cancel()
	drain, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	c.proposer.close(drain)
	step, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	// raft is still running here, so every call waiting for it returns.
	return errors.Join(
		wrapError("wait for calls of raft", syncs.Wait(step, c.stopCalls)),
		wrapError("wait for background work", syncs.Wait(step, c.life.background.Close)),
		c.stopRaft(),
		c.stores.close())
}

// stopCalls refuses further calls, from this peer and from others, and waits for the running ones.
func (c *Consensus) stopCalls() {
	c.life.gate.Shut()
	c.methods.endpoint.Close()
	c.life.gate.Close()
}

func (l *lifetime) isClosing() bool { return isClosed(l.closing) }

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// stopRaft disconnects raft, waits for its handlers and stops it. Upstream: raft's NetworkTransport
// does not wait for its handlers, so a late heartbeat could reach a closed log.
func (c *Consensus) stopRaft() error {
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	// A running snapshot or restore would delay raft's shutdown.
	c.machine.Stop()
	cut := c.streams.Disconnect(ctx)
	c.leaders.close()
	c.guard.ReleaseHeartbeats() // raft waits for the heartbeats that are held back
	stopped := c.raft.Shutdown().Error()
	c.compactor.running.Wait()
	return errors.Join(cut, wrapError("stop raft", stopped))
}

func wrapError(what string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}
