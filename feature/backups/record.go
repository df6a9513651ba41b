package backups

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/peer/link"
)

// The IDs of the two replicated records: the ledger, and the list of sources.
const (
	ledgerID  = "ledger"
	sourcesID = "sources"
)

// ledger is the cluster's record of its backups. No backup contains it.
type ledger struct {
	// Cluster is the ID that this cluster writes into its snapshots. Continues is the ID of another
	// cluster's snapshot, after which this cluster may add snapshots.
	Cluster   string `json:"cluster,omitempty"`
	Continues string `json:"continues,omitempty"`
	// LatestRanks maps each destination to the rank of the last snapshot that this cluster has begun
	// to write there. AuthenticatedFrom is the rank of the first snapshot that this cluster has
	// authenticated. A member of release 0.4 drops both fields.
	LatestRanks       map[string]string `json:"heads,omitempty"`
	AuthenticatedFrom string            `json:"proven,omitempty"`

	Latest           *repository.Summary `json:"latest,omitempty"`
	Complete         *repository.Summary `json:"complete,omitempty"`
	Writer           string              `json:"writer,omitempty"`   // the peer ID of Latest's author
	Place            string              `json:"place,omitempty"`    // the destination of Latest
	OwnDisk          string              `json:"own_disk,omitempty"` // see api.Backups
	UnrecordedDamage []string            `json:"unnoted,omitempty"`  // see package repository

	// Secret is the fingerprint (mark) of the cluster's secret at the last backup or restore. Release
	// 0.4 leaves it empty.
	Secret string `json:"secret,omitempty"`

	Failure      string    `json:"failure,omitempty"`
	FailingSince time.Time `json:"failing_since,omitzero"`
	NotBefore    time.Time `json:"not_before,omitzero"` // the earliest next scheduled backup

	Check *repository.CheckResult `json:"check,omitempty"`
	repository.CheckCursor

	// Job is the latest job. Previous is the job before it, kept for clients that still await its
	// result.
	Job      *job `json:"job,omitempty"`
	Previous *job `json:"previous,omitempty"`
	// Restore is the latest restore job that is older than the job in Previous. It is kept because
	// holders may find damage in its snapshot many jobs later.
	Restore *job `json:"restore,omitempty"`
}

// restoreSource is a snapshot from which the members read after a restore.
type restoreSource struct {
	ID       string    `json:"id"` // the ID of the restore job
	Where    location  `json:"where"`
	Place    string    `json:"place"` // the destination, as messages show it
	Snapshot string    `json:"snapshot"`
	Since    time.Time `json:"since"`
	Peer     string    `json:"peer"` // the ID of the member that began the restore
	// Partial marks the restore of only a part of the snapshot. Such a source serves only pinned
	// content, and only once the restore is Committed.
	Partial   bool   `json:"partial,omitempty"`
	Committed bool   `json:"committed,omitempty"`
	After     uint64 `json:"after,omitempty"` // the last log entry before the restore
	// Lost is the number of pins and file trees with damaged blocks. While it is above zero, the
	// source stays open to serve their intact blocks.
	Lost    int    `json:"lost,omitempty"`
	Waiting string `json:"waiting,omitempty"`
	Error   string `json:"error,omitempty"`
}

// sourceList is the record with the sources. It changes much less often than the ledger.
type sourceList struct {
	All []restoreSource `json:"all"`
}

// backupState is the content of both replicated records: the ledger, and the list of sources.
type backupState struct {
	ledger
	sources []restoreSource
}

func (l *ledger) running() bool { return l.Job != nil && !l.Job.ended() }

// push makes j the latest job.
func (l *ledger) push(j *job) {
	if l.Previous != nil && l.Previous.Began {
		l.Restore = l.Previous
	}
	l.Previous, l.Job = l.Job, j
}

// jobByID returns the job with an ID, or nil if the ledger no longer has it.
func (l *ledger) jobByID(id string) *job {
	for _, j := range []*job{l.Job, l.Previous, l.Restore} {
		if j != nil && j.ID == id {
			return j
		}
	}
	return nil
}

// sourceByID returns nil for a source that has ended.
func (b *backupState) sourceByID(id string) *restoreSource {
	if i := slices.IndexFunc(b.sources, func(s restoreSource) bool { return s.ID == id }); i >= 0 {
		return &b.sources[i]
	}
	return nil
}

// read returns a consistent view of the ledger and the sources, including all acknowledged changes
// unless ctx allows stale reads.
func (b *Backups) read(ctx context.Context) (backupState, error) {
	l, err := b.ledger.Get(ctx, ledgerID)
	for ctx = consensus.WithStale(ctx); err == nil; {
		s, failure := b.sources.Get(ctx, sourcesID)
		// The ledger and the sources are consistent if a second read of the ledger has the same revision.
		before := l.Revision
		if l, err = b.ledger.Get(ctx, ledgerID); failure != nil || err == nil && l.Revision == before {
			return backupState{l.Value, s.Value.All}, failure
		}
	}
	return backupState{}, err
}

// change edits the ledger and the sources in one commit. edit may be called several times.
func (b *Backups) change(ctx context.Context, edit func(*backupState) error) error {
	_, err := b.state.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		return b.decide(ctx, edit)
	}, consensus.CommitOptions{})
	return err
}

// decide calls edit on the ledger and the sources, and returns the operations that commit the
// result. The operations write each changed record, and only check the revision of an unchanged
// record.
func (b *Backups) decide(ctx context.Context, edit func(*backupState) error) ([]pinset.Op, error) {
	l, err := b.ledger.Get(ctx, ledgerID)
	if err != nil {
		return nil, err
	}
	s, err := b.sources.Get(ctx, sourcesID)
	if err != nil {
		return nil, err
	}
	// Changes are detected by comparing the encoded ledger before and after the callback edit. A
	// shallow copy would miss changes to the jobs, which are pointers.
	before, err := b.ledger.Codec.Encode(l.Value)
	if err != nil {
		return nil, err
	}
	r := backupState{l.Value, slices.Clone(s.Value.All)}
	if err := edit(&r); err != nil {
		return nil, err
	}
	l.Value = r.ledger
	after, err := b.ledger.Codec.Encode(l.Value)
	if err != nil {
		return nil, err
	}
	onLedger := b.ledger.Require(l)
	if !bytes.Equal(before, after) {
		onLedger = b.ledger.Set(l)
	}
	return []pinset.Op{onLedger, b.sourcesOp(s, r.sources)}, nil
}

// sourcesOp returns the operation that stores the edited list of sources. For an unchanged list,
// the operation only checks the record's revision.
func (b *Backups) sourcesOp(r records.Record[sourceList], edited []restoreSource) pinset.Op {
	switch {
	case slices.Equal(edited, r.Value.All):
		return b.sources.Require(r)
	case len(edited) == 0:
		return b.sources.Delete(r)
	}
	r.Value.All = edited
	return b.sources.Set(r)
}

// Status describes the backups, including all acknowledged changes unless ctx allows stale reads.
// It does not read the destination.
func (b *Backups) Status(ctx context.Context) (api.Backups, error) {
	r, err := b.read(ctx)
	mark, unknown := trial.Read(consensus.WithStale(ctx), b.state) // the read has caught up
	settings := b.o.Settings()
	status := api.Backups{To: settings.To, Every: settings.Every.Seconds(),
		Latest: apiSnapshot(r.Latest), Place: r.Place, OwnDisk: r.OwnDisk, Failure: r.Failure,
		FailingSince: r.FailingSince, Check: (*api.BackupCheck)(r.Check),
		OldSecret: b.hasRotated(r.ledger), Trial: new(mark.Revision > 0)}
	if s := apiSnapshot(r.Complete); s != nil && s.Complete {
		status.Complete, status.OldSecret = s, status.OldSecret || b.isOldSecret(s.SecretMark)
	}
	if r.Job != nil {
		status.Job = new(r.Job.toAPI())
	}
	for _, s := range r.sources {
		status.Filling = append(status.Filling, s.toAPI())
	}
	return status, cmp.Or(err, unknown)
}

// apiSnapshot converts a stored summary for the API. It recomputes whether the snapshot is
// complete, because release 0.4 evaluates that less strictly.
func apiSnapshot(s *repository.Summary) *api.Snapshot {
	if s == nil {
		return nil
	}
	return new(api.Snapshot(s.Evaluated()))
}

// hasRotated reports whether the secret has changed since the last backup.
func (b *Backups) hasRotated(l ledger) bool {
	return l.Latest != nil && b.isOldSecret(l.Secret)
}

// isOldSecret reports whether mark is the fingerprint of an earlier secret of the cluster. Release
// 0.4 stored no fingerprint, so an empty mark stands for the cluster's first secret.
func (b *Backups) isOldSecret(mark string) bool {
	secrets := b.peer.Secrets()
	return cmp.Or(mark, link.Fingerprint(secrets.First())) != secrets.Mark()
}

func (s restoreSource) toAPI() api.Filling {
	return api.Filling{Snapshot: s.Snapshot, Place: s.Place, Since: s.Since, Waiting: s.Waiting,
		Error: s.Error, Lost: s.Lost}
}
