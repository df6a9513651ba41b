package buckets

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
)

// Rule is a lifecycle rule that expires objects. A zero field has no effect.
type Rule struct {
	ID          string            `json:"id,omitempty"`
	Prefix      string            `json:"prefix,omitempty"`
	Tags        map[string]string `json:"tags,omitempty"`
	LargerThan  *int64            `json:"above,omitempty"` // bytes
	SmallerThan *int64            `json:"below,omitempty"` // bytes

	// The latest version expires after Days, or at Date.
	Days int       `json:"days,omitempty"`
	Date time.Time `json:"date,omitzero"`
	// An earlier version expires EarlierDays after it was replaced. The newest earlier versions are
	// exempt, and EarlierKept is their number.
	EarlierDays int `json:"earlier_days,omitempty"`
	EarlierKept int `json:"earlier_kept,omitempty"`
	// Markers, if true, removes each delete marker whose key has no earlier version.
	Markers    bool `json:"markers,omitempty"`
	UploadDays int  `json:"upload_days,omitempty"` // aborts unfinished uploads
}

func (r Rule) selects(o Object) bool {
	for key, value := range r.Tags {
		if has, ok := o.Tags[key]; !ok || has != value {
			return false
		}
	}
	return strings.HasPrefix(o.Key, r.Prefix) && (r.LargerThan == nil || o.Size > *r.LargerThan) &&
		(r.SmallerThan == nil || o.Size < *r.SmallerThan)
}

// dueAfter returns the end of a period of days, rounded up to the next midnight UTC as in S3.
func dueAfter(days int, since time.Time) time.Time {
	return since.UTC().Truncate(24*time.Hour).AddDate(0, 0, days+1)
}

func elapsed(days int, since, now time.Time) bool {
	return days > 0 && !now.Before(dueAfter(days, since))
}

// Expiry returns when a version expires, and the ID of the lifecycle rule that expires it first.
// The time is zero if no rule applies, or if o is not the latest version of its key.
func (b *Bucket) Expiry(o Object) (earliest time.Time, rule string) {
	if len(b.Rules) == 0 || b.Fault(Lifecycle) != nil {
		return time.Time{}, ""
	}
	for _, r := range b.Rules {
		at := r.Date
		if r.Days > 0 {
			at = dueAfter(r.Days, o.Modified())
		}
		if o.Latest && r.selects(o) && !at.IsZero() && (earliest.IsZero() || at.Before(earliest)) {
			earliest, rule = at, r.ID
		}
	}
	return earliest, rule
}

// ExpireSoon makes the leader apply the bucket's lifecycle rules now, instead of in its hourly
// cleanup.
func (b *Bucket) ExpireSoon(ctx context.Context) error {
	return records.Commit(ctx, b.s.o.State, b.note(ruleNotes))
}

// expire applies the bucket's lifecycle rules, unless their document is faulty. It stops if the
// rules change meanwhile.
func (b *Bucket) expire(ctx context.Context) error {
	if len(b.Rules) == 0 || b.Fault(Lifecycle) != nil {
		return nil
	}
	b = b.withOptions(consensus.CommitOptions{Maintenance: true})
	now := b.s.o.Now()
	for _, prefix := range expiringPrefixes(b.Rules) {
		if err := b.expireObjects(ctx, prefix, now); err != nil {
			return err
		}
	}
	return b.expireUploads(ctx, now)
}

// expiringPrefixes returns the key prefixes of the rules that remove objects. None begins with
// another one.
func expiringPrefixes(rules []Rule) (disjoint []string) {
	var all []string
	for _, r := range rules {
		if r.Days > 0 || !r.Date.IsZero() || r.EarlierDays > 0 || r.Markers {
			all = append(all, r.Prefix)
		}
	}
	slices.Sort(all)
	for _, prefix := range all {
		if len(disjoint) == 0 || !strings.HasPrefix(prefix, disjoint[len(disjoint)-1]) {
			disjoint = append(disjoint, prefix)
		}
	}
	return disjoint
}

func (b *Bucket) expireObjects(ctx context.Context, prefix string, now time.Time) error {
	var due []*Deletion
	for head, err := range b.heads(ctx, prefix) {
		if err != nil {
			return err
		}
		if !strings.HasPrefix(head.Key, prefix) {
			break
		}
		due, err = b.appendExpired(ctx, due, head, now)
		if err != nil {
			return err
		}
		if len(due) < batch {
			continue
		}
		if err := b.deleteExpired(ctx, due); err != nil {
			return err
		}
		due = nil
	}
	return b.deleteExpired(ctx, due)
}

func (b *Bucket) expireUploads(ctx context.Context, now time.Time) error {
	uploads, err := b.Uploads(ctx)
	if err != nil {
		return err
	}
	var failures []error
	for _, u := range uploads {
		aborts := func(r Rule) bool {
			return strings.HasPrefix(u.Key, r.Prefix) && elapsed(r.UploadDays, u.Began, now)
		}
		if slices.ContainsFunc(b.Rules, aborts) {
			failures = append(failures, b.Abort(ctx, u))
		}
	}
	return errors.Join(failures...)
}

func (b *Bucket) deleteExpired(ctx context.Context, due []*Deletion) error {
	now, err := b.reload(ctx)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(now.Rules, b.Rules) {
		return consensus.ErrConflict
	}
	return b.Delete(ctx, due...)
}

// appendExpired appends a deletion for each expired version of one key. A deletion applies only if
// the version's record is unchanged.
func (b *Bucket) appendExpired(ctx context.Context, due []*Deletion, head Object,
	now time.Time) ([]*Deletion, error) {
	expires := func(o Object, version string, when func(Rule) bool) {
		if slices.ContainsFunc(b.Rules, func(r Rule) bool { return r.selects(o) && when(r) }) {
			due = append(due, &Deletion{Key: o.Key, Version: version, Condition: func(is Object) error {
				if is.revision != o.revision {
					return consensus.ErrConflict
				}
				return nil
			}})
		}
	}
	old := func(r Rule) bool {
		return elapsed(r.Days, head.Modified(), now) || !r.Date.IsZero() && !now.Before(r.Date)
	}
	if head.Exists() {
		expires(head, "", old)
	}
	replaced, newer := head.Modified(), 0
	for o, err := range b.versionsBefore(ctx, head.Key, head.Stamp) {
		if err != nil {
			return nil, err
		}
		expires(o, o.Version(), func(r Rule) bool {
			return newer >= r.EarlierKept && elapsed(r.EarlierDays, replaced, now) && now.After(o.Lock.Until)
		})
		replaced, newer = o.Modified(), newer+1
	}
	if head.IsMarker() && newer == 0 {
		expires(head, head.Version(), func(r Rule) bool { return r.Markers || old(r) })
	}
	return due, nil
}
