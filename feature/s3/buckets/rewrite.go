package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// After a change of a bucket's kind, the leader passes over all keys and rewrites their versions.
// A write that adds or moves a version of the other kind renews the bucket's note. The work is done
// when the note has stayed the same during a whole pass.

const (
	// rewriters is the number of keys that are rewritten at a time.
	rewriters = 16
	// minRetryPause and maxRetryPause bound the pause after a failed pass. The pause grows with the
	// duration of that pass.
	minRetryPause, maxRetryPause = 10 * time.Second, time.Hour
)

// rewritePass is the record of the leader's progress in rewriting a bucket. A new leader resumes
// from it.
type rewritePass struct {
	Private  bool   `json:"to_private,omitempty"`
	Note     uint64 `json:"note"`            // the revision of the bucket's note when the pass began
	From     string `json:"from,omitempty"`  // the next key
	Repeated bool   `json:"again,omitempty"` // an earlier pass has reached the last key
	// Versions and Bytes count the content that the pass has visited, which is that of the keys before
	// From.
	Versions uint64 `json:"versions,omitempty"`
	Bytes    uint64 `json:"bytes,omitempty"`
	// Problem is the text of one of the errors in this pass, if any.
	Problem string    `json:"problem,omitempty"`
	Began   time.Time `json:"began"`
	// Retry is when the next pass starts if this one had a Problem. A renewed rewrite note starts it
	// earlier.
	Retry time.Time `json:"retry,omitzero"`
}

// passID is the ID of a bucket's single record of type rewritePass.
const passID = "pass"

func (b *Bucket) passes() records.Table[rewritePass] {
	return records.NewTable[rewritePass](b.s.o.State, b.keyPrefix("k/"))
}

// currentPass returns the progress of rewriting the bucket, and the revision of its rewrite note.
// The revision is 0 if there is nothing to rewrite.
func (b *Bucket) currentPass(ctx context.Context) (_ records.Record[rewritePass], note uint64,
	_ error) {
	ctx = consensus.WithStale(ctx)
	noted, err := b.s.o.State.Value(ctx, kindNotes+b.Name)
	if errors.Is(err, state.ErrNotFound) {
		return records.Record[rewritePass]{}, 0, nil
	}
	if err != nil {
		return records.Record[rewritePass]{}, 0, err
	}
	p, err := b.passes().Get(ctx, passID)
	if err != nil {
		return records.Record[rewritePass]{}, 0, err
	}
	now, retry := b.s.o.Now(), p.Value.Retry
	switch {
	case p.Revision == 0 || p.Value.Private != b.IsPrivate():
		p.Value = rewritePass{Private: b.IsPrivate(), Note: noted.Revision, Began: now}
	case !retry.IsZero() && (p.Value.Note != noted.Revision || now.After(retry)):
		p.Value = rewritePass{Private: b.IsPrivate(), Note: noted.Revision, Began: now, Repeated: true}
	}
	return p, noted.Revision, nil
}

// KindProgress returns the progress of a change of the bucket's kind, or nil if no change is
// running.
func (b *Bucket) KindProgress(ctx context.Context) (*api.KindChange, error) {
	p, note, err := b.currentPass(ctx)
	if err != nil || note == 0 {
		return nil, err
	}
	sums, err := b.s.o.State.Sums(b.keyPrefix(""))
	if err != nil {
		return nil, fmt.Errorf("count the objects of %s: %w", b.Name, err)
	}
	all := sums[b.keyPrefix("o/")].Plus(sums[b.keyPrefix("l/")]).Plus(sums[b.keyPrefix("v/")])
	if all.Values+sums[b.keyPrefix("p/")].Values == 0 {
		return nil, nil
	}
	shown := &api.KindChange{Versions: uint64(all.Values), Bytes: uint64(all.Bytes),
		Problem: p.Value.Problem}
	shown.DoneVersions, shown.DoneBytes = shown.Versions, shown.Bytes
	if !p.Value.Repeated {
		shown.DoneVersions = min(p.Value.Versions, shown.Versions)
		shown.DoneBytes = min(p.Value.Bytes, shown.Bytes)
	}
	return shown, nil
}

// rewriteSome continues the rewrite pass for a limited time. It returns nil when nothing is left to
// rewrite.
func (b *Bucket) rewriteSome(ctx context.Context) error {
	b = b.withOptions(consensus.CommitOptions{Maintenance: true})
	p, note, err := b.currentPass(ctx)
	if err != nil || note == 0 {
		return err
	}
	if !p.Value.Retry.IsZero() {
		return errRetryLater
	}
	ended, err := b.continuePass(ctx, &p.Value)
	if err != nil {
		return err
	}
	switch now := b.s.o.Now(); {
	case !ended:
	case p.Value.Problem != "":
		p.Value.Note = note
		p.Value.Retry = now.Add(min(minRetryPause+backoffFactor*now.Sub(p.Value.Began), maxRetryPause))
	case p.Value.Note != note:
		p.Value = rewritePass{Private: b.IsPrivate(), Note: note, Began: now, Repeated: true}
	default:
		return b.endRewriting(ctx, p)
	}
	return cmp.Or(b.s.commitOne(ctx, b.passes().Set(p)), errMoreWork)
}

func (b *Bucket) endRewriting(ctx context.Context, p records.Record[rewritePass]) error {
	if err := b.dropReplacements(ctx); err != nil {
		return err
	}
	if b.IsPrivate() {
		if err := b.s.commitOne(ctx, b.markers().Put(oldBlocksID, struct{}{})); err != nil {
			return err
		}
	}
	if p.Revision == 0 {
		return nil
	}
	return b.s.commitOne(ctx, b.passes().Delete(p))
}

// commitOne commits an operation, and waits until this peer's reads see it.
func (s *Store) commitOne(ctx context.Context, op pinset.Op) error {
	done, err := s.o.State.Commit(ctx, consensus.CommitOptions{Atomic: true}, op)
	if err != nil {
		return err
	}
	return cmp.Or(done.Err(), s.o.State.WaitApplied(ctx, done.Index))
}

// continuePass rewrites the next keys, and after the last one the unfinished uploads. A version
// that fails does not stop the others.
func (b *Bucket) continuePass(ctx context.Context, p *rewritePass) (ended bool, err error) {
	var workers errgroup.Group
	var failure sync.Once
	workers.SetLimit(rewriters)
	defer func() { _ = workers.Wait() }() // wait for the workers, because they update the pass
	run := func(work func() error) {
		workers.Go(func() error {
			if err := work(); err != nil {
				failure.Do(func() { p.Problem = err.Error() })
			}
			return nil
		})
	}
	until, first := time.Now().Add(b.s.rewriteSlice), p.From
	for head, err := range b.heads(ctx, p.From) {
		if err != nil {
			return false, err
		}
		if p.From != first && time.Now().After(until) {
			return false, nil
		}
		others, err := b.versionsToRewrite(ctx, head, p)
		if err != nil {
			return false, err
		}
		if len(others) > 0 {
			run(func() error { return b.rewriteVersions(ctx, others) })
		}
		p.From = head.Key + nextKey
	}
	run(func() error { return b.encryptParts(ctx) })
	return true, nil
}

// versions yields all versions of an object, given its latest version.
func (b *Bucket) versions(ctx context.Context, head Object) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if yield(head, nil) {
			b.versionsBefore(ctx, head.Key, head.Stamp)(yield)
		}
	}
}

// versionsToRewrite adds the versions of a key to the pass's counts, and returns those that need
// rewriting.
func (b *Bucket) versionsToRewrite(ctx context.Context, head Object,
	p *rewritePass) (others []Object, err error) {
	for o, err := range b.versions(ctx, head) {
		if err != nil {
			return nil, err
		}
		if o.Exists() {
			p.Versions++
			p.Bytes += uint64(o.Size)
		}
		if b.needsRewrite(o) {
			others = append(others, o)
		}
	}
	return others, nil
}
