package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"syscall"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/fault"
)

var (
	errMemberUnreachable = errors.New("not all members have answered")
	// errPartialPurge fails a job whose backup has succeeded.
	errPartialPurge = errors.New("not finished")
)

// backUp makes a snapshot, and prunes old ones. A scheduled backup also verifies some packs.
func (r *run) backUp(ctx context.Context, repo *repository.Repository) error {
	made, err := r.saveSnapshot(ctx, repo)
	if errors.Is(err, folder.ErrFull) {
		return fmt.Errorf("%w; make room there or keep fewer snapshots. The next backup resumes with "+
			"the packs of this one, unless \"underlay backup prune\" removes them", err)
	}
	if err != nil {
		return err
	}
	ownDisk := r.ownDisk()
	if ownDisk != "" {
		r.warn("%s is %s", r.job.Place, human.SameDiskWarning(ownDisk))
	}
	r.edit(func(j *job) { j.Snapshot = &made.Summary })
	err = r.save(ctx, func(now *backupState) {
		now.Latest, now.Writer, now.Place, now.OwnDisk = &made.Summary, r.job.Peer, r.job.Place, ownDisk
		now.Secret = made.SecretMark
		if made.Complete {
			now.Complete = &made.Summary
		}
		if r.job.TakeOver {
			now.Continues = ""
		}
	})
	if err != nil {
		return err
	}
	r.o.Logger.Info("made a backup", "snapshot", made.ID, "complete", made.Complete,
		"written", made.Written)
	err = r.prune(ctx, repo, made.ID)
	if s := r.o.Settings(); r.job.Scheduled && s.Every > 0 && s.CheckEvery > 0 {
		err = errors.Join(err, r.check(ctx, repo,
			repository.Check{RecordDamage: true, From: r.before.CheckCursor,
				Share: float64(s.Every) / float64(s.CheckEvery)}))
	}
	if err != nil {
		return fmt.Errorf("snapshot %s is saved, but the work after it failed: %w", made.ID, err)
	}
	return r.checkPurged(made)
}

// checkPurged fails if a requested purge has left removed content in a snapshot's packs, or behind
// a lock. An automatic purge only warns, because the next backup repeats it.
func (r *run) checkPurged(made repository.Snapshot) error {
	const why = "other blocks in them are readable neither there nor on a member; start the peers " +
		"that are down, or run \"underlay backup check\""
	if r.job.Purge && !made.Purged {
		return fmt.Errorf("%w: snapshot %s is saved, but it keeps packs with removed content: %s, "+
			"and repeat the purge", errPartialPurge, made.ID, why)
	}
	if locked := r.job.Pruned.Locked; r.job.Purge && locked > 0 {
		return fmt.Errorf("%w: snapshot %s is saved without removed content, but the purge has "+
			"skipped %s; backups remove such files once their locks end", errPartialPurge, made.ID,
			human.Plural(locked, "locked file"))
	}
	if made.MayKeepPlaintext() {
		r.warn("the snapshot keeps packs that may have content from before a bucket became private: %s",
			why)
	}
	return nil
}

func (r *run) saveSnapshot(ctx context.Context,
	repo *repository.Repository) (repository.Snapshot, error) {
	keep, err := r.retention(ctx)
	if err != nil {
		return repository.Snapshot{}, err
	}
	cluster := cmp.Or(r.before.Cluster, r.job.ID)
	made, err := repo.Save(ctx, repository.Backup{Cluster: cluster, Capture: r.capture,
		Block: r.blockReader(), NeverFound: r.neverFound, Rate: r.rate(), Keep: keep, Purge: r.job.Purge,
		CheckChain: func(all []repository.Snapshot) error {
			if err := r.before.checkOwn(r.job.Place, all); err != nil && !r.job.TakeOver {
				return err
			}
			return r.save(ctx, func(now *backupState) { now.Cluster = cluster })
		},
		Announce: func(ctx context.Context, rank string) error {
			return r.save(ctx, func(now *backupState) { now.announce(r.job.Place, rank) })
		}}, r)
	if n := repo.ArchivedPacks(); n > 0 {
		r.warn("%s has %s in an archive class of storage, so backups write their content again; "+
			"remove the lifecycle rule that moves them there", r.job.Place, human.Plural(n, "pack"))
	}
	return made, err
}

// ownDisk returns this peer's name if the job's destination is on this peer's disk, or else "".
func (r *run) ownDisk() string {
	if r.onOwnDisk(r.job.Place) {
		return r.job.PeerName
	}
	return ""
}

// onOwnDisk reports whether a destination is on this peer's data disk or root file system. That
// includes a mount point whose disk is not mounted.
func (b *Backups) onOwnDisk(place string) bool {
	return !folder.IsBucket(place) &&
		(disk.SameFileSystem(place, b.peer.Options().Dir) || disk.SameFileSystem(place, "/"))
}

func (r *run) rate() uint64 {
	if r.job.Scheduled {
		return r.o.Settings().ScheduledRate
	}
	return r.o.Settings().RequestedRate
}

// privatizedBuckets lists the buckets that have become private.
func (b *Backups) privatizedBuckets(ctx context.Context) (repository.PrivatizedBuckets, error) {
	all := make(repository.PrivatizedBuckets)
	return all, b.o.Buckets.EachPrivatized(ctx, func(id string, since time.Time, done bool) {
		all.Add(id, repository.Privatization{Since: since, Done: done})
	})
}

func (r *run) capture(ctx context.Context, f func(repository.ClusterState) error) error {
	return r.peer.InReadSnapshot(ctx, func(ctx context.Context) error {
		privatized, err := r.privatizedBuckets(ctx)
		if err != nil {
			return err
		}
		return f(repository.ClusterState{Privatized: privatized,
			State: func(w io.Writer) error {
				write, err := r.peer.Backup(ctx)
				if err != nil {
					return err
				}
				return write(w)
			},
			Roots: func(each func(repository.Root, error) error) error {
				return r.peer.Pinset().Resources.EachGCRoot(ctx, func(k pins.GCRoot) error {
					return each(repository.Root{Cid: k.Cid.Cid, Direct: k.Direct, Tree: !k.Pinned, Name: k.Name},
						k.Err)
				})
			},
		})
	})
}

// blockReader returns the function that reads a block from this peer or another member. It stores
// nothing, and never searches the public network.
func (b *Backups) blockReader() func(context.Context, cid.Cid) ([]byte, error) {
	members := b.exchange.NewSource()
	return func(ctx context.Context, c cid.Cid) ([]byte, error) {
		ctx = exchange.Bulk(blocks.CacheOnly(ctx))
		block, local := b.peer.Node().Blockstore.Get(ctx, c)
		if local == nil {
			return block.RawData(), nil
		}
		if errors.Is(local, packs.ErrCannotRead) {
			return nil, repository.Unreadable{Err: local}
		}
		block, absent, err := members.Get(ctx, c)
		if errors.Is(err, packs.ErrCannotRead) {
			return nil, repository.Unreadable{Err: err}
		}
		if err != nil {
			return nil, err
		}
		if block != nil {
			return block.RawData(), nil
		}
		stores, err := b.peer.Stores(consensus.WithStale(ctx))
		if slices.Contains(stores, b.peer.ID()) && ipld.IsNotFound(local) {
			absent++
		}
		if err != nil || absent < len(stores) {
			return nil, errMemberUnreachable
		}
		return nil, repository.ErrBlockMissing
	}
}

// neverFound implements repository.Backup.NeverFound. A pin has a size once the cluster has had its
// content.
func (b *Backups) neverFound(ctx context.Context, root cid.Cid) bool {
	entry, err := b.peer.Replicated().Local().Entry(ctx, clusterapi.NewCid(root))
	return err == nil && entry.Pin.Defined() && entry.Bytes == 0
}

// pruneOwn runs a requested prune. It deletes nothing if the destination has no snapshot and this
// cluster has never made one, because the packs there may be a copy in progress.
func (r *run) pruneOwn(ctx context.Context, repo *repository.Repository) error {
	all, err := repo.Snapshots(ctx)
	if err != nil {
		return err
	}
	if err := r.before.checkOwn(r.job.Place, all); err != nil {
		return err
	}
	if len(all) == 0 && r.before.Cluster == "" {
		r.edit(func(j *job) { j.Pruned = new(repository.PruneResult) })
		return nil
	}
	return r.prune(ctx, repo, "")
}

// retention returns the rules for keeping snapshots: those in the settings, plus every snapshot
// that a restore still reads.
func (b *Backups) retention(ctx context.Context) (repository.Retention, error) {
	now, err := b.read(ctx)
	keep := b.o.Settings().Keep
	for _, inUse := range now.sources {
		keep.AlsoKeep = append(keep.AlsoKeep, inUse.Snapshot)
	}
	return keep, err
}

func (r *run) prune(ctx context.Context, repo *repository.Repository, expected string) error {
	keep, err := r.retention(ctx)
	if err != nil {
		return err
	}
	keep.Expected = expected
	pruned, err := repo.Prune(ctx, keep, r.job.DryRun, r)
	r.edit(func(j *job) { j.Pruned = &pruned })
	if pruned.Locked > 0 {
		r.o.Logger.Info("the prune has skipped locked files", "files", pruned.Locked)
	}
	return err
}

// checkAll reads a whole destination. It marks damaged files in the destination only if that is the
// configured one, and this cluster may continue its snapshots and is no trial.
func (r *run) checkAll(ctx context.Context, repo *repository.Repository) error {
	if !r.isConfigured(r.job.Where) || trial.Check(ctx, r.state) != nil {
		return r.check(ctx, repo, repository.Check{})
	}
	all, err := repo.Snapshots(ctx)
	if err != nil {
		return err
	}
	how := repository.Check{RecordDamage: r.before.checkOwn(r.job.Place, all) == nil}
	if l := r.before; how.RecordDamage && l.Latest != nil && samePlace(l.Place, r.job.Place) {
		how.Expected = l.Latest.ID
	}
	return r.check(ctx, repo, how)
}

func (r *run) check(ctx context.Context, repo *repository.Repository, how repository.Check) error {
	how.Rate = r.rate()
	result, next, err := repo.Check(ctx, how, r)
	if err != nil {
		return err
	}
	r.edit(func(j *job) { j.Check = &result })
	if !how.RecordDamage {
		return nil
	}
	return r.save(ctx, func(now *backupState) {
		now.Check, now.CheckCursor = &result, next
		// UnrecordedDamage lists the damaged files that could not be marked in the destination. Drop only
		// the entries from before this attempt, and keep those added since.
		now.UnrecordedDamage = slices.DeleteFunc(now.UnrecordedDamage,
			func(name string) bool { return slices.Contains(r.before.UnrecordedDamage, name) })
		now.addUnrecorded(repo.UnrecordedDamage())
	})
}

// explain adds the destination to an error, and a remedy if one is known.
func explain(place string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EROFS), errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%s: %w; the peer's user must own the directory, and its service needs "+
			"ReadWritePaths", place, err)
	}
	return fmt.Errorf("%s: %w", place, err)
}

// isOutage reports whether an error means that the consensus is unavailable for now.
func isOutage(err error) bool {
	return fault.Unavailable(err) || errors.Is(err, consensus.ErrUnknownOutcome) ||
		errors.Is(err, consensus.ErrReadSnapshotEnded)
}
