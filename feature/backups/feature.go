// Package backups saves the state and all content of the cluster to a directory or a bucket, on a
// schedule and on request, and restores them. Package repository reads and writes the files.
//
// Its nouns:
//
//   - A snapshot is one backup with content. A destination, or place, is the directory or bucket
//     that has the snapshots. The chain is the snapshots there that this cluster has written.
//   - A job is a backup, check, prune or restore, see package jobs. A run is one attempt at it.
//   - The ledger is the replicated record with the latest jobs and their results.
//   - A source is a snapshot from which the members read blocks after a restore. The block exchange
//     uses it as a fallback source, through a sourceReader. The holders are filling until they have
//     them all.
//   - A snapshot's rank is a string that sorts it after the earlier snapshots of its destination.
//   - A probe asks a member whether it can reach a destination, and for the latest snapshot there.
//     A location is a destination's address with its S3 access key.
//   - A folder is an opened destination, see package folder. A repository reads and writes the
//     snapshots in a folder. Its catalog is a local index of the blocks in the destination's packs.
//   - A root is a pin or a file tree in a snapshot. A problem is a damaged file or missing content.
//     A snapshot is complete if all its content can be restored at once.
//   - An archived file is in an S3 archive storage class, and is unreadable until it is thawed.
//   - A snapshot is authenticated if it proves that its author had the cluster's secret. A partial
//     restore brings back only a part of a snapshot, such as one bucket.
//
// Promise: the cluster runs one job at a time. The job is a replicated record, so it resumes after
// a restart, or on another member. A cluster adds a snapshot to a destination only if its
// ledger knows the latest one there. After a restore the members read from the destination until
// the holders have the content.
//
// Not promised: that a directory is safe. It may be on the same disk as the peer's data.
//
// Start reading at record.go. start.go starts jobs, run.go runs them, chain.go knows the
// cluster's own snapshots, and fallback.go serves the blocks of a restore.
package backups

import (
	"context"
	"log/slog"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/jobs"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/webget"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/backup"
)

// Options configure the backups. All are required.
type Options struct {
	Accounts Accounts
	Buckets  Buckets
	Settings func() Settings // returns the current settings
	Logger   *slog.Logger
}

// Accounts has the methods of package accounts that backups need.
type Accounts interface {
	peer.Accounts
	// Administrator returns the name of the admin credential in a replicated value from a backup, or
	// "" if the value is no such credential.
	Administrator(key string, data []byte) string
}

// Buckets has the methods of package buckets that backups need.
type Buckets interface {
	EachPrivatized(ctx context.Context, f func(id string, since time.Time, done bool)) error
	EachSaved(f func(id, name string)) backup.Visitor
}

// Settings are this peer's settings for backups.
type Settings struct {
	To string // the destination; empty: none
	S3 api.S3Access
	// Every is the interval of scheduled backups. CheckEvery is the interval at which each pack is
	// verified. Zero disables either.
	Every, CheckEvery time.Duration
	// ScheduledRate and RequestedRate limit the bytes per second of scheduled and of requested jobs.
	// Zero means no limit.
	ScheduledRate, RequestedRate uint64
	Keep                         repository.Retention
}

// Backups is this peer's part in the cluster's backups. Any goroutine may use it.
type Backups struct {
	o        Options
	peer     *peer.Peer
	state    *consensus.Consensus
	exchange *exchange.Exchange
	dir      string // the directory for catalogs and temporary files

	ledger   records.Table[ledger]
	sources  records.Table[sourceList]
	fallback *fallbackSource
	progress progressTracker

	// The HTTP clients for S3 destinations. The restricted one is for callers who may not connect to
	// arbitrary addresses.
	web, restricted *http.Client

	activeProbes atomic.Int32 // the number of destination listings in progress, see maxProbes
	probeRPC     *link.Method[*snapshotQuery, probeResult]
	listRPC      *link.Method[*fileRequest, fileListing]
	readRPC      *link.Method[*fileRequest, []byte]
	needRPC      *link.Method[*string, sourceNeed]
}

// Open returns a peer's backups.
func Open(p *peer.Peer, o Options) (*Backups, error) {
	members, err := ipfs.Members(p.Node())
	if err != nil {
		return nil, err
	}
	b := &Backups{o: o, peer: p, state: p.Replicated(), exchange: members,
		dir:        filepath.Join(p.Options().Dir, "backups"),
		web:        webget.NewClientWithTimeout(nil, idleTimeout),
		restricted: webget.NewClient(p.Options().Dials),
		ledger:     records.NewTable[ledger](p.Replicated(), space.Backup+"/"),
		sources:    records.NewTable[sourceList](p.Replicated(), space.Backup+"/")}
	// The ledger and the sources are sealed, because they may contain S3 access keys.
	b.ledger.Sealer, b.sources.Sealer = p.Secrets(), p.Secrets()
	b.probeRPC = link.NewMethod(p, "/backups/sighting", probeTimeout, b.serveProbe)
	b.listRPC = link.NewMethod(p, "/backups/listing", 0, b.serveList)
	b.readRPC = link.NewMethod(p, "/backups/piece", idleTimeout, b.serveRead)
	b.needRPC = link.NewMethod(p, "/backups/need", link.CallTimeout, b.serveNeed)
	if err := b.removeCatalogs(); err != nil {
		o.Logger.Warn("cannot remove the catalog of an earlier restore", "error", err)
	}
	b.fallback = newFallbackSource(b)
	members.UseFallbackSource(b.fallback)
	return b, nil
}

// Feature describes the backups to the daemon.
func (b *Backups) Feature() feature.Feature {
	return feature.Feature{Routes: b.routes(), Serve: b.serve, Close: b.fallback.close,
		Overview: b.section()}
}

func (b *Backups) serve(ctx context.Context) error {
	runner := jobs.Runner{Name: "run backup jobs", State: b.state, Space: space.Backup,
		Logger: b.o.Logger, Begin: b.beginOwn}
	return runner.Serve(ctx,
		runner.OnChange("offer the backup as a source of blocks", b.fallback.follow),
		runner.OnChange("close the sources of restores", b.endSources), b.schedule)
}
