package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/peer/datadir"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/secrets"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/downloads"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/peer/pins/spill"
	"github.com/underlay/underlay/peer/shared/files"
	"github.com/underlay/underlay/peer/shared/ipns"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/peer/shared/settings"
)

// Open starts a peer on its data directory. It locks the directory, and starts serving other peers.
// The peer takes part in the cluster when Serve runs.
//
// If the consensus data is damaged, Open blocks until the other members have replaced this peer.
// Cancelling ctx ends only that wait. On a copied disk Open waits only briefly for the replacement,
// and then returns a restored peer, which does not join the cluster.
func Open(ctx context.Context, o Options) (*Peer, error) {
	o.State = cmp.Or(o.State, peerstate.New(peerstate.Starting))
	p, damage := open(ctx, o, false)
	if !errors.Is(damage, datadir.ErrDamaged) {
		return p, damage
	}
	brief, cancel := context.WithTimeout(ctx, leaderTimeout(o))
	defer cancel()
	err := replaceIdentity(brief, o, damage)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		if p, err := open(ctx, o, true); !errors.Is(err, datadir.ErrDamaged) {
			return p, err
		}
		o.State.Set(peerstate.State{Phase: peerstate.Starting, Reason: errUnreadable})
		err = replaceIdentity(ctx, o, damage)
	}
	if err != nil {
		return nil, err
	}
	o.State.Set(peerstate.State{Phase: peerstate.Starting})
	return open(ctx, o, false)
}

// open opens the parts of a peer. A restored peer only reads its consensus data.
func open(ctx context.Context, o Options, restored bool) (_ *Peer, err error) {
	p := &Peer{
		opts: o, logger: o.Logger, requestLogger: logging.Named(o.Logger, logging.Requests),
		started: time.Now(), diverged: make(chan error, 1), restored: restored,
	}
	p.exclusion.OnRemoval = p.onRemoval
	p.Tune(o.Tuning)
	defer func() {
		if err != nil {
			err = errors.Join(err, p.Close())
		}
	}()
	ctx = context.WithoutCancel(ctx)
	for _, open := range []func(context.Context) error{
		p.openDir, p.readCheckpoint, p.openLocalSettings, p.openNode, p.openHost, p.openConsensus,
		p.openIPNS, p.openSettings, p.openReconciler, p.openUsage, p.openMembers, p.openCalls,
		p.openPrefetcher, p.openReads, p.openPins, p.openMover, p.listenToMembers, p.openFiles,
		p.openPublic, p.openMethods, p.openRemovals, p.registerResources, p.registerYield,
		p.openOutages,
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
	p.dir, err = datadir.Open(p.opts.Dir)
	if err != nil {
		return err
	}
	p.identity, err = p.dir.Identity()
	if err != nil {
		return err
	}
	p.secrets, err = openSecrets(p.dir, p.opts)
	return err
}

// openSecrets reads the cluster's secrets. A standalone peer generates one if there is none.
func openSecrets(dir *datadir.Dir, o Options) (*secrets.Secrets, error) {
	secret, generated, err := dir.Secret(o.Secret, o.Discovery == nil)
	if generated && !o.Volunteer {
		o.Logger.Info("made a cluster secret; peers that join this one need the same", "file",
			dir.SecretFile())
	}
	if err != nil {
		return nil, err
	}
	return secrets.Open(secrets.Options{File: dir.Secrets(), SecretFile: dir.SecretFile(),
		Logger: o.Logger}, secret)
}

// openLocalSettings reads this peer's local copy of the node's settings, which the node needs to
// start.
func (p *Peer) openLocalSettings(context.Context) error {
	faults := func(c *kuboconfig.Config) []error { // called only on an open peer
		errs := ipfs.CheckIsolation(p.node, c)
		if p.opts.CheckIPFS != nil {
			errs = append(errs, p.opts.CheckIPFS(c)...)
		}
		return errs
	}
	p.localSettings = settings.OpenLocal(settings.LocalOptions{
		File: p.dir.Settings(), Write: disk.WritePrivate, Public: p.opts.Public,
		Override: p.opts.ConfigureIPFS, Validate: faults, Sealer: p.secrets, Logger: p.logger,
	})
	return nil
}

func (p *Peer) openNode(ctx context.Context) (err error) {
	p.node, err = ipfs.Open(ctx, ipfs.Options{
		Dir: p.dir.IPFS(), Public: p.opts.Public, BuildConfig: p.localSettings.BuildConfig,
		CloseTimeout: p.opts.CloseTimeout,
		Logger:       logging.Named(p.logger, logging.Blocks), Space: p.tuning.Load().Space,
		OnPutError: p.opts.NoteFailure, Disks: &p.disks, Traffic: p.opts.Traffic, Cold: p.opts.Cold,
		Denies: p.opts.Denies, State: p.opts.State,
	})
	if err != nil {
		return err
	}
	p.onClose("IPFS node", func() error { return ipfs.Close(p.node) })
	p.localPins, err = ipfs.NewLocalPins(p.node, p.opts.Dials)
	if err != nil {
		return err
	}
	if p.opts.Fatal != nil {
		p.localPins.OnStoreFailure(p.opts.Fatal)
	}
	p.maintainer = ipfs.NewMaintainer(p.node, p.localPins, logging.Named(p.logger, logging.Blocks))
	return nil
}

func (p *Peer) openHost(context.Context) (err error) {
	p.bandwidth = link.NewTraffic()
	var h host.Host
	// A restored peer does not listen, because no other peer may reach it under its old identity.
	if p.restored {
		h, err = link.OpenDialOnlyHost(libp2p.Identity(p.identity.PrivateKey), p.secrets.Network)
	} else {
		h, err = link.OpenHost(link.HostOptions{
			Listen: p.opts.Listen, Announce: p.opts.Announce, Key: p.identity.PrivateKey,
			Secrets: p.secrets.Network, Bandwidth: p.bandwidth,
		})
	}
	if err != nil {
		return err
	}
	p.host = link.NewAdmission(h)
	p.onClose("cluster host", p.host.Close)
	return nil
}

func (p *Peer) openConsensus(ctx context.Context) (err error) {
	if err := p.dir.CheckOriginal(); err != nil && !p.restored {
		return err
	}
	p.consensus, err = consensus.Open(consensus.Options{
		Dir:       p.dir.Cluster(),
		Host:      p.host,
		Logger:    logging.Named(p.logger, logging.Consensus),
		Loops:     loops.SetOf(ctx),
		Heartbeat: p.opts.Heartbeat,
		DeadAfter: p.opts.DeadAfter,
		Profile:   members.ProfileOf,
		Draining:  members.DrainingMembers,
		CheckGone: members.MachineGoneCheck(p.opts.Machines),
		Replaced:  members.IsReplaced,
		PinSize: func(ctx context.Context, pin clusterapi.Pin, most uint64) (bytes uint64, known bool) {
			bytes, known, err := p.localPins.Size(ctx, pin, most)
			return bytes, known && err == nil
		},
		NotMemberReason: p.notMemberError,
		ExpectsNoLeader: p.expectsNoLeader,
		ReadOnly:        p.restored,
		Now:             p.Now,
		Observe:         p.opts.Observe,
		Disks:           &p.disks,
		Tracer:          p.opts.Tracer,
		Fatal:           p.endConsensus,
	})
	if errors.Is(err, consensus.ErrCorrupt) || errors.Is(err, consensus.ErrDiverged) {
		err = fmt.Errorf("%w: %w", datadir.ErrDamaged, err)
	}
	if err != nil {
		return fmt.Errorf("open replicated pinset: %w", err)
	}
	p.onClose("replicated pinset", p.consensus.Close)
	p.startedEmpty = !p.consensus.HasState()
	return nil
}

// openIPNS opens the keys and the names of the cluster, and the node that uses them.
func (p *Peer) openIPNS(context.Context) (err error) {
	note := p.opts.NoteFailure
	if note == nil {
		note = func(_ context.Context, err error) error { return err }
	}
	p.keys = keys.New(p.consensus, p.secrets)
	p.ipns, err = ipns.New(ipns.Options{
		Node: p.node, Values: p.consensus, Keys: p.keys, OnError: note, Now: p.Now,
		Sites: p.opts.SitesDomain, Nodes: p.nodeIDs, Logger: p.logger,
		CommitRecord: p.followName, Leads: p.consensus.Leads, Public: p.opts.Public,
	})
	if err != nil {
		return err
	}
	p.onClose("IPNS", p.ipns.Close)
	p.connector = ipfs.NewConnector(p.Node(), p.localPins, p.dir.IPFS())
	return nil
}

func (p *Peer) openSettings(context.Context) error {
	// Remove the scratch repository that a killed process may have left behind.
	if err := os.RemoveAll(p.dir.Scratch()); err != nil {
		return fmt.Errorf("clear scratch repository: %w", err)
	}
	p.settings = settings.New(settings.Options{
		Local: p.localSettings, Cluster: p.consensus, Scratch: p.dir.Scratch(),
		Write: func(tree map[string]any) error {
			if err := ipfs.SetConfig(p.node.Repo, p.dir.IPFS(), tree); err != nil {
				return err
			}
			if p.opts.OnIPFSChange != nil {
				p.opts.OnIPFSChange()
			}
			return ipfs.ApplyFilters(p.node)
		},
	})
	return nil
}

func (p *Peer) openReconciler(context.Context) error {
	p.reconciler = reconcile.New(reconcile.Options{
		ID: p.ID(), Name: p.opts.Name, Node: reconcile.KuboNode(p.node), Pins: p.localPins,
		Feed: p.consensus, Edge: p.opts.Edge, Workers: p.opts.PinWorkers, Logger: p.logger,
		OnRelease:  p.maintainer.Release,
		Checkpoint: p.takeCheckpoint(),
		Members:    func(ctx context.Context) ([]peer.ID, error) { return p.members.StoringMembers(ctx) },
		Share:      func(pin clusterapi.Pin) ipfs.Sharing { return p.downloads.NewFetch(pin) },
		Confirmed: func(ctx context.Context, pin clusterapi.Pin, index uint64) bool {
			return p.holdings.Confirmed(ctx, pin, index)
		},
	})
	p.localPins.CollectOnlyIf(p.reconciler.Checked)
	p.localPins.ProtectAlso(p.reconciler.EachPendingPin)
	p.localPins.OnDamage(p.reconciler.Rescan)
	return nil
}

func (p *Peer) openPins(context.Context) error {
	p.holdings = holdings.Open(holdings.Options{
		Host: p.members.CallHost(), Pinset: p.consensus, Local: p.reconciler,
		LastKnown: p.members.LastKnown, Alive: p.members.Contacts.Alive,
		WithoutEdges: p.members.WithoutEdges, Disks: &p.disks, ReadBack: p.reads.Pin,
		AckReplicas:  func() int { return p.tuning.Load().AckReplicas },
		StallTimeout: func() time.Duration { return p.tuning.Load().AckTimeout },
		Logger:       p.requestLogger, Tracer: p.opts.Tracer,
	})
	p.onClose("questions about pins", p.holdings.Close)
	p.downloads = downloads.Open(downloads.Options{Host: p.members.CallHost(),
		Has: p.node.Blockstore.Has, Members: p.members.StoringMembers, Alive: p.members.Contacts.Alive})
	p.onClose("shared downloads", p.downloads.Close)
	p.pinset = pins.New(pins.Options{
		ID: p.ID(), Consensus: p.consensus, Node: p.localPins, DAG: p.node.DAG, Reconciler: p.reconciler,
		SizeOn: func(ctx context.Context, member peer.ID, c clusterapi.Cid) (uint64, error) {
			ctx, stop := link.UntilSilent(ctx, member, p.members.Contacts.Alive)
			defer stop()
			return p.methods.size.Call(ctx, member, c)
		},
		Blocks: p.node.Blockstore, MemberBlocks: p.members.Blocks(), Transport: p.Transport(),
		Prefetcher: p.prefetcher, PrefetchHolders: p.prefetchHolders,
		Holdings: p.holdings, Cluster: p.members.Cluster, Alive: p.members.Contacts.Alive, Now: p.Now,
		ReserveSpace: p.members.Contacts.ReserveSpace,
		Policy:       replication.New(p.consensus, p.opts.copies()),
		AckReplicas:  func() int { return p.tuning.Load().AckReplicas }, Logger: p.logger,
		AckTimeout: func() time.Duration { return p.tuning.Load().AckTimeout },
	})
	p.Handle("POST "+spill.Path, spill.Handler(p.pinset.NewSpillSpace))
	return nil
}

func (p *Peer) openCalls(context.Context) error {
	p.calls = link.NewCalls(p.members.CallHost(), p.servedMembers)
	p.onClose("requests of members", p.calls.Close)
	return nil
}

func (p *Peer) openFiles(context.Context) (err error) {
	p.files, err = files.Open(files.Options{
		ID: p.ID(), Node: p.node, Consensus: p.consensus, Sync: p.localPins.SyncBlocks,
		Transport: p.Transport(), Edge: p.opts.Edge, HeldElsewhere: p.filesHeldElsewhere,
		Alive: p.members.Contacts.Alive, Stores: p.Stores, Hold: p.localPins.HoldAll,
		Losses: p.localPins.Losses, HasTree: p.localPins.HasTree, Doubt: p.localPins.Doubt,
		IsStoredLeaf: p.localPins.IsStoredLeaf, Logger: p.logger, OnStep: p.opts.OnFilesStep,
	})
	if err != nil {
		return err
	}
	p.onClose("files", p.files.Close)
	p.localPins.ProtectAlso(p.files.Protected)
	return nil
}

// registerYield makes Close hand over leadership, so that the other members need no election.
func (p *Peer) registerYield(context.Context) error {
	p.onClose("leadership", func() error {
		if err := p.YieldLeadership(context.Background()); err != nil {
			p.logger.Warn("could not hand over leadership; the others will elect a leader", "error", err)
		}
		return nil
	})
	return nil
}
