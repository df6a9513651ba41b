package publish

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/sites"
)

const (
	checkInterval = 2 * time.Second
	// A scan of the pinset is followed by a pause that is pauseFactor times as long, up to maxPause.
	pauseFactor = 50
	maxPause    = time.Minute
	// retryPause follows a failure, and a scan that has left sizes unknown.
	retryPause = 30 * time.Second
	// Each version costs an IPNS record and a purge of the CDN, so steady changes are batched.
	versionInterval = 30 * time.Second
	versionBurst    = 10
	updateTimeout   = 5 * time.Minute
)

var errOutdated = errors.New("the name or the list has changed during the update")

// updater is the leader task that keeps all lists current.
type updater struct {
	*Lists
	now      func() time.Time
	progress map[string]*progress // by IPNS name
}

// progress is the leader's memory of one list.
type progress struct {
	version   string  // the CID in the record
	entries   entries // of the latest scan
	published bool    // version has exactly these entries

	scanned   inputs
	notBefore time.Time // the end of the pause after the latest scan
	retry     time.Time // if set, the time for a scan even with the same inputs
	versions  *rate.Limiter
}

// inputs identify the state and the denylists that a scan reads.
type inputs struct{ applied, denylists uint64 }

func newUpdater(l *Lists) *updater {
	return &updater{Lists: l, now: time.Now, progress: make(map[string]*progress)}
}

func (u *updater) task() leadertask.Task {
	return leadertask.Task{Name: "update published lists", Every: checkInterval, Paced: true,
		Spaces: []string{space.List}, Do: u.updateAll}
}

func (u *updater) updateAll(ctx context.Context) (more bool, err error) {
	ctx = consensus.WithActor(ctx, consensus.ByCluster)
	// List reports the unreadable records.
	all, err := u.table.Readable(consensus.WithStale(ctx), func(records.UnreadableRecord) {})
	maps.DeleteFunc(u.progress, func(id string, _ *progress) bool {
		return !slices.ContainsFunc(all, func(r record) bool { return r.ID == id })
	})
	for _, r := range all {
		err = errors.Join(err, u.check(ctx, r))
	}
	return len(all) > 0, err
}

// check updates a list if that is due, and records the outcome. It deletes a list that has ended.
func (u *updater) check(ctx context.Context, r record) error {
	if u.progress[r.ID] == nil {
		u.progress[r.ID] = &progress{versions: rate.NewLimiter(rate.Every(versionInterval), versionBurst)}
	}
	p, current := u.progress[r.ID], inputs{u.state.Applied(), u.o.Policy().Generation()}
	if !p.isDue(u.now(), current) {
		return nil
	}
	local := consensus.WithStale(ctx)
	restoring := u.checkNoRestore(local)
	n, err := u.nameAt(local, r.ID)
	switch {
	case restoring != nil, err != nil: // List reports these problems, and a change of owners
		return nil
	case !r.Value.isShownBy(n):
		return u.commit(ctx, u.table.Delete(r))
	case n.Gone != nil, u.checkOwners(local, r.Value, n) != nil:
		return nil
	}
	p.scanned = current
	err = u.update(ctx, &r, p)
	wasFailing := r.Value.Problem != ""
	r.Value.Problem = ""
	switch {
	case errors.Is(err, errOutdated):
		p.retry = u.now()
		return nil
	case err != nil:
		r.Value.Problem = fmt.Sprintf("%.500s", err)
		p.retry = u.now().Add(retryPause)
		p.notBefore = p.retry
	}
	if wasFailing == (err != nil) { // further failures cost no log entry
		return nil
	}
	p.retry = p.notBefore // the commit may fail
	return u.commit(ctx, u.table.Set(r))
}

func (p *progress) isDue(now time.Time, current inputs) bool {
	wanted := current != p.scanned || !p.retry.IsZero() && !now.Before(p.retry)
	return wanted && !now.Before(p.notBefore) && p.versions.TokensAt(now) >= 1
}

// commit applies an operation on a record, unless the record has changed.
func (u *updater) commit(ctx context.Context, op pinset.Op) error {
	_, err := u.state.Commit(ctx, consensus.CommitOptions{}, op)
	return err
}

// update scans the pinset, and publishes a version if the entries have changed.
func (u *updater) update(ctx context.Context, r *record, p *progress) error {
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	began := u.now()
	all, err := u.selectEntries(ctx, r.Value.Selection, r.ID)
	if err != nil {
		return err
	}
	p.retry = time.Time{}
	if p.version != r.Value.Cid {
		p.version, p.published = r.Value.Cid, false
		p.entries = u.readSizes(ctx, p.version, all)
	}
	if !u.fillSizes(ctx, all, p.entries) {
		p.retry = u.now().Add(retryPause)
	}
	p.notBefore = u.now().Add(min(pauseFactor*u.now().Sub(began), maxPause))
	if p.published && maps.Equal(all, p.entries) {
		return nil
	}
	p.entries, p.published = all, false
	next := *r
	release, err := u.stage(ctx, all, &next.Value)
	if err != nil {
		return err
	}
	defer release()
	if next.Value.Cid != r.Value.Cid {
		p.versions.AllowN(u.now(), 1)
		if err := u.addVersion(ctx, r.Value, next); err != nil {
			return err
		}
		*r = next
	}
	p.version, p.published = next.Value.Cid, true
	return nil
}

// addVersion publishes a staged version, unless the name or the list has changed since the scan
// began. The owner of the name pays for it.
func (u *updater) addVersion(ctx context.Context, old list, next record) error {
	store := func(ctx context.Context, before, after api.Name) ([]pinset.Op, error) {
		stored, err := u.table.Get(ctx, next.ID)
		if err != nil {
			return nil, err
		}
		if stored.Revision != next.Revision || !old.isShownBy(before) || before.Gone != nil ||
			u.checkOwners(ctx, old, before) != nil || u.checkNoRestore(ctx) != nil {
			return nil, errOutdated
		}
		next.Value.At = after.Current().Latest().At
		return []pinset.Op{u.table.Set(next)}, nil
	}
	_, err := u.o.Sites.ChangeWith(ctx, next.ID, next.Value.nameRequest(),
		sites.ChangeOptions{ExtraOps: store, NoHistory: true})
	return err
}
