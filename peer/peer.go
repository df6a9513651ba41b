package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clusterconfig "github.com/ipfs-cluster/ipfs-cluster/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/datadir"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/lead"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/secrets"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/downloads"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/mover"
	"github.com/underlay/underlay/peer/pins/prefetch"
	"github.com/underlay/underlay/peer/pins/readback"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/publicnet"
	"github.com/underlay/underlay/peer/shared/files"
	"github.com/underlay/underlay/peer/shared/ipns"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/peer/shared/settings"
)

// Peer is one running cluster peer. Its methods may be called from any goroutine.
type Peer struct {
	opts   Options
	logger *slog.Logger
	// requestLogger is the logger for messages about requests (logging.Requests). Package holdings
	// uses it.
	requestLogger *slog.Logger
	started       time.Time

	dir       *datadir.Dir
	identity  *clusterconfig.Identity
	secrets   *secrets.Secrets
	node      *core.IpfsNode
	host      *link.Admission
	bandwidth *link.Traffic
	disks     disk.Watch
	usage     *syncs.Sampler[diskUsage]
	consensus *consensus.Consensus
	keys      *keys.Keys
	ipns      *ipns.Service
	// sites is the feature for published names. It is nil until UseSites is called.
	sites      Sites
	localPins  *ipfs.LocalPins
	maintainer ipfs.Maintainer
	connector  *ipfs.Connector
	reconciler *reconcile.Reconciler
	checkpoint *reconcile.Checkpoint // of the last stop, until the reconciler is opened; may be nil
	calls      *link.Calls
	// routes has the handlers for the HTTP requests of members.
	routes     http.ServeMux
	files      *files.Files
	public     *publicnet.Service
	downloads  *downloads.Coordinator
	prefetcher *prefetch.Prefetcher
	holdings   *holdings.Holdings
	reads      *readback.Reads
	pinset     *pins.Pinset
	mover      *mover.Mover
	moverEnv   *mover.PeerEnv
	members    *members.Membership
	lead       *lead.Selector
	methods    clusterMethods
	removals   removals
	tuning     atomic.Pointer[Tuning]

	collections collections
	outages     *members.OutageLog

	localSettings *settings.Local
	settings      *settings.Settings

	// restored is set if the peer runs on a copied disk, and so does not join the cluster.
	restored bool
	// startedEmpty is set if the peer had no cluster data when it was opened.
	startedEmpty bool
	// diverged passes a consensus.ErrDiverged to awaitDivergence. That error means that this peer has
	// applied changes that the cluster has lost.
	diverged chan error

	exclusion members.Exclusion // why this peer is in no cluster yet
	removal   syncs.Broadcast   // wakes FollowState when an operator has removed this peer

	// closers close the open parts. They are listed in the order in which the parts were opened.
	closers   []closer
	closeOnce sync.Once
	closeErr  error
}

// closer closes one part of the peer. Its name identifies the part in an error message.
type closer struct {
	name  string
	close func() error
}

// Serve finds the other peers, founds or rejoins the cluster and follows its pinset until ctx ends.
// It runs with the operator's rights, and fails if the configuration prevents this work. The peer
// keeps serving other peers until Close.
//
// After consensus.ErrDiverged or members.ErrReadmitted, close the peer and open it again. After
// ErrReplaced, close it, call SwitchIdentity, and open it again.
func (p *Peer) Serve(ctx context.Context) error {
	ctx = authz.AsOperator(ctx)
	if p.restored {
		return p.awaitReplacement(ctx)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return p.members.Serve(ctx) })
	g.Go(func() error { return p.watchDisks(ctx) })
	g.Go(func() error { return p.awaitDivergence(ctx) })
	g.Go(func() error { return p.reconciler.Serve(ctx) })
	g.Go(func() error { return p.pinset.Serve(ctx) })
	g.Go(func() error { return p.watchOutages(ctx) })
	g.Go(func() error { return p.servePublic(ctx) })
	g.Go(func() error { return p.settings.Serve(ctx) })
	g.Go(func() error { return p.secrets.Serve(ctx) })
	g.Go(func() error { return p.files.Serve(ctx) })
	g.Go(func() error { return p.maintainer.WatchFreeSpace(ctx, p.reconciler.RetryFull) })
	g.Go(func() error {
		return p.maintainer.Serve(ctx,
			ipfs.MaintenanceHooks{DropUnwanted: p.DropUnwanted, Shared: p.sharesStorage,
				CheckFiles: p.files.Check, Cold: p.coldHooks(), AfterDoubt: p.reconciler.RetryUnreadable,
				HasFetchedAll: p.hasFetchedAll, NoteRemoval: p.NoteRemoval,
				AfterReturn: func() { p.reconciler.RetryMissing(math.MaxUint64) },
				EndPausedUploads: func(ctx context.Context) bool {
					return p.opts.EndPausedUploads != nil && p.opts.EndPausedUploads(ctx)
				},
				VerifyEvery: func() time.Duration { return p.tuning.Load().VerifyEvery }})
	})
	return g.Wait()
}

// LeaderTasks returns the work that this peer does while it leads. The caller runs it alongside
// Serve.
func (p *Peer) LeaderTasks() []leadertask.Task {
	return []leadertask.Task{
		p.ipns.RepublishTask(), p.pinset.ExpiryTask(), p.secrets.RotationTask(),
		p.mover.LeaderTask(p.consensus.Leads), p.adoptCopiesTask(), p.finishUpgradeTask(),
		p.Audit().TrimTask(), p.ipns.RecordNodesTask(), p.ipns.DeliveryTask(), p.lead.LeaderTask(),
		files.RemotePinTask(p.node, p.consensus, p.keys, p.files.Root, p.logger),
	}
}

// Close hands over leadership, leaves the network and closes all parts, in the reverse order of
// opening. It may be called twice. Serve must have returned before.
func (p *Peer) Close() error {
	p.closeOnce.Do(func() {
		var errs []error
		for _, part := range slices.Backward(p.closers) {
			if err := part.close(); err != nil {
				errs = append(errs, fmt.Errorf("close %s: %w", part.name, err))
			}
		}
		if len(errs) == 0 && !p.disks.Unsaved() {
			p.saveCheckpoint()
		}
		if p.dir != nil {
			errs = append(errs, p.dir.Close())
		}
		p.closeErr = errors.Join(errs...)
	})
	return p.closeErr
}

// ID returns the peer's identity in the cluster. The embedded node has another one.
func (p *Peer) ID() peer.ID { return p.host.ID() }

// Consensus returns the status of this peer in the consensus.
func (p *Peer) Consensus() consensus.Status { return p.consensus.Status() }

// readyLag is how long this peer stays ready without a message from the leader.
func (p *Peer) readyLag() time.Duration { return 3 * p.opts.Heartbeat }

// Ready returns the reason why this peer is not ready, or nil. A ready peer has caught up, is in
// contact with a leader, and has its record in the address book. Its disks respond, and it is not
// alone in a cluster that it should leave.
func (p *Peer) Ready() error {
	if why := p.opts.State.Now().Reason; errors.Is(why, members.ErrCutOff) {
		return why
	}
	if err := p.stepAsideReason(); err != nil {
		return err
	}
	switch status := p.consensus.Status(); {
	case !p.consensus.CaughtUp(), p.exclusion.Removal() != nil:
		return cmp.Or(p.notMemberError(), errors.New("catching up with the cluster"))
	case status.DiskHung:
		return errors.New("the disk does not answer; check the volume")
	case status.Leader == "":
		return consensus.ErrNoLeader
	case status.LastContact > p.readyLag():
		return fmt.Errorf("no message from the leader for %s", status.LastContact.Round(time.Millisecond))
	}
	return cmp.Or(p.maintainer.Reachable(), p.members.Joiner.CheckWrongCluster(),
		p.members.Book.CheckOwnRecord(context.Background()))
}
