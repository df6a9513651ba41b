package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync/atomic"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/folder"
)

// maxRounds bounds how often one backup captures the state. Clients may remove content between the
// state and the copy. The next round then has a state without it, and little left to copy.
const maxRounds = 3

// maxAttempts bounds the fresh starts of one backup, after a rotation or in a full destination.
const maxAttempts = 3

// ErrBlockMissing reports a block that no member has.
var ErrBlockMissing = errors.New("no member has the block")

// Backup describes a new snapshot.
type Backup struct {
	Cluster string // see Snapshot
	// CheckChain may refuse the destination's snapshots, before anything is written.
	CheckChain func(all []Snapshot) error
	// Capture calls f once, with a consistent view of the cluster's state.
	Capture func(ctx context.Context, f func(ClusterState) error) error
	// Block returns a block of the cluster. After any error other than ErrBlockMissing itself, the
	// block counts as unavailable and not as lost. It is called concurrently.
	Block func(ctx context.Context, c cid.Cid) ([]byte, error)
	// NeverFound reports whether a root is still pinned, and the cluster has never had its content.
	// Such a root is no reason to start again. The function may be nil.
	NeverFound func(ctx context.Context, root cid.Cid) bool
	// Announce is JobHooks.CheckExclusive for the last write, which makes a snapshot with this rank
	// visible.
	Announce func(ctx context.Context, rank string) error
	// Purge gives up all packs with unused blocks, as if a bucket had just become private.
	Purge bool
	Keep  Retention // for a destination that is full
	Rate  uint64    // bytes a second; 0: no limit
}

// ClusterState is a consistent view of the cluster: its replicated state, and the roots to save.
type ClusterState struct {
	State func(io.Writer) error
	// Roots calls f for each root, or with the reason why one is unknown.
	Roots      func(f func(Root, error) error) error
	Privatized PrivatizedBuckets
}

// backupRun is a running Save.
type backupRun struct {
	*Repository
	Backup
	hooks   *countingHooks
	limiter byteLimiter

	// These describe the destination at the start of an attempt.
	earlier      []Snapshot
	previous     Snapshot  // the latest earlier snapshot
	previousUsed packUsage // the packs of previous; nil if unknown

	rewrite map[packID]bool // packs whose blocks are written again
	purging map[packID]bool // the packs in rewrite that a purge gives up
	last    string          // the greatest name of a pack, or rank of a snapshot
}

// countingHooks wraps JobHooks, and adds up the written bytes.
type countingHooks struct {
	JobHooks
	written atomic.Uint64
}

// CountBytes implements JobHooks.
func (c *countingHooks) CountBytes(read, written int) {
	c.written.Add(uint64(written))
	c.JobHooks.CountBytes(read, written)
}

// draft is an unpublished snapshot whose blocks are in the destination.
type draft struct {
	Summary
	state, roots      *Part
	privatized        PrivatizedBuckets
	lastOldPack       string  // later packs were written after the changes in privatized
	rootErrors        []error // why roots are not in the list
	memberUnreachable bool    // see copier
	mayImprove        bool    // a root lacks blocks that a later state may not need
	purged            bool
	used              packUsage
}

// reset empties a draft, and removes its files.
func (d *draft) reset() {
	d.state.Close()
	d.roots.Close()
	*d = draft{}
}

// Save makes a snapshot, and evaluates whether it is complete. It writes only the blocks missing
// from the destination, so it also resumes an interrupted backup. Content that it cannot read is
// reported, and the rest is saved.
func (repo *Repository) Save(ctx context.Context, b Backup, w JobHooks) (Snapshot, error) {
	s := &backupRun{Repository: repo, Backup: b, hooks: &countingHooks{JobHooks: w},
		limiter: newByteLimiter(b.Rate)}
	d := new(draft)
	defer d.reset()
	for attempt := 1; ; attempt++ {
		made, err := s.attempt(ctx, d)
		switch {
		case err == nil:
			return made, nil
		case attempt == maxAttempts:
		case errors.Is(err, errRotated):
			continue
		case errors.Is(err, folder.ErrFull):
			freed, failure := s.pruneForSpace(ctx, d)
			if freed && failure == nil {
				continue
			}
			err = errors.Join(err, failure)
		}
		return Snapshot{}, err
	}
}

func (b *backupRun) attempt(ctx context.Context, d *draft) (Snapshot, error) {
	d.reset()
	if err := b.begin(ctx); err != nil {
		return Snapshot{}, err
	}
	for round := 1; round == 1 || d.mayImprove && round <= maxRounds; round++ {
		privatized, after := d.privatized, d.lastOldPack
		d.reset()
		if err := b.prepare(ctx, d); err != nil {
			return Snapshot{}, err
		}
		if round > 1 && privatized.covers(d.privatized) {
			d.lastOldPack = after
		}
	}
	if err := b.purge(ctx, d); err != nil {
		return Snapshot{}, err
	}
	return b.publish(ctx, d)
}

// begin reads the destination.
func (b *backupRun) begin(ctx context.Context) (err error) {
	b.hooks.Step("reading the lists")
	if b.earlier, err = b.Snapshots(ctx); err != nil {
		return err
	}
	if err := b.CheckChain(b.earlier); err != nil {
		return err
	}
	if err := b.sync(ctx, nil); err != nil {
		return err
	}
	b.previous, b.previousUsed = Snapshot{}, nil
	if len(b.earlier) > 0 {
		b.previous = b.earlier[len(b.earlier)-1]
	}
	if len(b.previous.Parts) > 0 && !b.previous.Suspect() {
		b.previousUsed, _ = b.usageOf(ctx, b.previous) // an error only delays a rewrite
	}
	b.rewrite, b.purging = b.catalog.unusablePacks(), nil
	maps.Copy(b.rewrite, b.catalog.sparsePacks(b.previous, b.previousUsed))
	b.last = b.previous.Rank()
	for _, p := range b.catalog.packs {
		b.last = max(b.last, p.name)
	}
	return nil
}

// pruneForSpace prunes a full destination. It leaves the packs with which the backup would resume.
func (b *backupRun) pruneForSpace(ctx context.Context, d *draft) (freed bool, err error) {
	if err := b.sync(ctx, nil); err != nil { // the catalog has packs whose upload has failed
		return false, err
	}
	if err := b.findUsedPacks(ctx, d); err != nil {
		return false, err
	}
	maps.DeleteFunc(d.used, func(name string, bytes int64) bool {
		return b.catalog.packs[idOf(name)].isSparse(bytes)
	})
	pruned, err := b.prune(ctx, b.Keep, d.used, false, b.hooks)
	return pruned.Packs+pruned.Snapshots > 0, err
}

// prepare takes the state, and copies its blocks.
func (b *backupRun) prepare(ctx context.Context, d *draft) error {
	b.hooks.Step("saving the state")
	d.Taken, d.SecretMark, d.lastOldPack = b.o.Now().UTC(), b.o.Secrets.Mark(), b.last
	if err := b.Capture(ctx, func(m ClusterState) error { return b.capture(m, d) }); err != nil {
		return fmt.Errorf("save the state: %w", err)
	}
	return b.copyAndConfirm(ctx, d)
}

func (b *backupRun) copyAndConfirm(ctx context.Context, d *draft) (err error) {
	b.hooks.Step("copying content")
	if d.memberUnreachable, err = b.copyBlocks(ctx, d.roots); err != nil {
		return err
	}
	if err := b.catalog.flush(); err != nil {
		return err
	}
	b.hooks.Step("confirming the content")
	return b.findUsedPacks(ctx, d)
}

// findUsedPacks finds the packs that the new snapshot needs, and counts the roots with missing
// blocks.
func (b *backupRun) findUsedPacks(ctx context.Context, d *draft) error {
	d.Lacking, d.Bytes, d.mayImprove = 0, 0, false
	walk := b.catalog.newAuditWalk()
	err := d.roots.eachRoot(func(r Root) error {
		causes, err := walk.lossCauses(ctx, r)
		if len(causes) > 0 {
			d.Lacking++
			d.mayImprove = d.mayImprove || r.Tree || b.NeverFound == nil || !b.NeverFound(ctx, r.Cid)
		}
		return err
	})
	d.used = make(packUsage, len(walk.used))
	for id, bytes := range walk.used {
		p := b.catalog.packs[id]
		d.used[p.name] = bytes
		d.Bytes += uint64(p.listedSize)
	}
	d.Complete = len(d.rootErrors) == 0 // Summary.Evaluated checks the other conditions
	return err
}

func (b *backupRun) capture(m ClusterState, d *draft) (err error) {
	d.privatized = m.Privatized
	if d.state, err = b.compress(m.State); err != nil {
		return err
	}
	d.roots, err = b.compress(func(w io.Writer) error {
		var record []byte
		return m.Roots(func(r Root, unknown error) error {
			if unknown != nil {
				d.rootErrors = append(d.rootErrors, unknown)
				return nil
			}
			d.Roots++
			record = appendRoot(record[:0], r)
			_, err := w.Write(record)
			return err
		})
	})
	return err
}

// reportMissing reports each root that is incomplete in the new snapshot.
func (b *backupRun) reportMissing(ctx context.Context, d *draft) error {
	for _, err := range d.rootErrors {
		b.hooks.Report(Problem{Reason: err.Error()})
	}
	if d.Lacking == 0 {
		return nil
	}
	reason := "no member has all of its blocks"
	if d.memberUnreachable {
		reason = "some of its blocks are missing, and not all members have answered"
	}
	walk := b.catalog.newAuditWalk()
	return d.roots.eachRoot(func(r Root) error {
		causes, err := walk.lossCauses(ctx, r)
		if len(causes) > 0 {
			b.hooks.Report(Problem{Cid: r.Cid.String(), Name: r.Name, Reason: reason})
		}
		return err
	})
}
