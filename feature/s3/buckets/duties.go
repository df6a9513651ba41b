package buckets

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// A note tells the leader that a bucket has changed. Its key ends with the bucket's name.
const (
	siteNotes = space.Bucket + "/publish/"
	ruleNotes = space.Bucket + "/expire/"
)

const (
	// quiet is how long writes must pause before a note is due, so that one sync makes one version.
	quiet = 2 * time.Second
	// maxDelay is when a note becomes due even if writes never pause.
	maxDelay = 5 * time.Minute
	// The backoff after errNoRoom is minBackoff, plus backoffFactor times the attempt's duration.
	minBackoff, backoffFactor = 5 * time.Second, 20
)

// These errors keep a note for a retry: after the next pause, or after the backoff.
var (
	errLater  = errors.New("the work has to wait")
	errNoRoom = errors.New("the work has to wait for room")
)

func (b *Bucket) note(kind string) pinset.Op { return pinset.SetValueOp(kind+b.Name, nil) }

// Duties returns the leader's background work for buckets.
func (s *Store) Duties() []duty.Duty {
	return []duty.Duty{
		s.onNotes("publish buckets", siteNotes, (*Bucket).republish),
		s.onNotes("expire objects", ruleNotes, (*Bucket).expire),
		{Name: "tidy buckets", First: time.Minute, Every: time.Hour, Do: s.tidy},
	}
}

// onNotes returns the duty that calls work for each due note of a kind, and then deletes the note.
func (s *Store) onNotes(name, kind string, work func(*Bucket, context.Context) error) duty.Duty {
	type sighting struct {
		revision     uint64
		first, moved time.Time
	}
	var seen map[string]sighting
	do := func(ctx context.Context) (more bool, err error) {
		notes, err := s.o.State.Values(consensus.WithStale(ctx), kind)
		waiting, now := make(map[string]sighting), time.Now()
		for _, note := range notes {
			was, ok := seen[note.Key]
			if !ok {
				was.first = now
			}
			if was.revision != note.Revision {
				was.revision, was.moved = note.Revision, now
			}
			if now.Sub(was.moved) < quiet && now.Sub(was.first) < maxDelay {
				waiting[note.Key] = was
				continue
			}
			began := time.Now()
			b, failed := s.Bucket(ctx, note.Key[len(kind):])
			if failed == nil {
				failed = work(b, ctx)
			}
			if errors.Is(failed, errNoRoom) {
				backoff := minBackoff + backoffFactor*time.Since(began)
				waiting[note.Key] = sighting{note.Revision, began, began.Add(backoff)}
				continue
			}
			if errors.Is(failed, errLater) {
				continue
			}
			if failed == nil || errors.Is(failed, ErrNoBucket) {
				_, failed = s.o.State.Commit(ctx, pinset.DelValueOp(note.Key).IfRevision(note.Revision))
			} else {
				waiting[note.Key] = was
			}
			err = errors.Join(err, failed)
		}
		seen = waiting
		return len(notes) > 0, err
	}
	return duty.Duty{Name: name, Every: quiet / 2, Space: space.Bucket, Do: do}
}

// tidy visits each bucket that has records. It applies the rules, retries a refused publication,
// and sweeps the remains of an interrupted removal.
func (s *Store) tidy(ctx context.Context) (more bool, err error) {
	const all = space.Object + "/"
	for from := all; ; {
		next, err := s.o.State.ValuesBetween(ctx, from, all+last, 1)
		if err != nil || len(next) == 0 {
			return false, err
		}
		id, _, _ := strings.Cut(next[0].Key[len(all):], "/")
		name, _, _ := strings.Cut(id, "~")
		left := &Bucket{Settings: Settings{ID: id}, Name: name, s: s}
		b, err := left.reload(ctx)
		if err == nil && len(b.Rules) > 0 {
			err = b.ExpireSoon(ctx)
		}
		if err == nil && b.Site.Problem != "" {
			_, err = s.o.State.Commit(ctx, b.note(siteNotes))
		}
		if errors.Is(err, ErrNoBucket) {
			err = left.sweep(consensus.WithMaintenance(ctx))
		}
		if err != nil {
			return false, err
		}
		from = left.keyPrefix(last)
	}
}
