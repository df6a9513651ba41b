package buckets

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// racedWrite stores an object, and calls meanwhile between the first decision and its commit. It
// returns the number of decisions.
func racedWrite(t *testing.T, b *Bucket, meanwhile func()) (decisions int, err error) {
	ctx, o := authz.AsOperator(t.Context()), Object{Key: "key"}
	key, err := b.keyForNew(ctx, o)
	testkit.Must(t, err)
	store := b.storeStep(FromReader(strings.NewReader(b.Name)), key, &o.Content, false)
	err = b.commit(ctx, store, func(ctx context.Context, c *change) error {
		if err := c.checkNotExposed(o.Content); err != nil {
			return err
		}
		if _, err := c.push(ctx, Object{}, o); err != nil {
			return err
		}
		if decisions++; decisions == 1 {
			meanwhile()
		}
		return nil
	})
	return decisions, err
}

// writeRace is a change of a bucket during a write.
type writeRace struct {
	name      string
	kind      Kind
	meanwhile func(t *testing.T, ctx context.Context, b *Bucket)
	want      error // the result of the write
	promise   func(t *testing.T, ctx context.Context, b *Bucket)
}

func turnTo(kind Kind) func(*testing.T, context.Context, *Bucket) {
	return func(t *testing.T, ctx context.Context, b *Bucket) {
		testkit.Must(t, b.turn(ctx, kind))
		rewriteAll(t, b)
	}
}

func allHaveTheKind(t *testing.T, _ context.Context, b *Bucket) {
	rewriteAll(t, b)
	for _, o := range allVersions(t, b) {
		if b.needsRewrite(o) {
			t.Errorf("the %s bucket keeps %+v", b.Kind, o.Content)
		}
	}
}

func writeRaces() []writeRace {
	return []writeRace{
		{"removed", OnIPFS,
			func(t *testing.T, ctx context.Context, b *Bucket) { testkit.Must(t, b.Remove(ctx)) },
			ErrNoBucket,
			func(t *testing.T, _ context.Context, b *Bucket) { isEmpty(t, b.s) }},
		{"closing", OnIPFS, // a member of release 0.5 has found it empty
			func(t *testing.T, ctx context.Context, b *Bucket) {
				testkit.Must(t, b.Change(ctx, func(s *Settings) error { s.Closing = true; return nil }))
			},
			nil,
			func(t *testing.T, ctx context.Context, b *Bucket) {
				if records.Commit(ctx, b.s.o.State, b.s.buckets.Delete(b.record())) == nil {
					t.Error("the bucket was removed with an acknowledged object")
				}
			}},
		{"private", OnIPFS, turnTo(Private), ErrWentPrivate, allHaveTheKind},
		{"on-ipfs", Private, turnTo(OnIPFS), nil, allHaveTheKind},
		{"website", OnIPFS,
			func(t *testing.T, ctx context.Context, b *Bucket) {
				testkit.Must(t, b.setSite(ctx, func(s *Site) { s.On = true }))
			}, nil,
			func(t *testing.T, ctx context.Context, b *Bucket) {
				if _, err := b.s.o.State.Value(ctx, siteNotes+b.Name); err != nil {
					t.Errorf("the leader has no note to publish the object: %v", err)
				}
			}},
	}
}

// A write keeps its promises if the bucket changes between its decision and its commit.
func TestWritesRaceWithTheirBucket(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	for _, race := range writeRaces() { // the first one needs an empty store
		t.Run(race.name, func(t *testing.T) {
			writer := s.Make(t, race.name, Settings{Kind: race.kind})
			other := *writer
			_, err := racedWrite(t, writer, func() {
				race.meanwhile(t, ctx, &other)
			})
			if !errors.Is(err, race.want) {
				t.Errorf("the write: got %v, want %v", err, race.want)
			}
			race.promise(t, ctx, &other)
		})
	}
}

func TestWritesOfOtherKeysDoNotConflict(t *testing.T) {
	t.Parallel()
	s := OpenStore(t)
	b := s.Make(t, "bucket", Settings{})
	decisions, err := racedWrite(t, b, func() {
		put(t, b, Object{Key: "other"}, "other")
	})
	if decisions != 1 || err != nil {
		t.Errorf("got %d decisions, %v, want one", decisions, err)
	}
}

// An object that comes after a removal has found the bucket empty makes that removal fail.
func TestRemovalsRaceWithWrites(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	for _, key := range []string{"", "short", strings.Repeat("k", stemBytes+1)} {
		b := s.Make(t, fmt.Sprint("bucket", len(key)), Settings{})
		_, leftLinks := b.recordKey(strings.Repeat("k", stemBytes))
		testkit.Must(t, s.commitOne(ctx, b.links().Put(leftLinks[0], struct{}{})))
		ops, err := b.requireEmpty(ctx)
		testkit.Must(t, err)
		want := error(nil)
		if key != "" {
			put(t, b, Object{Key: key}, "text")
			want = consensus.ErrConflict
		}
		err = records.Commit(ctx, s.o.State, append(ops, s.buckets.Delete(b.record()))...)
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", b.Name, err, want)
		}
	}
}

func TestTidyingEndsAnInterruptedRemoval(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	put(t, s.Make(t, "removed", Settings{}), Object{Key: "key"}, "text")
	testkit.Must(t, s.commitOne(ctx, pinset.DelValueOp(s.buckets.Prefix+"removed")))
	s.Make(t, "removed", Settings{})
	_, err := s.cleanUp(ctx)
	testkit.Must(t, err)
	isEmpty(t, s)
}

func TestTidyingPassesAnUnreadableBucket(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	put(t, s.Make(t, "damaged", Settings{}), Object{Key: "key"}, "text")
	removed := s.Make(t, "removed", Settings{})
	put(t, removed, Object{Key: "key"}, "text")
	testkit.Must(t, s.commitOne(ctx, pinset.SetValueOp(s.buckets.Prefix+"damaged", []byte("{"))))
	testkit.Must(t, s.commitOne(ctx, pinset.DelValueOp(s.buckets.Prefix+"removed")))
	if _, err := s.cleanUp(ctx); err == nil {
		t.Error("the unreadable bucket is not reported")
	}
	left, err := s.o.State.ValuesBetween(ctx, removed.keyPrefix(""), removed.keyPrefix(endOfPrefix), 1)
	if len(left) > 0 || err != nil {
		t.Errorf("the removed bucket still has records: %v, %v", left, err)
	}
}

// A version of the wrong kind is found before an upgrade counts as finished.
func TestRepairPrecedesTheFinish(t *testing.T) {
	t.Parallel()
	p, ctx := peertest.Start(t, nil), authz.AsOperator(t.Context())
	s := storeOf(t, p)
	testkit.Must(t, p.Pinset().Resources.Register(s))
	b := s.Make(t, "bucket", Settings{})
	put(t, b, Object{Key: "missed"}, "text")
	testkit.Must(t, b.turn(ctx, Private))
	// Data of release 0.4 has no finish. The peer writes the first one by itself.
	for _, key := range []string{kindNotes + b.Name, capability.FinishKey} {
		testkit.Must(t, s.commitOne(ctx, pinset.DelValueOp(key)))
	}
	expectRepair := func(n capability.Number) {
		testkit.Eventually(t, time.Minute, "the upgrade is finished",
			func() bool { return capability.Finished(ctx, s.o.State, n) })
		finish, err := s.o.State.Value(ctx, capability.FinishKey)
		testkit.Must(t, err)
		note, err := s.o.State.Value(ctx, kindNotes+b.Name)
		if err != nil || note.Revision > finish.Revision {
			t.Fatalf("finish %d is entry %d, the repair %d: %v", n, finish.Revision, note.Revision, err)
		}
	}
	expectRepair(capability.Previous)

	testkit.Must(t, s.commitOne(ctx, pinset.DelValueOp(kindNotes+b.Name)))
	_, err := p.FinishUpgrade(ctx)
	testkit.Must(t, err)
	expectRepair(capability.Current)
}
