package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"reflect"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/access"
)

// idleTimeout is the timeout for a destination that sends no data.
const idleTimeout = time.Minute

var errNoDestination = httperr.With(http.StatusConflict, errors.New("no peer has a destination "+
	"for backups; set backup.to to a directory or to s3://BUCKET/PREFIX"))

// location describes a destination in a request. Each member resolves it separately, because a
// directory may exist on only some of them.
type location struct {
	From          string        `json:"from,omitempty"` // a path or URL; empty: the setting backup.to
	S3            folder.Access `json:"s3,omitzero"`
	DialsAnywhere bool          `json:"anywhere,omitempty"` // the caller may reach any address
}

func locationOf(ctx context.Context, p api.BackupPlace) location {
	return location{p.From, folder.Access(p.S3), access.DialsAnywhere(ctx)}
}

// isConfigured reports whether a location is the configured destination, backup.to.
func (b *Backups) isConfigured(at location) bool {
	return at.From == "" || samePlace(at.From, b.o.Settings().To)
}

// open returns a location's folder on this peer, and its name for messages. The optional callback
// waiting is called when the destination asks to slow down.
func (b *Backups) open(ctx context.Context, at location,
	waiting func(error)) (_ folder.Folder, place string, _ error) {
	o := folder.Options{S3: api.S3Access(at.S3), Client: b.web, Data: b.peer.Options().Dir,
		OnThrottle: waiting}
	s := b.o.Settings()
	place = cmp.Or(at.From, s.To)
	switch {
	case place == "":
		return nil, "", errNoDestination
	case at.S3.Key == "" && b.isConfigured(at):
		o.S3 = s.S3
	case !at.DialsAnywhere && at.S3.Endpoint != "":
		o.Client = b.restricted
	}
	f, err := folder.Open(ctx, place, o)
	return f, place, err
}

// advice says where the keys for a bucket are set, for error messages.
func (at location) advice(place string) string {
	switch {
	case !folder.IsBucket(place):
		return ""
	case at.S3.Key != "":
		return "; check the AWS variables of the command"
	}
	return "; check the settings backup.to and backup.s3_*"
}

// repositoryIn returns the repository in a folder. It keeps its catalog in the given subdirectory
// of b.dir.
func (b *Backups) repositoryIn(f folder.Folder, place, dir string,
	l ledger) *repository.Repository {
	return repository.New(repository.Options{Folder: trialFolder{f, b.state},
		HighLatency: folder.IsBucket(place), Dir: filepath.Join(b.dir, dir),
		Secrets: b.peer.Secrets(), Now: b.peer.Now, Logger: b.o.Logger,
		Authenticated: l.authenticatedRange(), UnrecordedDamage: l.UnrecordedDamage})
}

// openWithSnapshot opens a folder that has the requested snapshot. It reads through other members
// if this peer does not have it.
func (b *Backups) openWithSnapshot(ctx context.Context,
	q snapshotQuery) (folder.Folder, probeResult, error) {
	readers, err := b.chooseReaders(ctx, q)
	if err != nil {
		return nil, probeResult{}, err
	}
	if readers[0].ID == b.peer.ID() {
		f, _, err := b.open(ctx, q.Where, nil)
		return f, readers[0].Value, err
	}
	through := make([]peer.ID, len(readers))
	for i, w := range readers {
		through[i] = w.ID
	}
	return remoteFolder{b, q.Where, through}, readers[0].Value, nil
}

// snapshots lists the snapshots at a place. If the place is the cluster's own destination, it also
// updates the ledger.
func (b *Backups) snapshots(ctx context.Context, at location) (api.Snapshots, error) {
	usable, unreachable, err := b.probeMembers(ctx, snapshotQuery{Where: at})
	if err != nil {
		return api.Snapshots{}, err
	}
	w := usable[0]
	found := api.Snapshots{Place: w.Value.Place, All: []api.Snapshot{}}
	if w.Value.OwnDisk {
		found.OwnDisk = w.Label()
	}
	before, err := b.read(consensus.WithStale(ctx))
	if err != nil {
		return found, err
	}
	f := remoteFolder{b, at, []peer.ID{w.ID}}
	all, err := b.repositoryIn(f, found.Place, "", before.ledger).AssessAll(ctx)
	if err != nil {
		return found, fmt.Errorf("%s: %w", found.Place, err)
	}
	// An empty listing is not recorded while a member is unreachable, because that member may have the
	// snapshots.
	if b.isConfigured(at) && (len(all) > 0 || len(unreachable) == 0) {
		b.commitListing(ctx, before.ledger, found.Place, all)
	}
	// A missing directory is an error, except for a configured destination without a backup yet.
	if w.Value.Missing && (at.From != "" || samePlace(found.Place, before.Place)) {
		return found, missingError(found.Place)
	}
	for _, s := range all {
		found.All = append(found.All, api.Snapshot(s.Summary))
	}
	return found, nil
}

// commitListing updates the ledger's snapshot summaries from a listing. It commits nothing if the
// summaries are unchanged, or if a job has run during the listing.
func (b *Backups) commitListing(ctx context.Context, before ledger, place string,
	all []repository.Snapshot) {
	after := before
	after.applyListing(place, all)
	if before.running() || reflect.DeepEqual(before, after) {
		return
	}
	ctx, cancel := context.WithTimeout(authz.AsSideEffect(ctx), link.CallTimeout)
	defer cancel()
	err := b.change(ctx, func(r *backupState) error {
		if !reflect.DeepEqual(r.Job, before.Job) {
			return errLostRace
		}
		r.applyListing(place, all)
		return nil
	})
	// A failed commit is only logged, because listing the snapshots must work without a leader.
	if err != nil && !errors.Is(err, errLostRace) {
		b.o.Logger.Warn("cannot record the state of the snapshots", "error", err)
	}
}
