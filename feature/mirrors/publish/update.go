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
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/mirrors/pages"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	checkInterval = 2 * time.Second
	// A pause follows each update. It is pauseFactor times as long as the update, up to maxPause.
	// The scan of a large pinset extends it to pauseFactor times the scan, see progress.isDue.
	pauseFactor = 50
	maxPause    = time.Minute
	// retryPause follows a failure, and a scan that has left sizes unknown. Content may be gone for
	// good, so the pause for sizes doubles up to maxRetryPause while the list stays the same.
	retryPause    = 30 * time.Second
	maxRetryPause = 6 * time.Hour
	// Each version costs an IPNS record and a purge of the CDN, so steady changes are batched.
	versionInterval = 30 * time.Second
	versionBurst    = 10
	updateTimeout   = 5 * time.Minute
	// countInterval is the least time between two log entries that change only list.LeftOut.
	countInterval = time.Minute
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
	// version is the record's CID after the latest successful update. selected and listed describe
	// its entries before and after their sizes were completed.
	version          string
	selected, listed pages.Summary
	sizeRetries      int // the updates in a row that have left sizes of that version unknown

	scanned   inputs
	notBefore time.Time // the end of the pause after the latest update
	rested    time.Time // the end of the pause after the latest scan, which has no upper bound
	retry     time.Time // if set, the time for a scan even with the same inputs
	nextCount time.Time // see countInterval
	versions  *rate.Limiter
}

// inputs identify the state and the denylists that a scan reads.
type inputs struct {
	pins              pinset.Position // of the latest event
	values, denylists uint64
}

// currentInputs returns inputs that other log entries, such as those of backups, leave unchanged.
func (u *updater) currentInputs(ctx context.Context) inputs {
	in := inputs{denylists: u.o.Policy().Generation()}
	for _, e := range u.state.RecentEvents(1) {
		in.pins = e.At
	}
	noWait, cancel := context.WithCancel(ctx)
	cancel()
	// The call fails only if no log entry was ever applied.
	in.values, _ = u.state.NextValuesIn(noWait, []string{space.List, space.Name, space.NameOwner,
		space.Bucket, space.Object}, 0)
	return in
}

func newUpdater(l *Lists) *updater {
	return &updater{Lists: l, now: time.Now, progress: make(map[string]*progress)}
}

func (u *updater) task() leadertask.Task {
	return leadertask.Task{Name: "update published lists", Every: checkInterval, Paced: true,
		Spaces: []string{space.List}, Limit: loops.Long, Do: u.updateAll}
}

func (u *updater) updateAll(ctx context.Context) (more bool, err error) {
	ctx = authz.WithActor(ctx, authz.ByCluster)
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
	p, current := u.progress[r.ID], u.currentInputs(ctx)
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
	before := r.Value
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
	case !wasFailing && r.Value.Cid == before.Cid && r.Value.LeftOut != before.LeftOut:
		return u.saveCount(ctx, r, p)
	}
	if wasFailing == (err != nil) { // further failures cost no log entry
		return nil
	}
	p.retry = p.notBefore // the commit may fail
	return u.commit(ctx, u.table.Set(r))
}

// saveCount stores a record in which only LeftOut has changed, or postpones that to another scan.
func (u *updater) saveCount(ctx context.Context, r record, p *progress) error {
	if u.now().Before(p.nextCount) {
		p.retry = p.nextCount
		return nil
	}
	p.nextCount = u.now().Add(countInterval)
	p.retry = p.nextCount // the commit may fail
	return u.commit(ctx, u.table.Set(r))
}

// isDue reports whether the list needs a scan now. Scans take a bounded share of the time, however
// large the pinset is. Only changed denylists do not wait for that.
func (p *progress) isDue(now time.Time, current inputs) bool {
	wanted := current != p.scanned || !p.retry.IsZero() && !now.Before(p.retry)
	allowed := !now.Before(p.rested) || current.denylists != p.scanned.denylists
	return wanted && allowed && !now.Before(p.notBefore) && p.versions.TokensAt(now) >= 1
}

// commit applies an operation on a record, unless the record has changed.
func (u *updater) commit(ctx context.Context, op pinset.Op) error {
	_, err := u.state.Commit(ctx, consensus.CommitOptions{}, op)
	return err
}

// update scans the pinset, and publishes a version if the entries have changed.
func (u *updater) update(ctx context.Context, r *record, p *progress) error {
	began := u.now()
	selected, leftOut, err := u.selectEntries(ctx, r.Value.Selection, r.ID)
	p.rested = u.now().Add(pauseFactor * u.now().Sub(began))
	if err != nil {
		return err
	}
	defer selected.Close()
	r.Value.LeftOut = leftOut
	p.retry = time.Time{}
	p.notBefore = u.now().Add(min(pauseFactor*u.now().Sub(began), maxPause))
	same := p.version == r.Value.Cid && p.selected == selected.Summary()
	if same && p.sizeRetries == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	sized, complete, err := u.withSizes(ctx, selected, r.Value.Cid)
	if err != nil {
		return err
	}
	defer sized.Close()
	p.notBefore = u.now().Add(min(pauseFactor*u.now().Sub(began), maxPause))
	if p.version != r.Value.Cid || p.listed != sized.Summary() {
		if err := u.publishEntries(ctx, r, p, sized); err != nil {
			return err
		}
		p.sizeRetries = 0
	}
	p.version, p.selected, p.listed = r.Value.Cid, selected.Summary(), sized.Summary()
	p.retrySizes(u.now(), complete)
	return nil
}

// retrySizes schedules another update, unless all sizes are known.
func (p *progress) retrySizes(now time.Time, complete bool) {
	if complete {
		p.sizeRetries = 0
		return
	}
	p.retry = now.Add(syncs.Backoff(retryPause, maxRetryPause, p.sizeRetries))
	p.sizeRetries++
}

// publishEntries publishes a version with the entries, unless the record already has it.
func (u *updater) publishEntries(ctx context.Context, r *record, p *progress,
	entries *pages.Set) error {
	next := *r
	release, err := u.stage(ctx, entries, &next.Value)
	if err != nil {
		return err
	}
	defer release()
	if next.Value.Cid == r.Value.Cid {
		return nil
	}
	p.versions.AllowN(u.now(), 1)
	if err := u.addVersion(ctx, r.Value, next); err != nil {
		return err
	}
	*r = next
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
