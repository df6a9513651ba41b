package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/backups/vault"
	"github.com/underlay/underlay/feature/moves/folder"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/access"
)

const (
	// patience is how long a destination may be silent.
	patience = time.Minute
	// lookLimit bounds a member's look at a destination.
	lookLimit = 20 * time.Second
	// maxLooks bounds the looks at once, and so the threads that a hanging mount can take.
	maxLooks = 256
)

var errNoDestination = httperr.With(http.StatusConflict, errors.New("no peer has a destination "+
	"for backups; set backup.to to a directory or to s3://BUCKET/PREFIX"))

// location is a destination, as each member resolves it. A directory may exist on some only.
type location struct {
	From     string        `json:"from,omitempty"` // empty: the member's setting
	S3       folder.Access `json:"s3,omitzero"`
	Anywhere bool          `json:"anywhere,omitempty"` // the caller may reach any address
}

func locationOf(ctx context.Context, p wire.BackupPlace) location {
	return location{p.From, folder.Access(p.S3), access.DialsAnywhere(ctx)}
}

// open returns a location's folder on this peer, and its place for people.
func (b *Backups) open(ctx context.Context, at location) (_ folder.Folder, place string, _ error) {
	o := folder.Options{S3: wire.S3Access(at.S3), Client: b.web, Data: b.peer.Options().Dir}
	s := b.o.Settings()
	place = cmp.Or(at.From, s.To)
	switch {
	case place == "":
		return nil, "", errNoDestination
	case at.From == "" || at.S3.Key == "" && samePlace(at.From, s.To):
		o.S3 = s.S3
	case !at.Anywhere && at.S3.Endpoint != "":
		o.Client = b.restricted
	}
	f, err := folder.Open(ctx, place, o)
	return f, place, err
}

// advice says where the access to a bucket comes from.
func (at location) advice(place string) string {
	switch {
	case !folder.IsBucket(place):
		return ""
	case at.S3.Key != "":
		return "; check the AWS variables of the command"
	}
	return "; check the settings backup.to and backup.s3_*"
}

func samePlace(a, b string) bool { return strings.TrimRight(a, "/") == strings.TrimRight(b, "/") }

// vaultOf returns the vault in a folder, with a directory of its own for the catalog.
func (b *Backups) vaultOf(f folder.Folder, dir string) *vault.Vault {
	return vault.New(vault.Options{Folder: f, Dir: filepath.Join(b.dir, dir), Now: b.peer.Now,
		Logger: b.o.Logger})
}

// lookout asks a member for the latest snapshot at a location.
type lookout struct {
	Where    location `json:"where"`
	Snapshot string   `json:"snapshot,omitempty"` // the start of an ID
}

// sighting is the answer to a lookout.
type sighting struct {
	Place  string `json:"place,omitempty"`  // empty: the member has no destination
	Latest string `json:"latest,omitempty"` // the latest of the snapshots that match
	Error  string `json:"error,omitempty"`
	// Missing is set for a directory that does not exist. A backup may create it.
	Missing bool `json:"missing,omitempty"`
}

// sight answers a lookout. A call to a mount that hangs ignores its context, so it is left behind.
func (b *Backups) sight(ctx context.Context, q *lookout) (sighting, error) {
	if b.looks.Add(1) > maxLooks {
		b.looks.Add(-1)
		return b.hanging(q), nil
	}
	seen := make(chan sighting, 1)
	go func() {
		defer b.looks.Add(-1)
		seen <- b.look(ctx, q)
	}()
	select {
	case s := <-seen:
		return s, nil
	case <-ctx.Done():
		return b.hanging(q), nil
	}
}

func (b *Backups) hanging(q *lookout) sighting {
	return sighting{Place: cmp.Or(q.Where.From, b.o.Settings().To), Error: "it does not answer"}
}

func (b *Backups) look(ctx context.Context, q *lookout) (s sighting) {
	f, place, err := b.open(ctx, q.Where)
	var ids []string
	if err == nil {
		ids, err = b.vaultOf(f, "").IDs(ctx)
	}
	if err == nil && len(ids) == 0 {
		s.Missing, err = isMissing(ctx, f)
	}
	if s.Missing && folder.IsBucket(place) {
		err = errors.New("the bucket does not exist")
	}
	s.Place = place
	if err != nil && place != "" {
		s.Error = err.Error()
	}
	for _, id := range ids {
		if strings.HasPrefix(id, q.Snapshot) {
			s.Latest = id
		}
	}
	return s
}

// isMissing reports whether the directory or the bucket of a folder does not exist.
func isMissing(ctx context.Context, f folder.Folder) (bool, error) {
	_, err := f.List(ctx, "snapshots")
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return false, err
}

// missingError reports a directory that no member has.
func missingError(place string) error {
	return httperr.With(http.StatusNotFound, fmt.Errorf("%s does not exist on the machine of any "+
		"peer; mount it there, and let the peer's service read it", place))
}

// witness is a member that has looked at a location.
type witness = link.Answer[sighting]

// witnesses returns the members that can read a location, the one with the latest matching snapshot
// first. This peer comes before its equals. silent has the members without an answer.
func (b *Backups) witnesses(ctx context.Context, q lookout) (able, silent []witness, err error) {
	all, err := b.sightings.All(ctx, &q)
	if err != nil {
		return nil, nil, err
	}
	failure := errNoDestination
	for _, w := range all {
		switch {
		case w.Err != nil:
			silent = append(silent, w)
			if w.ID == b.peer.ID() {
				failure = w.Err
			}
		case w.Value.Error != "":
			failure = httperr.With(http.StatusConflict, fmt.Errorf("%s cannot read %s: %s%s", w.Label(),
				w.Value.Place, w.Value.Error, q.Where.advice(w.Value.Place)))
		case w.Value.Place != "" && w.ID == b.peer.ID():
			able = slices.Insert(able, 0, w)
		case w.Value.Place != "":
			able = append(able, w)
		}
	}
	if len(able) == 0 && failure == errNoDestination && len(silent) > 0 {
		failure = silenceError("has a destination for backups", silent)
	}
	if len(able) == 0 {
		return nil, silent, failure
	}
	slices.SortStableFunc(able, func(x, y witness) int {
		return cmp.Or(cmp.Compare(y.Value.Latest, x.Value.Latest),
			cmp.Compare(x.Value.absence(), y.Value.absence()))
	})
	return able, silent, nil
}

// absence sorts the members that have a directory before the others.
func (s sighting) absence() int {
	if s.Missing {
		return 1
	}
	return 0
}

// silenceError reports that only members without an answer may have something.
func silenceError(has string, silent []witness) error {
	return httperr.With(http.StatusServiceUnavailable, fmt.Errorf(
		"%s does not answer, and no other peer %s; start it", silent[0].Label(), has))
}

// readers returns the members that see the latest snapshot whose ID begins with a prefix.
func (b *Backups) readers(ctx context.Context, q lookout) ([]witness, error) {
	able, silent, err := b.witnesses(ctx, q)
	if err != nil {
		return nil, err
	}
	best := able[0].Value
	switch {
	case best.Missing && len(silent) > 0:
		return nil, silenceError("has "+best.Place, silent)
	case best.Missing:
		return nil, missingError(best.Place)
	case best.Latest == "" && q.Snapshot != "":
		return nil, httperr.With(http.StatusNotFound, fmt.Errorf(
			"%s has no snapshot %s; \"underlay backups\" lists the others", best.Place, q.Snapshot))
	case best.Latest == "":
		return nil, httperr.With(http.StatusNotFound, fmt.Errorf(
			"%s has no snapshot; name the place that has the folder \"snapshots\"", best.Place))
	}
	return slices.DeleteFunc(able, func(w witness) bool { return w.Value.Latest != best.Latest }), nil
}

// writer returns the member that continues the cluster's backups. That is the last one if possible,
// because it has the catalog. It refuses a destination that has lost its snapshots.
func (b *Backups) writer(ctx context.Context, l ledger, takeOver bool) (witness, error) {
	able, silent, err := b.witnesses(ctx, lookout{})
	if err != nil {
		return witness{}, err
	}
	isLast := func(w witness) bool { return w.ID.String() == l.Writer }
	best := able[0]
	if i := slices.IndexFunc(able, isLast); i >= 0 && able[i].Value.Latest == best.Value.Latest {
		best = able[i]
	}
	if best.Value.Latest != "" || takeOver {
		return best, nil
	}
	if i := slices.IndexFunc(silent, isLast); i >= 0 {
		return witness{}, httperr.With(http.StatusServiceUnavailable, fmt.Errorf(
			"only %s has the snapshots in %s, and it does not answer; start it, or begin anew on "+
				"another peer with \"underlay backup --take-over\"", silent[i].Label(), best.Value.Place))
	}
	// A disk that is not mounted looks like this. The backup would fill the one below it.
	if samePlace(best.Value.Place, l.Place) {
		return witness{}, httperr.With(http.StatusConflict, fmt.Errorf("%s had the snapshots, and no "+
			"peer sees them any more; mount it, or begin anew with \"underlay backup --take-over\"",
			best.Value.Place))
	}
	return best, nil
}

// hasLost reports whether a missing directory is the one with the cluster's latest snapshot.
func (l *ledger) hasLost(s sighting) bool { return s.Missing && samePlace(s.Place, l.Place) }

// reach returns a folder with the snapshot of a lookout, through other members if necessary.
func (b *Backups) reach(ctx context.Context, q lookout) (folder.Folder, sighting, error) {
	readers, err := b.readers(ctx, q)
	if err != nil {
		return nil, sighting{}, err
	}
	if readers[0].ID == b.peer.ID() {
		f, _, err := b.open(ctx, q.Where)
		return f, readers[0].Value, err
	}
	through := make([]peer.ID, len(readers))
	for i, w := range readers {
		through[i] = w.ID
	}
	return remote{b, q.Where, through}, readers[0].Value, nil
}

// snapshots lists the snapshots at a place.
func (b *Backups) snapshots(ctx context.Context, at location) (wire.Snapshots, error) {
	able, _, err := b.witnesses(ctx, lookout{Where: at})
	if err != nil {
		return wire.Snapshots{}, err
	}
	found := wire.Snapshots{Place: able[0].Value.Place, All: []wire.Snapshot{}}
	now, err := b.read(consensus.WithStale(ctx))
	if err != nil {
		return found, err
	}
	// Before the first backup, the directory of the setting need not exist.
	if seen := able[0].Value; seen.Missing && at.From != "" || now.hasLost(seen) {
		return found, missingError(seen.Place)
	}
	all, err := b.vaultOf(remote{b, at, []peer.ID{able[0].ID}}, "").Snapshots(ctx)
	if err != nil {
		return found, fmt.Errorf("%s: %w", found.Place, err)
	}
	for _, s := range all {
		found.All = append(found.All, wire.Snapshot(s.Summary))
	}
	return found, nil
}
