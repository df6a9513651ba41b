package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	clusterconfig "github.com/ipfs-cluster/ipfs-cluster/config"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/peer"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/privatefile"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ahead"
	"github.com/underlay/underlay/peer/certs"
	"github.com/underlay/underlay/peer/compat"
	"github.com/underlay/underlay/peer/datadir"
	"github.com/underlay/underlay/peer/domains"
	"github.com/underlay/underlay/peer/files"
	"github.com/underlay/underlay/peer/found"
	"github.com/underlay/underlay/peer/genesis"
	"github.com/underlay/underlay/peer/holdings"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/keys"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/names"
	"github.com/underlay/underlay/peer/outages"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/placement"
	"github.com/underlay/underlay/peer/published"
	"github.com/underlay/underlay/peer/reconcile"
	"github.com/underlay/underlay/peer/secrets"
	"github.com/underlay/underlay/peer/settings"
)

// Options configure a peer. The zero value of a field means its default where one is named.
type Options struct {
	Dir      string   // data directory, created when absent
	Name     string   // human-readable name, shown in status
	Listen   string   // host:port of the private network
	Announce []string // host:port under which others reach it; default: the listen addresses
	// 32 bytes shared by all peers; nil: kept in the data directory, made on first start
	Secret []byte

	Places members.Places // where other peers may be; nil: this one is a cluster of one
	// Expect is the number of first members of a new cluster; 0: one at each address of Places.
	Expect int
	Record *genesis.Record // decides about the first members; nil: they vote

	Tuning // the initial one, see Peer.Tune

	ReplicationMin int               // least number of holders of a pin; -1: every peer
	ReplicationMax int               // greatest number of holders of a pin; -1: every peer
	Heartbeat      time.Duration     // raft heartbeat and election time-out
	DeadAfter      time.Duration     // how long a member may be away before it is removed; 0: for ever
	PinWorkers     int               // pins that are fetched at the same time
	Tags           map[string]string // for placing pins, for example the zone
	// The place in the cluster that this peer fills; empty: none in particular.
	Slot     string
	Machines members.Machines // facts about the peers' machines; may be nil

	// Stays keeps this peer in an empty cluster, see members.ErrMoves.
	Stays bool

	Sites  Sites      // how published names are reached
	Public bool       // the node joins the public IPFS network
	Dials  reach.Rule // which origins of pins the node connects to
	// Applied to the node's default configuration at every start.
	ConfigureIPFS func(*kuboconfig.Config) error
	CloseTimeout  time.Duration // bound on closing the embedded node
	Version       string        // of this program
	Logger        *slog.Logger
	Tracer        trace.Tracer // nil: nothing is traced

	// Observe receives durations and sizes of commits and disk writes.
	Observe consensus.Observers
	// NoteFailure, unless nil, receives errors of the cluster that kubo's code would lose, with the
	// context of the request, and returns them.
	NoteFailure func(context.Context, error) error
	// FilesReached lets tests end a change of the files at one of its steps, see files.Options.
	FilesReached func(context.Context, files.Step) error
	// FoundingReached lets tests end a peer before it founds the cluster.
	FoundingReached func(context.Context) error

	// Fatal must end the process. It is called when this peer can no longer keep its promises, for
	// example after a failed sync of its log.
	Fatal func(error)
}

// Peer is one running cluster peer. Its methods may be called from any goroutine.
type Peer struct {
	opts     Options
	logger   *slog.Logger
	requests *slog.Logger // of what the other peers ask
	started  time.Time

	dir        *datadir.Dir
	identity   *clusterconfig.Identity
	secrets    *secrets.Secrets
	node       *core.IpfsNode
	host       host.Host
	bandwidth  *metrics.BandwidthCounter
	consensus  *consensus.Consensus
	keys       *keys.Keys
	names      *names.Names
	published  *published.Published
	domains    *domains.Domains
	certs      *certs.Certs // nil without HTTPS
	pins       *ipfs.Pins
	keeper     *ipfs.Keeper
	connector  *ipfs.Connector
	reconciler *reconcile.Reconciler
	calls      *link.Calls
	routes     http.ServeMux // for the requests of members
	files      *files.Files
	found      *found.Found
	ahead      *ahead.Ahead
	status     *holdings.Holdings
	pinset     *pins.Pinset
	placement  *placement.Placement
	others     *members.Others
	ask        questions
	tuning     atomic.Pointer[Tuning]

	collections collections
	outages     *outages.Log

	localSettings *settings.Local
	settings      *settings.Settings

	startedEmpty bool       // without the data of a cluster
	foreign      chan error // gets a consensus.ErrForeign

	waitingMu sync.Mutex
	waiting   error // why this peer is in no cluster yet

	closers   []closer // in the order of opening
	closeOnce sync.Once
	closeErr  error
}

// closer closes one part. The name is for its error.
type closer struct {
	name  string
	close func() error
}

// Open starts a peer on its data directory. It locks the directory, and answers other peers. It
// takes part in the cluster when Serve runs. A peer with damaged consensus data waits for the
// others; cancelling ctx ends only that wait.
func Open(ctx context.Context, o Options) (*Peer, error) {
	p, err := open(ctx, o)
	if !errors.Is(err, datadir.ErrDamaged) {
		return p, err
	}
	if err := succeed(ctx, o, err); err != nil {
		return nil, err
	}
	return open(ctx, o)
}

func open(ctx context.Context, o Options) (_ *Peer, err error) {
	p := &Peer{
		opts: o, logger: o.Logger, requests: logging.Named(o.Logger, logging.Requests),
		started: time.Now(), foreign: make(chan error, 1),
	}
	p.Tune(o.Tuning)
	defer func() {
		if err != nil {
			err = errors.Join(err, p.Close())
		}
	}()
	ctx = context.WithoutCancel(ctx)
	for _, open := range []func(context.Context) error{
		p.openDir, p.openLocalSettings, p.openNode, p.openHost, p.openConsensus, p.openNames,
		p.openSettings, p.openReconciler, p.openOthers, p.openPins, p.openPublished,
		p.openPlacement, p.answerOthers, p.openFound,
		p.openCalls, p.openAhead, p.openFiles, p.openQuestions, p.openLeaving, p.openOutages,
	} {
		if err := open(ctx); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *Peer) onClose(name string, f func() error) {
	p.closers = append(p.closers, closer{name, f})
}

func (p *Peer) openDir(context.Context) (err error) {
	if p.dir, err = datadir.Open(p.opts.Dir); err != nil {
		return err
	}
	p.onClose("data directory", p.dir.Close)
	if p.identity, err = p.dir.Identity(); err != nil {
		return err
	}
	p.secrets, err = openSecrets(p.dir, p.opts)
	return err
}

// openSecrets reads the cluster's secrets. A peer that is alone makes one if there is none.
func openSecrets(dir *datadir.Dir, o Options) (*secrets.Secrets, error) {
	secret, generated, err := dir.Secret(o.Secret, o.Places == nil)
	if generated {
		o.Logger.Info("made a cluster secret; peers that join this one need the same", "file",
			dir.SecretFile())
	}
	if err != nil {
		return nil, err
	}
	return secrets.Open(secrets.Options{File: dir.Secrets(), SecretFile: dir.SecretFile(),
		Write: privatefile.Write, Logger: o.Logger}, secret)
}

func (p *Peer) openNode(ctx context.Context) (err error) {
	p.node, err = ipfs.Open(ctx, ipfs.Options{
		Dir: p.dir.IPFS(), Public: p.opts.Public, Arrange: p.localSettings.Arrange,
		CloseTimeout: p.opts.CloseTimeout,
		Logger:       logging.Named(p.logger, logging.Blocks), Space: p.tuning.Load().Space,
		NoteFailure: p.opts.NoteFailure,
	})
	if err != nil {
		return err
	}
	p.onClose("IPFS node", func() error { return ipfs.Close(p.node) })
	if p.pins, err = ipfs.NewPins(p.node, p.opts.Dials); err != nil {
		return err
	}
	if p.opts.Fatal != nil {
		p.pins.WhenBlocksFail(p.opts.Fatal)
	}
	p.keeper = ipfs.NewKeeper(p.node, p.pins, logging.Named(p.logger, logging.Blocks))
	return nil
}

func (p *Peer) openConsensus(context.Context) (err error) {
	if err := p.dir.CheckOriginal(); err != nil {
		return err
	}
	p.consensus, err = consensus.Open(consensus.Options{
		Dir:       p.dir.Cluster(),
		Host:      p.host,
		Logger:    logging.Named(p.logger, logging.Consensus),
		Heartbeat: p.opts.Heartbeat,
		DeadAfter: p.opts.DeadAfter,
		Slot:      members.SlotOf,
		Gone:      members.Gone(p.opts.Machines),
		Replaced:  members.Replaced,
		Weigh: func(ctx context.Context, pin api.Pin, most uint64) (bytes uint64, known bool) {
			bytes, known, err := p.pins.Size(ctx, pin, most)
			return bytes, known && err == nil
		},
		Outside: p.outside,
		Now:     p.Now,
		Observe: p.opts.Observe,
		Tracer:  p.opts.Tracer,
		Fatal:   p.endConsensus,
	})
	if errors.Is(err, consensus.ErrCorrupt) || errors.Is(err, consensus.ErrForeign) {
		err = fmt.Errorf("%w: %w", datadir.ErrDamaged, err)
	}
	if err != nil {
		return fmt.Errorf("open replicated pinset: %w", err)
	}
	p.onClose("replicated pinset", p.consensus.Close)
	p.startedEmpty = !p.consensus.HasState()
	return nil
}

func (p *Peer) openReconciler(context.Context) error {
	p.reconciler = reconcile.New(reconcile.Options{
		ID: p.ID(), Name: p.opts.Name, Node: p.node, Pins: p.pins, Feed: p.consensus,
		Workers: p.opts.PinWorkers, Logger: p.logger,
	})
	p.pins.CollectOnlyIf(p.reconciler.Checked)
	return nil
}

func (p *Peer) openPins(context.Context) error {
	p.status = holdings.Open(holdings.Options{
		Host: p.host, Pinset: p.consensus, Local: p.reconciler, LastKnown: p.others.LastKnown,
		Stalled: func() time.Duration { return p.tuning.Load().AckTimeout },
		Logger:  p.requests, Tracer: p.opts.Tracer,
	})
	p.onClose("questions about pins", p.status.Close)
	p.pinset = pins.New(pins.Options{
		ID: p.ID(), Consensus: p.consensus, Node: p.pins, DAG: p.node.DAG, Reconciler: p.reconciler,
		Holdings: p.status, Candidates: p.others.Candidates, Alive: p.others.Alive, Now: p.Now,
		ReplicationMin: p.opts.ReplicationMin, ReplicationMax: p.opts.ReplicationMax,
		AckReplicas: func() int { return p.tuning.Load().AckReplicas }, Logger: p.logger,
	})
	return nil
}

// Serve finds the other peers, founds or rejoins the cluster and follows its pinset until ctx ends.
// It returns an error when the configuration makes that impossible. After consensus.ErrForeign, the
// next Open makes this peer a new member. The peer keeps answering until Close.
func (p *Peer) Serve(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return p.others.Serve(ctx) })
	g.Go(func() error { return compat.Gossip(ctx, p.host, p.others, p.logger) })
	g.Go(func() error { return p.awaitForeign(ctx) })
	g.Go(func() error { return p.reconciler.Serve(ctx) })
	g.Go(func() error { return p.pinset.Serve(ctx) })
	g.Go(func() error { return p.placement.Serve(ctx) })
	g.Go(func() error { return p.watchOutages(ctx) })
	g.Go(func() error { return p.servePublic(ctx) })
	g.Go(func() error { return p.settings.Serve(ctx) })
	g.Go(func() error { return p.secrets.Serve(ctx) })
	g.Go(func() error { return p.files.Serve(ctx) })
	g.Go(func() error { return p.keeper.WatchRoom(ctx, p.reconciler.RetryFull) })
	g.Go(func() error {
		return p.keeper.Serve(ctx, p.DropUnwanted, func() time.Duration {
			return p.tuning.Load().VerifyEvery
		})
	})
	return g.Wait()
}

// Duties returns the work that this peer does while it leads. The caller runs it beside Serve.
func (p *Peer) Duties() []duty.Duty {
	return append(p.nameDuties(), p.pinset.Expiring(), p.placement.Repinning(),
		p.secrets.Settling(), p.Audit().Trimming())
}

// Close hands over leadership, leaves the network and closes all parts, in the reverse order of
// opening. It may be called twice. Serve must have returned before.
func (p *Peer) Close() error {
	p.closeOnce.Do(func() {
		var errs []error
		for i := len(p.closers) - 1; i >= 0; i-- {
			if err := p.closers[i].close(); err != nil {
				errs = append(errs, fmt.Errorf("close %s: %w", p.closers[i].name, err))
			}
		}
		p.closeErr = errors.Join(errs...)
	})
	return p.closeErr
}

// ID returns the peer's identity in the cluster. The embedded node has another one.
func (p *Peer) ID() peer.ID { return p.host.ID() }

// Consensus returns the status of this peer in the consensus.
func (p *Peer) Consensus() consensus.Status { return p.consensus.Status() }

// readyLag is the greatest time since the leader's last message with which this peer is ready.
func (p *Peer) readyLag() time.Duration { return 3 * p.opts.Heartbeat }

// Ready returns nil when this peer is a caught-up member of a cluster with a leader, and otherwise
// the reason.
func (p *Peer) Ready() error {
	waiting := p.outside()
	status := p.consensus.Status()
	select {
	case <-p.consensus.Ready(context.Background()):
	default:
		if waiting != nil {
			return waiting
		}
		return errors.New("catching up with the cluster")
	}
	switch {
	case status.Hangs:
		return errors.New("the disk does not answer; check the volume")
	case status.Leader == "":
		return errors.New("the cluster has no leader")
	case status.LastContact > p.readyLag():
		return fmt.Errorf("no message from the leader for %s", status.LastContact.Round(time.Millisecond))
	}
	return p.others.Misplaced()
}

// capacity returns this peer's part of the greetings that decides how many pins it gets.
func (p *Peer) capacity(ctx context.Context) *members.Capacity {
	s := &members.Capacity{Queue: p.reconciler.Queued(), Fetching: p.isFetching(p.ID()),
		Tags: p.opts.Tags}
	if len(s.Tags) == 0 {
		s.Tags = map[string]string{"group": "default"} // as IPFS Cluster has it
	}
	if repo, err := p.connector.RepoStat(ctx); err == nil && repo.StorageMax > repo.RepoSize {
		s.Room = repo.StorageMax - repo.RepoSize
	}
	return s
}
