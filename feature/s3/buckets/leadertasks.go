package buckets

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/loops"
)

// A note tells the leader that a bucket has changed. Its key ends with the bucket's name.
const (
	siteNotes = space.Bucket + "/publish/"
	ruleNotes = space.Bucket + "/expire/"
	kindNotes = space.Bucket + "/rewrite/"
	// collectNotes ask for a garbage collection after the rewriting.
	collectNotes = space.Bucket + "/collect/"
)

const (
	// quietPeriod is how long writes must pause before the leader acts on a note, so that a burst of
	// uploads makes one version of a website.
	quietPeriod = 2 * time.Second
	// maxDelay is how long the leader postpones a note at most, even if writes never pause.
	maxDelay = 5 * time.Minute
	// The backoff after errNoSpace is minBackoff, plus backoffFactor times the attempt's duration.
	minBackoff, backoffFactor = 5 * time.Second, 20
)

// A note's handler returns one of these errors to keep the note for a retry. The retry comes at
// once for errMoreWork, after the next quietPeriod for errRetryLater, and after the backoff for
// errNoSpace.
var (
	errMoreWork   = errors.New("the work goes on after that for other buckets")
	errRetryLater = errors.New("the work has to wait")
	errNoSpace    = errors.New("the work has to wait for room")
)

func (b *Bucket) note(kind string) pinset.Op { return pinset.SetValueOp(kind+b.Name, nil) }

// LeaderTasks returns the leader's background work for buckets.
func (s *Store) LeaderTasks() []leadertask.Task {
	rewriting := s.onNotes("change the kind of buckets", loops.Long, kindNotes, (*Bucket).rewriteSome)
	rewriting.Every, rewriting.Paced = quietPeriod/10, true
	return []leadertask.Task{
		rewriting,
		s.onNotes("collect after buckets go private", loops.Long, collectNotes,
			(*Bucket).collectOldBlocks),
		s.onNotes("publish buckets", loops.Long, siteNotes, (*Bucket).republish),
		s.onNotes("expire objects", loops.Long, ruleNotes, (*Bucket).expire),
		{Name: "tidy buckets", Limit: loops.Long, First: time.Minute, Every: time.Hour, Do: s.cleanUp,
			Begin: func() { s.checkedSites.Store(false) }},
	}
}

// onNotes returns the leader task that calls work for each due note whose key has the prefix kind,
// and then deletes the note.
func (s *Store) onNotes(name loops.Name, limit loops.Limit, kind string,
	work func(*Bucket, context.Context) error) leadertask.Task {
	w := &noteWorker{s: s, kind: kind, work: work}
	return leadertask.Task{Name: name, Limit: limit, Every: quietPeriod / 2,
		Spaces: []string{space.Bucket}, Do: w.round}
}

// noteWorker handles the notes with one key prefix, such as siteNotes.
type noteWorker struct {
	s       *Store
	kind    string
	work    func(*Bucket, context.Context) error
	waiting map[string]pendingNote // the pending notes, by their keys
}

// pendingNote records when the leader first saw a note, and when it saw the note's latest revision.
type pendingNote struct {
	revision       uint64
	first, changed time.Time
}

func (n pendingNote) isDue(now time.Time) bool {
	// The time is rounded, because two pauses between rounds may add up to slightly less.
	return now.Sub(n.changed).Round(quietPeriod/100) >= quietPeriod || now.Sub(n.first) >= maxDelay
}

func (w *noteWorker) round(ctx context.Context) (more bool, err error) {
	notes, err := w.s.o.State.Values(consensus.WithStale(ctx), w.kind)
	if err != nil {
		return false, err
	}
	waiting, now := make(map[string]pendingNote), time.Now()
	var failures []error
	for _, note := range notes {
		seen, ok := w.waiting[note.Key]
		if !ok {
			seen.first = now
		}
		if seen.revision != note.Revision {
			seen.revision, seen.changed = note.Revision, now
		}
		if !seen.isDue(now) {
			waiting[note.Key] = seen
			continue
		}
		began := time.Now()
		switch err := w.finish(ctx, note); {
		case errors.Is(err, errMoreWork):
			waiting[note.Key] = pendingNote{revision: note.Revision} // zero times make the note due at once
		case errors.Is(err, errNoSpace):
			backoff := minBackoff + backoffFactor*time.Since(began)
			waiting[note.Key] = pendingNote{note.Revision, began, began.Add(backoff)}
		case err != nil && !errors.Is(err, errRetryLater):
			waiting[note.Key] = seen
			failures = append(failures, err)
		}
	}
	w.waiting = waiting
	return len(notes) > 0, errors.Join(failures...)
}

// finish does the work for a note, and deletes the note unless it has changed meanwhile.
func (w *noteWorker) finish(ctx context.Context, note pinset.Value) error {
	b, err := w.s.Bucket(ctx, strings.TrimPrefix(note.Key, w.kind))
	if err == nil {
		err = w.work(b, ctx)
	}
	if err != nil && !errors.Is(err, ErrNoBucket) {
		return err
	}
	_, err = w.s.o.State.Commit(ctx, consensus.CommitOptions{},
		pinset.DelValueOp(note.Key).IfRevision(note.Revision))
	return err
}

// cleanUp visits each bucket that has records. It applies the lifecycle rules, retries a refused
// publication of the website, and deletes the records left by an interrupted removal of the bucket.
func (s *Store) cleanUp(ctx context.Context) (more bool, err error) {
	const all = space.Object + "/"
	var failure error // of the first bucket that fails; the later ones are still visited
	for from := all; ; {
		next, err := s.o.State.ValuesBetween(ctx, from, all+endOfPrefix, 1)
		if err != nil || len(next) == 0 {
			if err == nil && failure == nil {
				s.checkedSites.Store(true)
			}
			return false, errors.Join(failure, err)
		}
		id, _, _ := strings.Cut(next[0].Key[len(all):], "/")
		name, _, _ := strings.Cut(id, "~")
		b := &Bucket{Settings: Settings{ID: id}, Name: name, s: s}
		failure = cmp.Or(failure, b.cleanUp(ctx))
		loops.Of(ctx).Advance()
		from = b.keyPrefix(endOfPrefix)
	}
}

// cleanUp does the hourly cleanup of one bucket, which may have been removed. Of b's fields, it
// needs only the name and the ID.
func (b *Bucket) cleanUp(ctx context.Context) error {
	now, err := b.reload(ctx)
	if errors.Is(err, ErrNoBucket) {
		return b.withOptions(consensus.CommitOptions{Maintenance: true}).sweep(ctx)
	}
	if err != nil {
		return err
	}
	if len(now.Rules) > 0 {
		if err := now.ExpireSoon(ctx); err != nil {
			return err
		}
	}
	if now.Site.Problem != "" {
		return records.Commit(ctx, b.s.o.State, b.note(siteNotes))
	}
	if b.s.checkedSites.Load() {
		return nil
	}
	return now.withdrawHidden(ctx)
}
