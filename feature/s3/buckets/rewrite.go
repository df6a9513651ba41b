package buckets

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"golang.org/x/sync/errgroup"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
)

// After a change of a bucket's kind, the leader passes over all keys and rewrites their versions.
// A write that adds or moves a version of the other kind renews the bucket's note. The work is done
// when the note has stayed the same during a whole pass.

// rewriters is the number of keys that are rewritten at a time.
const rewriters = 16

// pass is the record of the leader's progress, from which the next one resumes.
type pass struct {
	Private bool   `json:"to_private,omitempty"`
	Note    uint64 `json:"note"`           // its revision when the pass began
	From    string `json:"from,omitempty"` // the next key
	Again   bool   `json:"again,omitempty"`
	// Versions and Bytes count the content before From.
	Versions uint64 `json:"versions,omitempty"`
	Bytes    uint64 `json:"bytes,omitempty"`
	Failed   bool   `json:"failed,omitempty"`  // a version has not been rewritten in this pass
	Problem  string `json:"problem,omitempty"` // the latest failure, in this pass or the one before
}

// passID is the ID of the only pass of a bucket.
const passID = "pass"

func (b *Bucket) passes() records.Table[pass] {
	return records.NewTable[pass](b.s.o.State, b.keyPrefix("k/"))
}

// currentPass returns the progress toward the bucket's kind, and the revision of its note. That is
// 0 if there is nothing to do.
func (b *Bucket) currentPass(ctx context.Context) (_ records.Record[pass], note uint64, _ error) {
	ctx = consensus.WithStale(ctx)
	noted, err := b.s.o.State.Value(ctx, kindNotes+b.Name)
	if errors.Is(err, state.ErrNotFound) {
		return records.Record[pass]{}, 0, nil
	}
	if err != nil {
		return records.Record[pass]{}, 0, err
	}
	p, err := b.passes().Get(ctx, passID)
	if err != nil {
		return records.Record[pass]{}, 0, err
	}
	if p.Revision == 0 || p.Value.Private != b.IsPrivate() {
		p.Value = pass{Private: b.IsPrivate(), Note: noted.Revision}
	}
	return p, noted.Revision, nil
}

// Changing returns the progress of a change of the kind, or nil if all objects have their kind.
func (b *Bucket) Changing(ctx context.Context) (*wire.KindChange, error) {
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
	shown := &wire.KindChange{Versions: uint64(all.Values), Bytes: uint64(all.Bytes),
		Problem: p.Value.Problem}
	shown.DoneVersions, shown.DoneBytes = shown.Versions, shown.Bytes
	if !p.Value.Again {
		shown.DoneVersions = min(p.Value.Versions, shown.Versions)
		shown.DoneBytes = min(p.Value.Bytes, shown.Bytes)
	}
	return shown, nil
}

// rewriteSome continues the pass for a while. It returns nil when all objects have their kind.
func (b *Bucket) rewriteSome(ctx context.Context) error {
	ctx = consensus.WithMaintenance(ctx)
	p, note, err := b.currentPass(ctx)
	if err != nil || note == 0 {
		return err
	}
	ended, err := b.continuePass(ctx, &p.Value)
	if err != nil {
		return err
	}
	op, result := b.passes().Delete(p), errMore
	switch done := p.Value; {
	case !ended:
		op = b.passes().Set(p)
	case done.Failed:
		p.Value = pass{Private: done.Private, Note: note, Again: true, Problem: done.Problem}
		op, result = b.passes().Set(p), errNoRoom
	case done.Note != note:
		p.Value = pass{Private: done.Private, Note: note, Again: true}
		op = b.passes().Set(p)
	case p.Revision == 0:
		return nil
	default:
		result = nil
	}
	done, err := b.s.o.State.CommitAtomic(ctx, op)
	if err != nil {
		return err
	}
	if err := errors.Join(done.Err(), b.s.o.State.WaitApplied(ctx, done.Index)); err != nil {
		return err
	}
	return result
}

// continuePass rewrites the next keys, and after the last one the unfinished uploads. A version that
// fails does not stop the others.
func (b *Bucket) continuePass(ctx context.Context, p *pass) (ended bool, err error) {
	var workers errgroup.Group
	var failure sync.Once
	workers.SetLimit(rewriters)
	defer func() { _ = workers.Wait() }() // they report to p
	run := func(work func() error) {
		workers.Go(func() error {
			if err := work(); err != nil {
				failure.Do(func() { p.Failed, p.Problem = true, err.Error() })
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

// versions yields all versions of the key of a head.
func (b *Bucket) versions(ctx context.Context, head Object) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		if yield(head, nil) {
			b.earlier(ctx, head.Key, head.Stamp)(yield)
		}
	}
}

// versionsToRewrite counts the versions of a key in p, and returns those of the other kind.
func (b *Bucket) versionsToRewrite(ctx context.Context, head Object, p *pass) (others []Object,
	err error) {
	for o, err := range b.versions(ctx, head) {
		if err != nil {
			return nil, err
		}
		if o.Exists() {
			p.Versions++
			p.Bytes += uint64(o.Size)
		}
		if b.isOtherKind(o) {
			others = append(others, o)
		}
	}
	return others, nil
}

// rewriteVersions rewrites versions of one key in turn, because they share the guard of its head.
func (b *Bucket) rewriteVersions(ctx context.Context, all []Object) error {
	var first error
	for _, o := range all {
		if err := b.rewriteVersion(ctx, o); err != nil && first == nil {
			first = fmt.Errorf("an object of %d bytes from %s: %w", o.Size,
				o.Modified().Format(time.RFC3339), err)
		}
	}
	return first
}

// rewriteVersion replaces the content of a version, unless the version is gone or the bucket has
// changed its kind again. Its ID, time, ETag and lock stay.
func (b *Bucket) rewriteVersion(ctx context.Context, was Object) (err error) {
	var key contentKey
	if b.wantsPrivate(was) {
		if key, err = b.s.newKey(); err != nil {
			return err
		}
	}
	var content Content
	store := b.storeStep(Same(was.Content), key, &content, was.isCAR())
	return b.commit(ctx, store, func(ctx context.Context, c *change) error {
		head, o, err := c.find(ctx, was.Key, was.Version())
		if errors.Is(err, ErrNoKey) || errors.Is(err, ErrNoVersion) {
			return nil
		}
		if err != nil || o.Content != was.Content || !c.isOtherKind(o) {
			return err
		}
		c.release(o.Content)
		c.claim(content, o.Key)
		o.Content = content
		c.replaceVersion(head, o)
		return nil
	})
}

// encryptParts rewrites the parts that a private bucket still has on IPFS. In the other direction
// an upload stays private until it is complete.
func (b *Bucket) encryptParts(ctx context.Context) error {
	if !b.IsPrivate() {
		return nil
	}
	uploads, err := b.Uploads(ctx)
	if err != nil {
		return err
	}
	for _, u := range uploads {
		if err := b.encryptPartsOf(ctx, u); err != nil && !errors.Is(err, ErrNoUpload) {
			return fmt.Errorf("the unfinished upload %s: %w", u.ID, err)
		}
	}
	return nil
}

func (b *Bucket) encryptPartsOf(ctx context.Context, u Upload) error {
	key, err := b.keyOfUpload(ctx, u)
	if err != nil {
		return err
	}
	parts, err := b.Parts(ctx, u)
	if err != nil {
		return err
	}
	for _, was := range parts {
		if was.IsPrivate() {
			continue
		}
		p := was
		store := b.storeStep(Same(was.Content), key, &p.Content, false)
		err := b.commit(ctx, store, func(ctx context.Context, c *change) error {
			now, err := c.parts(u.ID).Get(ctx, numbered(was.Number))
			if err != nil || now.Value.Content != was.Content {
				return err
			}
			return c.setPart(ctx, u, p)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
